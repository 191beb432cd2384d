/* Makes the immutable table of an actor type, from which finds are answered.
 *
 * A table holds references to its host list and to the type's rollout state, and a copy of the type's rules. The last
 * reference to the table releases them, on any thread.
 *
 * The only failure is NO_MEMORY, which leaves nothing behind. */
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

/* One block: table, the name, the texts of the rules. */
qvt_status type_table_new(struct type_table **out, const char *actor_type, struct host_list *hosts,
                          const struct placement_rules *rules)
{
    size_t name_size = strlen(actor_type) + 1;
    size_t rules_size = rules->range.len + rules->ramp_target.len;
    struct type_table *table = malloc(sizeof *table + name_size + rules_size);
    if (table == NULL) {
        return QVT_NO_MEMORY;
    }

    *table = (struct type_table){.hosts = host_list_ref(hosts), .rules = *rules};
    atomic_init(&table->refs, 1);

    char *texts = (char *)(table + 1);
    table->actor_type = memcpy(texts, actor_type, name_size);
    rules_copy_texts(&table->rules, texts + name_size);

    *out = table;
    return QVT_OK;
}

qvt_status type_table_add_homes(struct type_table *table, const struct home_slot slots[HOME_SLOTS])
{
    table->slots = malloc(HOME_SLOTS * sizeof *table->slots);
    if (table->slots == NULL) {
        return QVT_NO_MEMORY;
    }

    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        const bool is_moving = slots[i].target != 0;
        table->slots[i] = (struct type_slot){
            .home = {slots[i].term, i, is_moving, false},
            .host = host_list_find_incarnation(table->hosts, slots[i].holder),
            .target_term = is_moving ? slots[i].target_term : 0,
        };
    }
    return QVT_OK;
}

qvt_status type_table_add_groups(struct type_table *table)
{
    const struct host_list *hosts = table->hosts;
    struct placement_groups groups;
    placement_group_slots(&groups, rollout_state_placement(table->state), hosts->candidates, hosts->count);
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

    host_list_unref(table->hosts);
    rollout_state_unref(table->state);
    free(table->slots);
    free(table->groups);
    free(table);
}

static void free_retired_table(struct retired_object *object)
{
    type_table_unref(LIST_ENTRY(object, struct type_table, retired_object));
}

void type_table_retire(struct type_table *table, struct retire_list *list)
{
    retire_push(list, &table->retired_object, NULL, free_retired_table);
}
