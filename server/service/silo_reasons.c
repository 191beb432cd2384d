#include "server/service/silo_reasons.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/record/silo_view.h"

struct reason {
    const struct registry_silo *silo;
    struct change *change; /* NULL: the silo was not so, or its change is not known */
};

bool silo_reasons_concern(const struct registry_silo *silo)
{
    bool drains = silo->scheduling == PLACEMENT_DRAINING && silo->status != PLACEMENT_DEAD;
    return drains || silo->mark != PLACEMENT_SCHEDULING_UNSPECIFIED;
}

static bool is_of(const void *item, const void *key)
{
    return qvt_slice_equal(((const struct reason *)item)->silo->id, *(const qvt_slice *)key);
}

static struct reason *find_reason(const struct silo_reasons *reasons, qvt_slice silo_id)
{
    return table_find(&reasons->table, table_hash(silo_id, 0), is_of, &silo_id);
}

qvt_status silo_reasons_add(struct silo_reasons *reasons, const struct registry_silo *silo)
{
    QVT_TRY(table_reserve(&reasons->table, 1));
    struct reason *reason = malloc(sizeof *reason);
    if (reason == NULL) {
        return QVT_NO_MEMORY;
    }
    *reason = (struct reason){silo, NULL};
    table_add(&reasons->table, table_hash(silo->id, 0), reason);
    return QVT_OK;
}

/* Registrations and the tracker's own marks leave as it is what operators set. */
static bool is_operators(const struct change *change)
{
    return change->event == CHANGE_SILO_UPDATED || change->event == CHANGE_SNAPSHOT_RESTORED;
}

static qvt_status note_put(struct silo_reasons *reasons, struct change *change, struct image *image)
{
    struct reason *reason = find_reason(reasons, image_key(image));
    struct registry_silo room;
    if (reason == NULL) {
        return QVT_OK;
    }
    const struct registry_silo *then = silo_view_of(image, &room);
    if (then == NULL) {
        return QVT_DATA_LOSS;
    }
    if (then->scheduling != reason->silo->scheduling || then->mark != reason->silo->mark) {
        change_unref(reason->change);
        reason->change = NULL;
    } else if (reason->change == NULL && is_operators(change)) {
        reason->change = change_ref(change);
    }
    return QVT_OK;
}

qvt_status silo_reasons_read(struct silo_reasons *reasons, const struct registry *registry, uint64_t last)
{
    uint64_t revision = reasons->table.count == 0 ? last + 1 : registry_history_first(registry);
    for (; revision <= last; revision++) {
        struct change *change = registry_change(registry, revision);
        for (size_t i = 0; change != NULL && i < change->put_count; i++) {
            if (image_kind(change->puts[i]) == RECORD_SILO) {
                QVT_TRY(note_put(reasons, change, change->puts[i]));
            }
        }
    }
    return QVT_OK;
}

void silo_reasons_deinit(struct silo_reasons *reasons)
{
    size_t cursor = 0;
    struct reason *reason;
    while ((reason = table_next(&reasons->table, &cursor)) != NULL) {
        change_unref(reason->change);
        free(reason);
    }
    table_deinit(&reasons->table);
}

const struct change *silo_reasons_find(const struct silo_reasons *reasons, qvt_slice silo_id)
{
    const struct reason *reason = find_reason(reasons, silo_id);
    return reason == NULL ? NULL : reason->change;
}
