/* How many problems a cluster has, for /metrics. */
#ifndef QVT_SERVER_API_PROBLEMS_COUNTS_H
#define QVT_SERVER_API_PROBLEMS_COUNTS_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/status.h"

struct api;

/* The problems of one kind and severity. The texts are borrowed during the visit. */
struct problem_count {
    const char *cluster;
    const char *kind;     /* "ROLLOUT_FROZEN" */
    const char *severity; /* "critical", "warning" or "notice" */
    uint32_t problems;    /* at least 1 */
};

/* Calls the function for each such count in all clusters that are loaded. NO_MEMORY. */
QVT_MUST_CHECK qvt_status problem_counts_each(const struct api *api,
                                              void (*visit)(void *data, const struct problem_count *count), void *data);

#endif
