/* The versions of a silo, one after the other. */
#ifndef QVT_SERVER_RECORD_SILO_VERSIONS_H
#define QVT_SERVER_RECORD_SILO_VERSIONS_H

#include "server/record/silo_view.h"

struct silo_versions {
    qvt_slice rest;
};

static inline struct silo_versions silo_versions_of(const struct registry_silo *silo)
{
    return (struct silo_versions){silo->versions};
}

static inline struct silo_versions silo_versions_in(const struct image *image)
{
    return (struct silo_versions){image_value(image)};
}

static inline bool silo_versions_next(struct silo_versions *versions, struct silo_view_version *out)
{
    return silo_view_next_version(&versions->rest, out);
}

#endif
