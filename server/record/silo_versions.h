/* The versions of a silo, one after the other. A record that was just encoded is not read for that: its batch has the versions
 * from the request, and the registry has them in its index. Only what comes from a store is read. */
#ifndef QVT_SERVER_RECORD_SILO_VERSIONS_H
#define QVT_SERVER_RECORD_SILO_VERSIONS_H

#include "base/arena.h"
#include "server/record/maps.h"
#include "server/record/silo_view.h"

/* Private. If there is neither `set` nor `given`, the encoded record is read. */
struct silo_versions {
    const struct version_set *set;
    const struct silo_view_version *given;
    uint32_t next;
    uint32_t count;
    qvt_slice encoded;
};

struct silo_versions silo_versions_of(const struct registry_silo *silo);

/* The same for the record of a silo: if nobody lends image_silo, only its versions are read. */
struct silo_versions silo_versions_in(const struct image *image);

/* The next version, borrowed from the silo or the image; false: no more. */
bool silo_versions_next(struct silo_versions *versions, struct silo_view_version *out);

/* Whether both have the same actor types at the same versions. */
bool silo_versions_are_same(const struct registry_silo *a, const struct registry_silo *b);

/* For the view of a record that was just encoded: it has the same versions as the silo's record before, or those of the request,
 * which are copied into `memory`. NO_MEMORY. */
void silo_versions_keep(struct registry_silo *view, const struct registry_silo *before);
QVT_MUST_CHECK qvt_status silo_versions_copy(struct registry_silo *view, const struct map *asked, struct arena *memory);

#endif
