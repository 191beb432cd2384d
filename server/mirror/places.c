/* Which silos are open at one address and port (rules/address.h), and what that tells operators. */
#include "rules/address.h"
#include "server/propose/batch_state.h"
#include "server/record/silo_view.h"

static bool is_same_place(const struct registry_silo *one, const struct registry_silo *other)
{
    return one->place == other->place && address_is_same(one->address, one->port, other->address, other->port);
}

static bool is_there(const void *item, const void *silo)
{
    return is_same_place(&((const struct silo *)item)->view, silo);
}

static bool is_itself(const void *item, const void *silo)
{
    return item == silo;
}

static struct silo *next_there(const struct silo *silo)
{
    return LIST_ENTRY(silo->place_link.next, struct silo, place_link);
}

static bool is_open(const struct registry_silo *silo)
{
    return silo->place != 0 && address_is_open(silo->status, silo->scheduling);
}

void places_join(struct registry *registry, struct silo *silo)
{
    if (!is_open(&silo->view)) {
        return;
    }
    struct silo *first = table_find(&registry->places, silo->view.place, is_there, &silo->view);
    if (first == NULL) {
        table_add(&registry->places, silo->view.place, silo);
    } else {
        list_insert_before(&first->place_link, &silo->place_link);
    }
}

void places_leave(struct registry *registry, struct silo *silo)
{
    if (table_find(&registry->places, silo->view.place, is_itself, silo) != NULL) {
        table_remove(&registry->places, silo->view.place, silo);
        if (!list_is_empty(&silo->place_link)) {
            table_add(&registry->places, silo->view.place, next_there(silo));
        }
    }
    list_remove(&silo->place_link);
}

void places_renew(struct registry *registry, struct silo *old, struct silo *silo)
{
    bool stays = is_open(&old->view) && is_open(&silo->view) && is_same_place(&old->view, &silo->view);
    if (stays && list_is_empty(&old->place_link)) { /* nearly always: it is alone there */
        table_replace(&registry->places, old->view.place, old, silo);
    } else {
        places_leave(registry, old);
        places_join(registry, silo);
    }
}

/* ---- as a batch leaves them ---- */

struct neighbours neighbours_of(const struct registry *registry, const struct batch *batch,
                                const struct registry_silo *of)
{
    const struct silo *first = of->place == 0 ? NULL : table_find(&registry->places, of->place, is_there, of);
    bool is_in_batch = batch_may_have_place(batch, of->place);
    return (struct neighbours){
        .batch = batch, .of = of, .first = first, .next = first, .cursor = is_in_batch ? 0 : SIZE_MAX};
}

static bool is_neighbour(const struct neighbours *neighbours, const struct overlay *overlay)
{
    return overlay->name.kind == RECORD_SILO && overlay->image != NULL &&
           address_is_open(overlay->silo.status, overlay->silo.scheduling) && neighbours->of->place != 0 &&
           is_same_place(&overlay->silo, neighbours->of) && !qvt_slice_equal(overlay->name.key, neighbours->of->id);
}

const struct registry_silo *neighbours_next(struct neighbours *neighbours)
{
    const struct batch *batch = neighbours->batch;
    while (neighbours->next != NULL) {
        const struct silo *silo = neighbours->next;
        neighbours->next = next_there(silo) == neighbours->first ? NULL : next_there(silo);
        if (!qvt_slice_equal(silo->view.id, neighbours->of->id) &&
            !batch_has_overlay(batch, RECORD_SILO, silo->view.id)) {
            return &silo->view;
        }
    }
    const struct overlay *overlay;
    while ((overlay = table_next(&batch->overlays, &neighbours->cursor)) != NULL) {
        if (is_neighbour(neighbours, overlay)) {
            return &overlay->silo;
        }
    }
    return NULL;
}

/* ---- conflicts ---- */

/* NULL: no other silo is open there, or this one is not open. */
static const struct registry_silo *find_neighbour(const struct silo *silo)
{
    const struct silo *next = next_there(silo);
    return next == silo ? NULL : &next->view;
}

qvt_slice registry_shares_address(const struct registry_silo *silo)
{
    const struct registry_silo *other = find_neighbour((const struct silo *)(const void *)silo);
    return other == NULL ? qvt_slice_make(NULL, 0) : other->id;
}

bool registry_conflict(const struct registry_silo *silo, struct registry_conflict *out)
{
    const struct silo *inner = (const struct silo *)(const void *)silo;
    out->silo = silo;
    if (inner->rival != NULL) {
        out->kind = REGISTRY_CONFLICT_ID;
        out->is_news = inner->takeover.is_news;
        return silo_view_parse(&out->other, inner->rival) == QVT_OK;
    }
    const struct registry_silo *other = inner->returns ? find_neighbour(inner) : NULL;
    if (other == NULL) {
        return false;
    }
    out->kind = REGISTRY_CONFLICT_ADDRESS;
    out->is_news = true;
    out->other = *other;
    return true;
}
