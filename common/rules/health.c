#include "rules/health.h"

#include "base/minmax.h"

static double clamp(double value, double most)
{
    if (!(value > 0)) {
        return 0;
    }
    return min_double(most, value);
}

struct health health_make(double cpu_percent, double memory_percent, double latency_ms)
{
    struct health health = {
        .cpu_percent = clamp(cpu_percent, 100),
        .memory_percent = clamp(memory_percent, 100),
        .latency_ms = clamp(latency_ms, 1e12),
        .known = true,
    };

    double ease = 100 - health.latency_ms / 10;
    health.score = 0.3 * (100 - health.cpu_percent) + 0.3 * (100 - health.memory_percent) + 0.4 * max_double(ease, 0);
    return health;
}

enum health_verdict health_judge(const struct health *health, const struct cluster_limits *limits, bool in_time,
                                 uint32_t *fit)
{
    if (health->known && health->score < limits->unhealthy_below) {
        *fit = 0;
        return HEALTH_UNHEALTHY;
    }
    *fit = in_time ? *fit + 1 : 1;
    return *fit >= limits->recover_renewals ? HEALTH_RECOVERED : HEALTH_UNCHANGED;
}
