/* Merges the tracker's routes with what the proxy knew before. The tracker's silos are copied first. A silo that the
 * tracker no longer lists stays if it was lost already, or if the tracker may have lost data. Then each slot gets
 * its owner.
 *
 * Only lack of memory can fail here, and that ends qvtctl. */
#include "qvtctl/proxy/known_routes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/text_hash.h"
#include "client/lib/cache/routes.h"
#include "qvtctl/cli/command.h"

struct known_routes *known_routes_new(size_t room)
{
    struct known_routes *known = calloc(1, known_routes_size(room));
    if (known == NULL) {
        command_end_without_memory();
    }
    for (size_t slot = 0; slot < QVT_ROUTES_SLOTS; slot++) {
        known->slots[slot].owner = KNOWN_NO_SILO;
    }
    return known;
}

static bool does_build_own_slots(const struct known_routes *known, uint64_t build)
{
    for (const struct known_slot *slot = known->slots; slot < known->slots + QVT_ROUTES_SLOTS; slot++) {
        if (slot->owner != KNOWN_NO_SILO && known->silos[slot->owner].build == build) {
            return true;
        }
    }
    return false;
}

/* A target at 0 % owns the slots while the tracker hears no other build. The other silos may still live. */
bool known_silo_is_last_resort(const struct known_routes *known, const struct known_silo *silo)
{
    if (known_silo_is_for_testers(known, silo)) {
        return true;
    }
    return silo->grade > GRADE_PROVEN && !does_build_own_slots(known, silo->build);
}

static int compare_with_silo(const void *id, const void *silo)
{
    return strcmp(id, ((const struct known_silo *)silo)->id);
}

static uint32_t index_of(const struct known_routes *known, const char *id)
{
    const struct known_silo *silo = bsearch(id, known->silos, known->count, sizeof *silo, compare_with_silo);
    return silo == NULL ? KNOWN_NO_SILO : (uint32_t)(silo - known->silos);
}

static bool is_closed(const struct placement_candidate *silo)
{
    return silo->scheduling == SCHEDULING_CORDONED || silo->scheduling == SCHEDULING_DRAINING;
}

/* A DEAD silo is suspect if its lease has expired, and not if it has unregistered or reported a crash. */
static bool may_serve(const struct placement_query *query, struct placement_candidate silo)
{
    uint32_t order, chosen;
    enum proto_drop_reason drop;
    enum proto_empty_reason empty;

    if (silo.status == SILO_STATUS_DEAD && silo.suspect) {
        silo.status = SILO_STATUS_ACTIVE;
    }
    if (is_closed(&silo)) {
        silo.scheduling = SCHEDULING_SCHEDULABLE;
    }

    placement_answer(query, &silo, 1, &order, &drop, &chosen, &empty);
    return chosen == 1;
}

static enum build_grade grade_of(const struct placement_state *state, const struct placement_candidate *silo)
{
    if (state != NULL && state->current != NULL && placement_uses_type_state(silo) &&
        !placement_is(state->current, silo->version)) {
        return placement_was_rolled_back(state, silo->version) ? GRADE_REJECTED : GRADE_UNTRIED;
    }
    if (silo->build == NULL || silo->build->standing == STANDING_PROVEN) {
        return silo->build == NULL || placement_build_is_current(silo->build) ? GRADE_CURRENT : GRADE_PROVEN;
    }
    return silo->build->standing == STANDING_REJECTED ? GRADE_REJECTED : GRADE_UNTRIED;
}

static void add_silo(struct known_routes *known, const struct type_table *table, uint32_t index,
                     const struct known_routes *earlier)
{
    const struct placement_candidate *candidate = &table->hosts->candidates[index];
    const struct cached_silo *record = table->hosts->entries[index].silo;
    const char *version = table->hosts->entries[index].version;
    struct known_silo *silo = &known->silos[known->count++];

    snprintf(silo->id, sizeof silo->id, "%s", record->silo_id);
    snprintf(silo->address, sizeof silo->address, "%s", record->address);
    silo->port = record->port;
    silo->incarnation = record->incarnation;

    silo->build = placement_uses_type_state(candidate) ? text_hash(version, strlen(version)) : record->build_key;
    silo->pinned_build = record->build_key ^ text_hash(version, strlen(version));
    silo->grade = grade_of(rollout_state_placement(table->state), candidate);
    silo->schema = candidate->has_schema ? candidate->schema : state_schema_make(0, UINT32_MAX, 0);
    silo->is_target = candidate->build != NULL && candidate->build->is_target;
    silo->is_unhealthy = record->unhealthy;
    silo->is_closed = is_closed(candidate);

    if (record->status == SILO_STATUS_DEAD) {
        silo->contact = CONTACT_EXPIRED;
    } else if (record->suspect && table->slots == NULL) {
        silo->contact = CONTACT_SUSPECT;
    } else {
        silo->contact = CONTACT_HEARD;
    }

    const uint32_t before = index_of(earlier, silo->id);
    const bool is_same = before != KNOWN_NO_SILO && earlier->silos[before].incarnation == silo->incarnation;
    silo->was_heard = silo->contact != CONTACT_EXPIRED || (is_same && earlier->silos[before].was_heard);
    silo->is_forgotten = silo->contact != CONTACT_HEARD && is_same && earlier->silos[before].is_forgotten;
}

static bool is_wanted(const struct known_routes *known, const struct placement_query *query,
                      const struct placement_candidate *silo)
{
    if (known->has_homes) {
        return silo->status != SILO_STATUS_DEAD;
    }
    return may_serve(query, *silo);
}

/* Merges the table's silos with the earlier ones that it lacks. Returns whether it has kept one of those. */
static bool add_silos(struct known_routes *known, const struct type_table *table, const struct placement_query *query,
                      const struct known_routes *earlier)
{
    const bool is_loss = earlier->is_stale || known->store != earlier->store || known->revision < earlier->revision;
    const uint32_t floor = query->state == NULL ? 0 : query->state->state_floor;
    const struct known_silo *old = earlier->silos, *end = old + earlier->count;
    bool has_missing = false;

    for (uint32_t i = 0; i < table->hosts->count || old < end;) {
        int order;
        if (old == end) {
            order = -1;
        } else if (i == table->hosts->count) {
            order = 1;
        } else {
            order = strcmp(table->hosts->entries[i].silo->silo_id, old->id);
        }

        if (order <= 0 && is_wanted(known, query, &table->hosts->candidates[i])) {
            add_silo(known, table, i, earlier);
        } else if (order > 0 && !old->is_forgotten && (is_loss || old->contact != CONTACT_HEARD) &&
                   (floor == 0 || state_schema_reads(&old->schema, floor))) {
            memcpy(&known->silos[known->count], old, sizeof *old);
            known->silos[known->count++].contact = CONTACT_MISSING;
            has_missing = true;
        }

        if (order <= 0) {
            i++;
        }
        if (order >= 0) {
            old++;
        }
    }
    return has_missing;
}

/* The tracker cannot report that another silo has taken the address of a missing silo. A living silo that has lost its
 * address is closed, and its pins must not lead to the other silo. */
static void forget_displaced(struct known_silo *silo, const struct type_table *table)
{
    const bool is_gone = silo->contact >= CONTACT_EXPIRED,
               may_be_displaced = is_gone || (silo->is_closed && table->slots == NULL);
    for (uint32_t i = 0; i < table->hosts->count && may_be_displaced && !silo->is_forgotten; i++) {
        const struct cached_silo *other = table->hosts->entries[i].silo;
        silo->is_forgotten =
            ((is_gone && other->status != SILO_STATUS_DEAD) || other->incarnation > silo->incarnation) &&
            address_is_same(qvt_slice_text(other->address), other->port, qvt_slice_text(silo->address), silo->port);
    }
}

/* A tracker that has lost its data may take a rejected build for the current one. It may also reject the build of a
 * missing silo. */
static void keep_rejections(struct known_routes *known, const struct known_routes *from)
{
    for (const struct known_silo *other = from->silos; other < from->silos + from->count; other++) {
        for (uint32_t i = 0; other->grade == GRADE_REJECTED && i < known->count; i++) {
            if (known->silos[i].build == other->build && !known->silos[i].is_target) {
                known->silos[i].grade = GRADE_REJECTED;
            }
        }
    }
}

/* The tracker takes the slots from a one-way target that has no silo, but their states are still in the target's
 * schema. */
static void add_slots(struct known_routes *known, const qvt_routes *routes, const struct known_routes *earlier)
{
    bool has_target = false;
    for (uint32_t i = 0; i < known->count; i++) {
        has_target |=
            known->silos[i].is_target && !known->silos[i].is_closed && known->silos[i].contact == CONTACT_HEARD;
    }

    for (uint32_t number = 0; number < QVT_ROUTES_SLOTS; number++) {
        struct known_slot *slot = &known->slots[number];
        const struct known_slot *old = &earlier->slots[number];
        const qvt_found_silo *first = qvt_routes_silo(routes, number, 0);
        const uint32_t kept =
            old->owner == KNOWN_NO_SILO ? KNOWN_NO_SILO : index_of(known, earlier->silos[old->owner].id);
        if (first == NULL && kept != KNOWN_NO_SILO && known->silos[kept].contact == CONTACT_MISSING) {
            slot->owner = kept;
            slot->move = old->move;
        } else {
            slot->owner = first == NULL ? KNOWN_NO_SILO : index_of(known, first->silo_id);
            slot->move = qvt_routes_move(routes, number);
        }

        if (known->is_one_way && slot->owner != KNOWN_NO_SILO && known->silos[slot->owner].is_target) {
            slot->schema = known->silos[slot->owner].schema.writes;
        } else if (known->is_one_way && !has_target) {
            slot->schema = old->schema;
        }
    }
}

struct known_routes *known_routes_read(const qvt_routes *routes, const qvt_find_request *request,
                                       const struct known_routes *earlier)
{
    const struct type_table *table = routes->table;
    const qvt_position *position = &routes->answer.position;
    struct known_routes *known = known_routes_new((size_t)table->hosts->count + earlier->count);
    struct parsed_query parsed_query;
    QVT_ASSERT(found_silos_read_query(&parsed_query, table, request, NULL) == QVT_OK);

    known->revision = position->revision;
    known->store = text_hash(position->store_id, strlen(position->store_id));
    known->is_stale = routes->answer.is_stale;
    known->max_load = table->max_load > 0 ? table->max_load : ROUTES_MAX_LOAD_DEFAULT;
    known->has_homes = table->slots != NULL || (earlier->has_homes && routes->routes->silo_count == 0);
    known->is_one_way = table->is_one_way;
    known->rollout = table->rollout;

    const bool has_missing = add_silos(known, table, &parsed_query.query, earlier);
    if (has_missing || known->is_stale) {
        known->is_one_way |= earlier->is_one_way;
        keep_rejections(known, earlier);
        keep_rejections(known, known);
    }

    for (uint32_t i = 0; i < known->count; i++) {
        forget_displaced(&known->silos[i], table);
    }
    add_slots(known, routes, earlier);
    return known;
}
