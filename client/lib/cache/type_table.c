/* Makes the immutable table of an actor type, from which finds are answered.
 *
 * A table is one block of memory with two entries for each silo: a candidate for rules/placement, and a host with the
 * texts for results. It holds references to its silos, to their services and to the type's rollout state. The last
 * reference to the table releases them, on any thread.
 *
 * Silos whose version cannot be parsed are left out. The only failure is NO_MEMORY, which leaves nothing behind. */
#include "client/lib/cache/type_table.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"

/* ---- the state of a type ---- */

/* The free memory of a state that is being filled. */
struct state_room {
    struct semver *next;
    char *texts;
};

/* Copies and parses a version. NULL: the text is empty, or is no version. */
static const struct semver *keep_version(struct state_room *room, qvt_slice text)
{
    if (text.len == 0) {
        return NULL;
    }
    qvt_slice copy = qvt_slice_make(memcpy(room->texts, text.data, text.len), text.len);
    if (!semver_read(room->next, copy)) {
        return NULL;
    }
    room->texts += text.len;
    return room->next++;
}

qvt_status rollout_state_new(struct rollout_state **out, const struct watched_state *watched)
{
    const qvt_slice current = qvt_slice_text(watched->current_version);
    const qvt_slice target = qvt_slice_text(watched->target_version);
    const size_t versions = watched->rolled_back_count + 2;
    size_t texts_size = current.len + target.len;
    for (size_t i = 0; i < watched->rolled_back_count; i++) {
        texts_size += watched->rolled_back[i].len;
    }

    struct rollout_state *state = calloc(1, sizeof *state + versions * sizeof state->versions[0] + texts_size);
    if (state == NULL) {
        return QVT_NO_MEMORY;
    }

    struct state_room room = {state->versions, (char *)(state->versions + versions)};
    atomic_init(&state->refs, 1);
    state->placement = (struct placement_state){
        .current = keep_version(&room, current),
        .target = keep_version(&room, target),
        .basis_points = watched->basis_points,
        .state_floor = watched->state_floor,
        .rollout = watched->rollout,
        .overflows = watched->overflows,
    };

    state->placement.rolled_back = room.next;
    for (size_t i = 0; i < watched->rolled_back_count; i++) {
        if (keep_version(&room, watched->rolled_back[i]) != NULL) {
            state->placement.rolled_back_count++;
        }
    }

    *out = state;
    return QVT_OK;
}

struct rollout_state *rollout_state_ref(struct rollout_state *state)
{
    if (state != NULL) {
        atomic_fetch_add_explicit(&state->refs, 1, memory_order_relaxed);
    }
    return state;
}

void rollout_state_unref(struct rollout_state *state)
{
    if (state != NULL && atomic_fetch_sub_explicit(&state->refs, 1, memory_order_acq_rel) == 1) {
        free(state);
    }
}

/* ---- the table ---- */

qvt_found_silo type_host_show(const struct type_host *host)
{
    const struct cached_silo *silo = host->silo;
    return (qvt_found_silo){
        .silo_id = silo->silo_id,
        .address = silo->address,
        .port = silo->port,
        .version = host->version->version,
        .incarnation = silo->incarnation,
        .suspect = silo->suspect,
        .unhealthy = silo->unhealthy,
    };
}

static void add_member(struct type_table *table, const struct type_member *member)
{
    struct cached_silo *silo = cached_silo_ref(member->silo);
    const qvt_actor_version *version = &silo->versions->set->versions[member->version];
    table->hosts[table->count] = (struct type_host){silo, version};
    table->candidates[table->count] = (struct placement_candidate){
        .silo_id = qvt_slice_text(silo->silo_id),
        .version = &silo->versions->parsed[member->version],
        .build = cached_build_ref(member->build),
        .fingerprint = version->contract_fingerprint,
        .has_fingerprint = version->has_contract_fingerprint,
        .schema = state_schema_make(version->reads_min, version->reads_max, version->writes),
        .has_schema = version->has_state_schema,
        .suspect = silo->suspect,
        .unhealthy = silo->unhealthy,
        .is_displaced = silo->is_displaced,
        .status = silo->status,
        .scheduling = silo->scheduling,
    };
    table->count++;
}

void rules_copy_texts(struct placement_rules *rules, char *texts)
{
    qvt_slice *const slices[] = {&rules->range, &rules->ramp_target};
    for (size_t i = 0; i < 2; i++) {
        if (slices[i]->len > 0) {
            slices[i]->data = memcpy(texts, slices[i]->data, slices[i]->len);
            texts += slices[i]->len;
        }
    }
}

/* One block: table, candidates, hosts, the name, the texts of the rules. */
qvt_status type_table_new(struct type_table **out, const char *actor_type, const struct type_member *members,
                          uint32_t count, const struct placement_rules *rules)
{
    size_t name_size = strlen(actor_type) + 1;
    size_t each = sizeof(struct placement_candidate) + sizeof(struct type_host);
    size_t rules_size = rules->range.len + rules->ramp_target.len;
    struct type_table *table = malloc(sizeof *table + count * each + name_size + rules_size);
    if (table == NULL) {
        return QVT_NO_MEMORY;
    }

    *table = (struct type_table){.rules = *rules};
    atomic_init(&table->refs, 1);
    table->candidates = (struct placement_candidate *)(void *)(table + 1);
    table->hosts = (struct type_host *)(void *)(table->candidates + count);

    char *texts = (char *)(table->hosts + count);
    memcpy(texts, actor_type, name_size);
    table->actor_type = texts;
    rules_copy_texts(&table->rules, texts + name_size);

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].silo->versions->is_parsed[members[i].version]) {
            add_member(table, &members[i]);
        }
    }

    *out = table;
    return QVT_OK;
}

uint32_t type_table_find_incarnation(const struct type_table *table, uint64_t incarnation)
{
    uint32_t host = 0;
    while (host < table->count && table->hosts[host].silo->incarnation != incarnation) {
        host++;
    }
    return host;
}

/* Searches a holder only where it changes, because neighbouring slots mostly have the same one. */
qvt_status type_table_add_homes(struct type_table *table, const struct home_slot slots[HOME_SLOTS])
{
    uint32_t host = 0;
    table->slots = malloc(HOME_SLOTS * sizeof *table->slots);
    if (table->slots == NULL) {
        return QVT_NO_MEMORY;
    }

    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (i == 0 || slots[i].holder != slots[i - 1].holder) {
            host = type_table_find_incarnation(table, slots[i].holder);
        }
        table->slots[i] = (struct type_slot){
            {slots[i].term, i, slots[i].target != 0, false}, host, slots[i].target != 0 ? slots[i].target_term : 0};
    }
    return QVT_OK;
}

qvt_status type_table_add_groups(struct type_table *table)
{
    struct placement_groups groups;
    placement_group_slots(&groups, rollout_state_placement(table->state), table->candidates, table->count);
    if (groups.count == 1) {
        return QVT_OK;
    }

    table->groups = malloc(sizeof groups);
    if (table->groups == NULL) {
        return QVT_NO_MEMORY;
    }
    *table->groups = groups;
    return QVT_OK;
}

struct type_table *type_table_ref(struct type_table *table)
{
    atomic_fetch_add_explicit(&table->refs, 1, memory_order_relaxed);
    return table;
}

void type_table_unref(struct type_table *table)
{
    if (table == NULL || atomic_fetch_sub_explicit(&table->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }

    for (uint32_t i = 0; i < table->count; i++) {
        cached_silo_unref(table->hosts[i].silo);
        cached_build_unref(table->candidates[i].build);
    }
    rollout_state_unref(table->state);
    free(table->slots);
    free(table->spares);
    free(table->groups);
    free(table);
}
