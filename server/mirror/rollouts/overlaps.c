#include "server/mirror/rollouts/overlaps.h"

#include <stdlib.h>

#include "server/mirror/state.h"
#include "server/record/message_time.h"
#include "server/record/silo_view.h"

static int compare_ages(const struct mirror_service *a, const struct mirror_service *b)
{
    const int64_t a_us = timestamp_us(a->message->created_at);
    const int64_t b_us = timestamp_us(b->message->created_at);
    if (a_us != b_us) {
        return a_us < b_us ? -1 : 1;
    }
    return qvt_slice_compare(a->name, b->name);
}

bool service_is_older(const struct mirror_service *service, const struct mirror_service *other)
{
    return compare_ages(service, other) < 0;
}

/* ---- the overlaps of one type ---- */

static int compare_versions(const struct service_offer *a, const struct service_offer *b)
{
    return semver_compare(&a->silos->version->semver, &b->silos->version->semver);
}

static int compare_offers(const void *left, const void *right)
{
    const struct service_offer *a = left;
    const struct service_offer *b = right;
    const int order = compare_versions(a, b);
    if (order != 0) {
        return order;
    }
    return compare_ages(a->service, b->service);
}

/* Lists the running current builds that have the type, and returns how many there are. */
static size_t list_offers(struct service_offer *out, const struct mirror *mirror, const struct actor_type *type)
{
    size_t count = 0;
    for (const struct type_set *silos = type->sets; silos < type->sets + type->set_count; silos++) {
        if (!silos->runs) {
            continue;
        }

        const struct placement_build *build = mirror_silo_build(mirror, &silos->set->members[0]->view);
        if (build != NULL && placement_build_is_current(build)) {
            out[count++] = (struct service_offer){build_service(build), silos};
        }
    }
    return count;
}

qvt_status mirror_visit_overlaps(const struct mirror *mirror, qvt_slice actor_type, overlap_visitor visit, void *data)
{
    const struct actor_type *type = version_index_type(&mirror->index, actor_type);
    if (type == NULL || type->set_count < 2 || !mirror_has_services(mirror)) {
        return QVT_OK;
    }

    struct service_offer *offers = malloc(type->set_count * sizeof *offers);
    if (offers == NULL) {
        return QVT_NO_MEMORY;
    }
    const size_t count = list_offers(offers, mirror, type);
    qsort(offers, count, sizeof *offers, compare_offers);

    for (size_t oldest = 0, i = 1; i < count; i++) {
        if (compare_versions(&offers[oldest], &offers[i]) != 0) {
            oldest = i;
        } else if (offers[i].service != offers[oldest].service) {
            const qvt_slice version = offers[i].silos->version->shown.text;
            visit(data, &(struct service_overlap){actor_type, version, offers[oldest], offers[i]});
        }
    }

    free(offers);
    return QVT_OK;
}

bool overlap_is_whole(const struct mirror *mirror, const struct service_overlap *overlap)
{
    const struct version_set *original = overlap->original.silos->set;
    const struct version_set *later = overlap->later.silos->set;

    for (const struct set_type *offer = later->types; offer < later->types + later->type_count; offer++) {
        const qvt_slice name = qvt_slice_make(offer->type->name, offer->type->name_len);
        const struct semver *version = mirror_silo_semver(mirror, &original->members[0]->view, name);
        if (version == NULL || semver_compare(version, &offer->version->semver) != 0) {
            return false;
        }
    }
    return original->silos.healthy > 0;
}

/* ---- the original of one service ---- */

struct original_search {
    const struct mirror *mirror;
    qvt_slice service;
    const struct mirror_service *found;
};

static void keep_original(void *data, const struct service_overlap *overlap)
{
    struct original_search *search = data;
    if (qvt_slice_equal(overlap->later.service->name, search->service) && overlap_is_whole(search->mirror, overlap)) {
        search->found = overlap->original.service;
    }
}

/* An original has all types of the service, so the first type is enough to find it. */
const struct mirror_service *mirror_find_original(const struct mirror *mirror, qvt_slice service)
{
    const struct mirror_silo *silo = mirror_family_silo(mirror, service, 0, NULL);
    if (silo == NULL) {
        return NULL;
    }

    struct original_search search = {.mirror = mirror, .service = service};
    qvt_slice versions = silo->versions, actor_type;
    if (!silo_view_next_type(&versions, &actor_type) ||
        mirror_visit_overlaps(mirror, actor_type, keep_original, &search) != QVT_OK) {
        return NULL;
    }
    return search.found;
}
