/* The view: the mirror of before, from which finds and lists are answered for a while after a loss.
 *
 * An emptied store has no silos until they have registered again, so the view lasts for one lease. Meanwhile it takes the
 * decisions of the new history. After any loss, it lasts until the lost decisions are back. */
#include "base/check.h"
#include "server/mirror/homes.h"
#include "server/record/silo_view.h"
#include "server/replica/replica_state.h"

void replica_keep_view(struct replica *replica, const struct store_snapshot *snapshot)
{
    const struct change *first = replica_find_anew(replica, snapshot);
    int64_t lease_us = (int64_t)replica->limits.lease_default_ms * 1000;
    int64_t since_us = first == NULL ? lease_us : store_wall_us(replica->store) - first->time_us;
    since_us = since_us < 0 ? 0 : since_us;
    if (replica->view != NULL || (since_us >= lease_us && !replica_is_putting_back(replica))) {
        return;
    }
    replica->view = replica->registry;
    replica->registry = NULL;
    replica->view_began_us = replica->answered_us;
    replica->view_until_us = replica_now_us(replica) + lease_us - since_us;
}

static void end_view(struct replica *replica)
{
    registry_free(replica->view);
    replica->view = NULL;
}

static void tell(const struct replica *replica)
{
    if (replica->observer.on_view != NULL) {
        replica->observer.on_view(replica->observer.data);
    }
}

void replica_check_view(struct replica *replica)
{
    if (replica_view_due_us(replica) <= replica_now_us(replica)) {
        end_view(replica);
        tell(replica);
    }
}

int64_t replica_view_due_us(const struct replica *replica)
{
    return replica->view == NULL || replica_is_putting_back(replica) ? INT64_MAX : replica->view_until_us;
}

/* ---- the decisions of the new history ---- */

static bool is_decided(uint32_t kind)
{
    return kind == RECORD_ROLLOUT || kind == RECORD_DRAIN || kind == RECORD_ACTOR_TYPE || kind == RECORD_AUDIT;
}

/* Whether the silo lives with another scheduling than the view shows. The slots of the view name its incarnations. */
static bool is_scheduled_anew(const struct registry *view, struct image *image)
{
    struct registry_silo room;
    const struct registry_silo *shown = registry_silo(view, image_key(image));
    const struct registry_silo *silo = shown == NULL ? NULL : silo_view_of(image, &room);
    return silo != NULL && silo->status != PLACEMENT_DEAD && silo->scheduling != shown->scheduling &&
           (silo->incarnation == shown->incarnation || !registry_has_homes(view));
}

static qvt_status show(struct registry *view, struct image *image)
{
    bool is_shown = image_kind(image) == RECORD_SILO ? is_scheduled_anew(view, image) : is_decided(image_kind(image));
    return is_shown ? registry_put_record(view, image) : QVT_OK;
}

static qvt_status show_change(struct registry *view, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        QVT_TRY(show(view, change->puts[i]));
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        if (is_decided(change->deletes[i].kind)) {
            registry_drop_record(view, change->deletes[i].kind, change->deletes[i].key);
        }
    }
    return QVT_OK;
}

static struct image *next_record(const struct registry *registry, const struct image *last)
{
    return last == NULL ? registry_record_after(registry, 0, qvt_slice_make(NULL, 0))
                        : registry_record_after(registry, image_kind(last), image_key(last));
}

static qvt_status show_all(struct registry *view, const struct registry *mirror)
{
    struct image *next = NULL;
    for (struct image *image = next_record(view, NULL); image != NULL; image = next) {
        next = next_record(view, image);
        if (is_decided(image_kind(image))) {
            registry_drop_record(view, image_kind(image), image_key(image));
        }
    }
    for (struct image *image = next_record(mirror, NULL); image != NULL; image = next_record(mirror, image)) {
        QVT_TRY(show(view, image));
    }
    return QVT_OK;
}

/* A view that cannot take a decision ends. */
void replica_show_in_view(struct replica *replica, const struct change *change)
{
    if (replica->view != NULL && !replica_is_putting_back(replica) && show_change(replica->view, change) != QVT_OK) {
        end_view(replica);
    }
}

void replica_renew_view(struct replica *replica)
{
    if (replica->view == NULL || replica_is_putting_back(replica)) {
        return;
    }
    if (replica->view_until_us <= replica_now_us(replica) || show_all(replica->view, replica->registry) != QVT_OK) {
        end_view(replica);
    }
    tell(replica);
}
