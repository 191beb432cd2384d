/* Which silos are open at one address and port (rules/address.h), and what that tells operators. */
#include "rules/address.h"
#include "server/mirror/state.h"
#include "server/record/silo_view.h"

bool silos_share_address(const struct registry_silo *one, const struct registry_silo *other)
{
    return one->place == other->place && address_is_same(one->address, one->port, other->address, other->port);
}

static bool is_there(const void *item, const void *silo)
{
    return silos_share_address(&((const struct silo *)item)->view, silo);
}

static bool is_itself(const void *item, const void *silo)
{
    return item == silo;
}

static struct silo *next_there(const struct silo *silo)
{
    return LIST_ENTRY(silo->place_link.next, struct silo, place_link);
}

bool silo_is_open(const struct registry_silo *silo)
{
    return silo->place != 0 && address_is_open(silo->status, silo->scheduling);
}

const struct silo *places_first(const struct registry *registry, const struct registry_silo *at)
{
    return at->place == 0 ? NULL : table_find(&registry->places, at->place, is_there, at);
}

const struct silo *places_next(const struct silo *first, const struct silo *silo)
{
    return next_there(silo) == first ? NULL : next_there(silo);
}

void places_join(struct registry *registry, struct silo *silo)
{
    if (!silo_is_open(&silo->view)) {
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
    bool stays = silo_is_open(&old->view) && silo_is_open(&silo->view) && silos_share_address(&old->view, &silo->view);
    if (stays && list_is_empty(&old->place_link)) { /* nearly always: it is alone there */
        table_replace(&registry->places, old->view.place, old, silo);
    } else {
        places_leave(registry, old);
        places_join(registry, silo);
    }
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
    const struct registry_silo *other = find_neighbour(silo_entry(silo));
    return other == NULL ? qvt_slice_make(NULL, 0) : other->id;
}

bool registry_conflict(const struct registry_silo *silo, struct registry_conflict *out)
{
    const struct silo *inner = silo_entry(silo);
    out->silo = silo;
    if (inner->rival != NULL) {
        out->kind = REGISTRY_CONFLICT_ID;
        out->is_news = inner->takeover.is_news;
        out->other = *image_silo(inner->rival);
        return true;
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
