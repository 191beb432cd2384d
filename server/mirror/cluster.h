/* A cluster in a few numbers, as the contract's ClusterInfo. */
#ifndef QVT_SERVER_MIRROR_CLUSTER_H
#define QVT_SERVER_MIRROR_CLUSTER_H

#include "base/buf.h"
#include "server/mirror/mirror.h"

struct cluster_info {
    const char *name;
    int64_t now_us;  /* the store's wall clock */
    uint32_t age_ms; /* 0: the store answers */
};

/* Appends an encoded `quark.version.v1.ClusterInfo`. mirror is NULL if the records cannot be read yet. NO_MEMORY. */
QVT_MUST_CHECK qvt_status cluster_info_encode(const struct mirror *mirror, const struct cluster_info *info,
                                              struct buf *out);

#endif
