/* The health score of a silo, and when the silo counts as unhealthy. The server and the library's local tracker
 * share it. */
#ifndef QVT_RULES_HEALTH_H
#define QVT_RULES_HEALTH_H

#include <stdbool.h>

#include "rules/limits.h"

struct health {
    double cpu_percent;
    double memory_percent;
    double latency_ms;
    double score; /* from 0 to 100; higher is better */
    bool known;
};

/* Clamps what a silo reported and computes the score. NaN counts as 0. */
struct health health_make(double cpu_percent, double memory_percent, double latency_ms);

enum health_verdict { HEALTH_UNCHANGED, HEALTH_UNHEALTHY, HEALTH_RECOVERED };

/* Judges the last health of a silo when it renews its lease. One bad score makes the silo unhealthy. It recovers
 * after some renewals in a row with a good score, which *fit counts. in_time: the silo was not silent before this renewal. */
enum health_verdict health_judge(const struct health *health, const struct cluster_limits *limits, bool in_time,
                                 uint32_t *fit);

#endif
