/* What a replica does after its cluster was deleted. The mirror is empty at once. The memory of the silos is freed
 * in several turns, because there may be 100,000 of them. Then the log is removed from the store. */
#include "server/replica/deletion.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/many.h"
#include "server/replica/head_check.h"
#include "server/replica/replica_state.h"

/* ---- freeing the memory ---- */

enum { SILOS_A_TURN = 1000 };

bool replica_is_emptied_by(const struct replica *replica, const struct change *change)
{
    return replica->deleted.mirror == NULL && mirror_is_emptied_by(replica->mirror, change);
}

qvt_status replica_empty(struct replica *replica, struct change *change, int64_t now_us)
{
    struct mirror *next;
    QVT_TRY(mirror_replace_with_empty(&next, replica->mirror, change, now_us));

    replica->deleted =
        (struct deleted_cluster){.mirror = replica->mirror, .live_silos = live_silos_take_all(&replica->live_silos)};
    replica->mirror = next;
    replica_wake(replica);
    return QVT_OK;
}

/* Frees up to `count` live silos of the deleted cluster, and returns whether none is left. If a silo has registered
 * again with the same incarnation, its lease stays. */
static bool free_live_silos(struct replica *replica, size_t count)
{
    struct deleted_cluster *deleted = &replica->deleted;
    struct live_silo *live = NULL;
    while (count-- > 0 && (live = table_next(&deleted->live_silos, &deleted->cursor)) != NULL) {
        if (live_silos_find(&replica->live_silos, live->incarnation) == NULL) {
            replica_end_lease(replica, live);
        }
        free(live);
    }
    return live == NULL;
}

void replica_free_some_deleted(struct replica *replica)
{
    struct deleted_cluster *deleted = &replica->deleted;
    if (!replica_is_freeing_silos(replica) || deleted->next_us > replica_now_us(replica)) {
        return;
    }

    if (mirror_has_read_view(deleted->mirror)) {
        deleted->next_us = replica_now_us(replica) + RECHECK_US;
    } else if (free_live_silos(replica, SILOS_A_TURN) && store_free_some(replica->log, SILOS_A_TURN) &&
               mirror_free_some(deleted->mirror, SILOS_A_TURN)) {
        table_deinit(&deleted->live_silos);
        deleted->mirror = NULL;
    }
    replica_wake(replica);
}

bool replica_is_freeing_silos(const struct replica *replica)
{
    return replica->deleted.mirror != NULL;
}

int64_t replica_next_free_us(const struct replica *replica)
{
    return replica->deleted.mirror == NULL ? INT64_MAX : replica->deleted.next_us;
}

void replica_free_deleted(struct replica *replica)
{
    if (replica->deleted.mirror != NULL) {
        (void)free_live_silos(replica, SIZE_MAX);
        table_deinit(&replica->deleted.live_silos);
        mirror_free(replica->deleted.mirror);
        replica->deleted.mirror = NULL;
    }
}

/* ---- removing the log ---- */

/* How long a shared store keeps the log of a deleted cluster. A replica that had not seen the deletion would refill an
 * empty store with its records. Replicas check the head each second. */
#define DELETED_KEPT_US INT64_C(10000000)

int64_t replica_next_forget_us(const struct replica *replica)
{
    bool is_busy = replica->batch != NULL || replica->confirming || !list_is_empty(&replica->queue);
    if (replica->deleted_us == 0 || is_busy || replica_is_degraded(replica)) {
        return INT64_MAX;
    }
    return replica->deleted_us + (store_is_shared(replica->store) ? DELETED_KEPT_US : 0);
}

void replica_check_deleted(struct replica *replica)
{
    bool is_deleted = mirror_is_deleted(replica->mirror);
    if (!is_deleted) {
        replica->deleted_us = 0;
    } else if (replica->deleted_us == 0) {
        replica->deleted_us = replica_now_us(replica);
    }

    if (replica_next_forget_us(replica) <= replica_now_us(replica) && !replica->repairing) {
        replica_begin_repair(replica);
        store_forget(replica->log, mirror_head(replica->mirror), replica_end_repair, replica);
    }
}
