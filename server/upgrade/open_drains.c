#include "server/upgrade/open_drains.h"

#include <stdlib.h>

#include "base/check.h"

static int64_t earlier(int64_t a_us, int64_t b_us)
{
    return a_us < b_us ? a_us : b_us;
}

static bool is_of(const void *item, const void *key)
{
    const struct open_drain *open = item;
    return qvt_slice_equal(open->drain.silo_id, *(const qvt_slice *)key);
}

struct open_drain *open_drains_find(const struct open_drains *drains, qvt_slice silo_id)
{
    return drains->table.count == 0 ? NULL : table_find(&drains->table, table_hash(silo_id, 0), is_of, &silo_id);
}

static void drop(struct open_drains *drains, struct open_drain *open)
{
    table_remove(&drains->table, open->hash, open);
    image_unref(open->drain.image);
    free(open);
}

static void drop_all(struct open_drains *drains)
{
    size_t cursor = 0;
    struct open_drain *open;
    while ((open = table_next(&drains->table, &cursor)) != NULL) {
        image_unref(open->drain.image);
        free(open);
    }
    table_deinit(&drains->table);
}

/* When the silo became DRAINING, by the monotonic clock. A tracker that sees the change itself counts from then on,
 * because the change's time is older if the tracker stood still before it could write it. Otherwise another process may
 * have seen the change, and clocks may have been set. */
static int64_t announced_us(const struct open_drains *drains, const struct registry_drain *drain, bool is_live)
{
    if (is_live && drain->phase == DRAIN_ANNOUNCED) {
        return store_monotonic_us(drains->store);
    }
    int64_t ago_us = store_wall_us(drains->store) - drain->announced_at_us;
    ago_us = ago_us < 0 ? 0 : earlier(ago_us, drain->timeout_us);
    return drain->announced_at_us == 0 ? INT64_MAX : store_monotonic_us(drains->store) - ago_us;
}

static qvt_status add(struct open_drains *drains, const struct registry_drain *drain, bool is_live)
{
    QVT_TRY(table_reserve(&drains->table, 1));
    struct open_drain *open = calloc(1, sizeof *open);
    if (open == NULL) {
        return QVT_NO_MEMORY;
    }
    open->hash = table_hash(drain->silo_id, 0);
    open->drain = *drain;
    open->announced_us = announced_us(drains, drain, is_live);
    open->checked_us = INT64_MIN;
    image_ref(drain->image);
    table_add(&drains->table, open->hash, open);
    return QVT_OK;
}

/* The record as it is now. What is known beside it holds for one phase, but for the moment of the announcement. is_live: a change
 * has just put it. */
static qvt_status take(struct open_drains *drains, struct image *image, bool is_live)
{
    struct registry_drain drain = drain_view(image);
    struct open_drain *open = open_drains_find(drains, drain.silo_id);
    if (open != NULL && open->drain.announced_revision == drain.announced_revision && drain_is_open(drain.phase)) {
        image_ref(image);
        image_unref(open->drain.image);
        open->drain = drain;
        return QVT_OK;
    }
    if (open != NULL) {
        drop(drains, open);
    }
    return drain_is_open(drain.phase) ? add(drains, &drain, is_live) : QVT_OK;
}

bool open_drains_note(struct open_drains *drains, const struct change *change)
{
    bool concerns = change == NULL;
    drains->is_stale = drains->is_stale || change == NULL;
    for (size_t i = 0; change != NULL && i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_DRAIN) {
            concerns = true;
            drains->is_stale = drains->is_stale || take(drains, change->puts[i], true) != QVT_OK;
        }
    }
    for (size_t i = 0; change != NULL && i < change->delete_count; i++) {
        struct open_drain *open =
            change->deletes[i].kind == RECORD_DRAIN ? open_drains_find(drains, change->deletes[i].key) : NULL;
        if (open != NULL) {
            drop(drains, open);
        }
    }
    return concerns;
}

void open_drains_refresh(struct open_drains *drains)
{
    const struct registry *registry = replica_registry(drains->replica);
    struct image *image = registry_record_after(registry, RECORD_DRAIN, qvt_slice_make(NULL, 0));
    if (!drains->is_stale) {
        return;
    }
    drop_all(drains);
    drains->is_stale = false;
    while (image != NULL && image_kind(image) == RECORD_DRAIN) {
        drains->is_stale = take(drains, image, false) != QVT_OK || drains->is_stale;
        image = registry_record_after(registry, RECORD_DRAIN, image_key(image));
    }
}

void open_drains_init(struct open_drains *drains, struct replica *replica, struct store *store)
{
    *drains = (struct open_drains){.replica = replica, .store = store, .is_stale = true};
}

void open_drains_deinit(struct open_drains *drains)
{
    drop_all(drains);
}
