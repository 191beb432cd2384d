#include <stdlib.h>

#include "base/check.h"
#include "rules/address.h"
#include "server/mirror/state.h"

/* The silo stays in the set of its record before, unless its versions change. */
static qvt_status prepare_set(struct registry *registry, struct silo *silo, const struct silo *old)
{
    silo->keeps_set = old != NULL && qvt_slice_equal(silo->view.versions, old->view.versions);
    silo->set = silo->keeps_set ? old->set : NULL;
    return silo->keeps_set ? QVT_OK : version_set_reserve(&registry->index, &silo->view, &silo->set);
}

qvt_status silo_prepare(struct registry *registry, struct image *image, const struct silo *old, struct silo **out)
{
    struct silo *silo = malloc(sizeof *silo);
    if (silo == NULL) {
        return QVT_NO_MEMORY;
    }
    list_init(&silo->dead_link);
    list_init(&silo->place_link);
    silo->takeover = (struct takeover){.count = 0};
    silo->returns = false;
    silo->rival = NULL;
    silo->retired_at = 0;
    silo->runs[SILO_ORDER_ALL] = silo->runs[SILO_ORDER_GROUP] = NULL;
    silo->view = *image_silo(image);
    qvt_status status = prepare_set(registry, silo, old);
    if (status != QVT_OK) {
        free(silo);
        return status;
    }
    *out = silo;
    return QVT_OK;
}

void silo_abandon(struct registry *registry, struct silo *silo)
{
    if (!silo->keeps_set) {
        version_set_release(&registry->index, silo->set);
    }
    free(silo);
}

static void count_silo(struct registry *registry, const struct silo *silo, bool add)
{
    struct registry_counts *counts = &registry->counts;
    uint32_t one = add ? 1u : UINT32_MAX; /* unsigned minus one */
    bool dead = silo->view.status == PLACEMENT_DEAD;
    counts->silos += one;
    counts->silos_by_status[silo->view.status] += one;
    counts->suspect += silo->view.suspect && !dead ? one : 0;
    counts->unhealthy += silo->view.unhealthy && !dead ? one : 0;
    counts->dead_marked += silo->view.mark != 0 && dead ? one : 0;
    counts->actor_types = (uint32_t)registry->index.types.count;
}

static void count_in_set(const struct silo *silo, bool add)
{
    const struct registry_silo *view = &silo->view;
    uint32_t one = add ? 1u : UINT32_MAX; /* unsigned minus one */
    if (silo->set == NULL || view->status > PLACEMENT_ACTIVE || view->scheduling > PLACEMENT_SCHEDULABLE) {
        return;
    }
    silo->set->living += one;
    if (view->status == PLACEMENT_ACTIVE) {
        silo->set->offered += one;
        silo->set->eligible += view->suspect ? 0 : one;
        silo->set->healthy += view->suspect || view->unhealthy ? 0 : one;
    }
}

/* The set stays if another silo, or the silo's next record, has a place in it. */
static void leave_set(struct registry *registry, const struct silo *silo)
{
    struct silo *moved = silo->set == NULL ? NULL : version_set_leave(&registry->index, silo->set, silo->position);
    if (moved != NULL) {
        moved->position = silo->position;
    }
}

/* From the end, because a silo that dies now goes there. Records are loaded in any order, and registry_load_end sorts them: until
 * then each silo goes to the end. */
void silo_link_dead(struct registry *registry, struct silo *silo)
{
    struct list *dead = silo->view.mark != 0 ? &registry->dead_marked : &registry->dead;
    struct list *before = dead->prev;
    bool loading = registry->head.revision == 0;
    while (!loading && before != dead &&
           LIST_ENTRY(before, struct silo, dead_link)->view.dead_since_us > silo->view.dead_since_us) {
        before = before->prev;
    }
    list_insert_before(before->next, &silo->dead_link);
}

static bool is_another(const void *item, const void *silo_id)
{
    return !qvt_slice_equal(image_key(((const struct record *)item)->image), *(const qvt_slice *)silo_id);
}

bool silo_another_has(const struct registry *registry, uint64_t incarnation, qvt_slice silo_id)
{
    return table_find(&registry->incarnations, table_hash_number(incarnation), is_another, &silo_id) != NULL;
}

static void note_incarnation(struct registry *registry, struct record *record, uint64_t before, uint64_t now)
{
    if (before == now) {
        return;
    }
    if (before != 0) {
        table_remove(&registry->incarnations, table_hash_number(before), record);
    }
    if (now != 0) {
        table_add(&registry->incarnations, table_hash_number(now), record);
    }
    registry->last_incarnation = now > registry->last_incarnation ? now : registry->last_incarnation;
}

/* Takes the silo, which has left its place and its set, out of the other lists and frees it. */
static void drop_silo(struct registry *registry, struct silo *silo)
{
    list_remove(&silo->dead_link);
    count_silo(registry, silo, false);
    image_unref(silo->rival);
    pins_retire(registry, silo);
}

static struct takeover_side side_of(const struct registry_silo *silo)
{
    uint64_t instance = silo->instance_id.len == 0 ? 0 : table_hash(silo->instance_id, 0);
    return (struct takeover_side){silo->place, instance};
}

/* Notes what the change from one record to the next shows. */
static void note_conflicts(struct silo *silo, const struct silo *old)
{
    const struct takeover_side before = side_of(&old->view);
    const struct takeover_side now = side_of(&silo->view);
    silo->takeover = old->takeover;
    silo->takeover.is_contested = silo->takeover.is_news = false;
    if (old->view.status != PLACEMENT_DEAD && old->view.incarnation != silo->view.incarnation) {
        takeover_note(&silo->takeover, &before, &now, image_origin(silo->view.image).time_us);
    }
    silo->returns = address_is_displaced(old->view.scheduling, old->view.displaced_by) &&
                    silo->view.displaced_by.len == 0 && silo->view.incarnation == old->view.incarnation &&
                    silo->view.place == old->view.place;
    if (silo->takeover.is_contested) {
        silo->rival = image_ref(old->view.image);
    }
}

static void join_group(struct silo *silo)
{
    if (silo->set != NULL) {
        silo_groups_join(&silo->set->groups, silo, silo->set->members, silo->set->member_count);
    }
}

void silo_commit(struct registry *registry, struct record *record, struct silo *silo)
{
    struct silo *old = record->silo;
    silo->record = record;
    note_incarnation(registry, record, old == NULL ? 0 : old->view.incarnation, silo->view.incarnation);
    if (old != NULL) {
        count_in_set(old, false);
    }
    if (old != NULL && !silo->keeps_set) {
        leave_set(registry, old);
    }
    if (silo->keeps_set && silo->set != NULL) {
        silo->position = old->position;
        version_set_renew(silo->set, silo->position, silo);
    } else if (silo->set != NULL) {
        silo->position = version_set_join(silo->set, silo);
    }
    if (old != NULL) {
        note_conflicts(silo, old);
        everyone_renew(registry, old, silo);
        places_renew(registry, old, silo);
        drop_silo(registry, old);
    } else {
        places_join(registry, silo);
    }
    if (silo->view.status == PLACEMENT_DEAD) {
        silo_link_dead(registry, silo);
    }
    record->silo = silo;
    count_in_set(silo, true);
    count_silo(registry, silo, true);
    if (old != NULL && !silo->keeps_set) {
        join_group(silo);
    }
}

void silo_linked(struct registry *registry, struct silo *silo)
{
    join_group(silo);
    everyone_join(registry, silo);
}

void silo_remove(struct registry *registry, struct silo *silo)
{
    note_incarnation(registry, silo->record, silo->view.incarnation, 0);
    places_leave(registry, silo);
    everyone_leave(registry, silo);
    count_in_set(silo, false);
    leave_set(registry, silo);
    drop_silo(registry, silo);
}
