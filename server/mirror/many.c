/* Read views, and the order of all silos. While a read view may need a silo that has left the indexes, the silo waits
 * in a list. */
#include "server/mirror/many.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/state.h"

/* With fewer silos, their order is not kept: the chain of records has it too. A power of two. */
#define EVERYONE_MIN 1024u

struct registry_read_view {
    struct list link;
    struct registry *registry;
    uint64_t revision;
};

/* ---- read views ---- */

static void free_retired(struct registry *registry)
{
    uint64_t oldest = UINT64_MAX;
    if (!list_is_empty(&registry->read_views)) {
        oldest = LIST_ENTRY(registry->read_views.next, struct registry_read_view, link)->revision;
    }

    for (struct list *node = registry->retired.next, *next = NULL; node != &registry->retired; node = next) {
        struct silo *silo = LIST_ENTRY(node, struct silo, dead_link);
        next = node->next;
        if (silo->retired_at > oldest) {
            return;
        }
        list_remove(&silo->dead_link);
        image_unref(silo->view.image);
        free(silo);
    }
}

void read_views_retire_silo(struct registry *registry, struct silo *silo)
{
    if (list_is_empty(&registry->read_views)) {
        free(silo);
        return;
    }

    silo->set = NULL;
    (void)image_ref(silo->view.image);
    silo->retired_at = registry->head.revision + 1;
    list_push_back(&registry->retired, &silo->dead_link);
}

qvt_status registry_read_view_new(struct registry_read_view **out, struct registry *registry)
{
    struct registry_read_view *view = malloc(sizeof(*view));
    if (view == NULL) {
        return QVT_NO_MEMORY;
    }

    view->registry = registry;
    view->revision = registry->head.revision;
    list_push_back(&registry->read_views, &view->link);
    *out = view;
    return QVT_OK;
}

void registry_read_view_free(struct registry_read_view *view)
{
    if (view == NULL) {
        return;
    }

    struct registry *registry = view->registry;
    list_remove(&view->link);
    free_retired(registry);
    free(view);

    if (registry->is_over && list_is_empty(&registry->read_views)) {
        registry_free(registry);
    }
}

bool registry_has_read_view(const struct registry *registry)
{
    return !list_is_empty(&registry->read_views);
}

bool registry_silo_is_current(const struct registry_silo *silo)
{
    return silo_entry(silo)->retired_at == 0;
}

bool registry_silo_read_version(const struct registry *registry, const struct registry_silo *silo, qvt_slice actor_type,
                                struct semver *out)
{
    if (registry_silo_is_current(silo)) {
        const struct semver *version = registry_silo_semver(registry, silo, actor_type);
        if (version != NULL) {
            *out = *version;
        }
        return version != NULL;
    }

    qvt_slice rest = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&rest, &version)) {
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            return semver_read(out, version.text);
        }
    }
    return false;
}

/* ---- all silos in order ---- */

static qvt_status order_all_silos(struct registry *registry)
{
    for (const struct record *record = registry->chain[0]; record != NULL; record = record->next[0]) {
        if (record->silo != NULL) {
            QVT_TRY(silo_order_add(&registry->everyone, record->silo, NULL));
        }
    }
    return QVT_OK;
}

/* If memory runs out, the order is dropped. It is built again when the number of silos has doubled. */
void everyone_join(struct registry *registry, struct silo *silo)
{
    uint32_t count = registry->counts.silos;
    const struct record *next = silo->record->next[0];
    qvt_status status = QVT_OK;
    if (registry->everyone.count > 0) {
        status = silo_order_add(&registry->everyone, silo, next == NULL ? NULL : next->silo);
    } else if (count >= EVERYONE_MIN && (count & (count - 1)) == 0) {
        status = order_all_silos(registry);
    }

    if (status != QVT_OK) {
        silo_order_deinit(&registry->everyone);
    }
}

void everyone_leave(struct registry *registry, const struct silo *silo)
{
    if (registry->everyone.count > 0) {
        silo_order_remove(&registry->everyone, silo);
    }
}

void everyone_renew(struct registry *registry, const struct silo *old, struct silo *silo)
{
    if (registry->everyone.count > 0) {
        silo_order_replace(&registry->everyone, old, silo);
    }
}

static uint32_t copy_chain(const struct registry *registry, const struct registry_silo **out)
{
    uint32_t count = 0;
    const struct registry_silo *silo = registry_silo_after(registry, qvt_slice_make(NULL, 0));
    for (; silo != NULL; silo = registry_silo_next(silo)) {
        out[count++] = silo;
    }
    return count;
}

/* How many of the silos do not come after the id. */
static size_t count_until(const struct registry_silo *const *silos, size_t count, qvt_slice id)
{
    size_t low = 0;
    size_t high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (qvt_slice_compare(silos[middle]->id, id) > 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

qvt_status registry_all_silos(const struct registry *registry, qvt_slice after, const struct registry_silo ***out,
                              size_t *count)
{
    uint32_t all = registry->counts.silos;
    const struct registry_silo **silos = malloc((all + (size_t)1) * sizeof(*silos));
    if (silos == NULL) {
        return QVT_NO_MEMORY;
    }

    uint32_t copied;
    if (registry->everyone.count > 0) {
        copied = silo_order_copy(&registry->everyone, all, silos);
    } else {
        copied = copy_chain(registry, silos);
    }
    QVT_ASSERT(copied == all);

    size_t passed = 0;
    if (after.len > 0) {
        passed = count_until(silos, all, after);
    }
    memmove(silos, silos + passed, (all - passed) * sizeof(*silos));
    *out = silos;
    *count = all - passed;
    return QVT_OK;
}
