/* The maps of a request in the one form that records keep: sorted by key, the last of equal keys wins. */
#ifndef QVT_SERVER_RECORD_MAPS_H
#define QVT_SERVER_RECORD_MAPS_H

#include "quark/version/v1/version_tracker.pb-c.h"
#include "qvt/slice.h"
#include "qvt/status.h"

/* A label with its text, or an actor type with its version. Borrowed from the request. */
struct map_entry {
    qvt_slice key;
    qvt_slice text;
    const Quark__Version__V1__AssemblyVersionInfo *version; /* may be NULL */
    size_t position;                                        /* in the request */
};

/* Start from {0}. */
struct map {
    struct map_entry *entries; /* owned */
    size_t count;
};

/* NO_MEMORY leaves the map empty. */
QVT_MUST_CHECK qvt_status map_collect_labels(struct map *out, const Quark__Version__V1__SiloInfo *silo);
QVT_MUST_CHECK qvt_status map_collect_versions(struct map *out, const Quark__Version__V1__SiloInfo *silo);
QVT_MUST_CHECK qvt_status map_collect_request(struct map *out,
                                              const Quark__Version__V1__RegisterSiloVersionsRequest *request);
void map_deinit(struct map *map);

#endif
