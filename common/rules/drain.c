#include "rules/drain.h"

const char *drain_phase_name(enum drain_phase phase)
{
    static const char *const NAMES[] = {
        [DRAIN_NONE] = "",
        [DRAIN_QUEUED] = "QUEUED",
        [DRAIN_ANNOUNCED] = "ANNOUNCED",
        [DRAIN_UNREACHABLE] = "UNREACHABLE",
        [DRAIN_EMPTYING] = "EMPTYING",
        [DRAIN_EMPTY] = "EMPTY",
        [DRAIN_TIMED_OUT] = "TIMED_OUT",
        [DRAIN_LOST] = "LOST",
        [DRAIN_CANCELLED] = "CANCELLED",
    };
    return (unsigned)phase < sizeof NAMES / sizeof NAMES[0] ? NAMES[phase] : "";
}

uint32_t drain_most_at_once(uint32_t living)
{
    return living < 10 ? 1 : living / 10;
}

enum drain_phase drain_next(const struct drain_facts *facts)
{
    if (!facts->lives) {
        return DRAIN_LOST;
    }
    if (!facts->is_draining) {
        return DRAIN_CANCELLED;
    }
    if (facts->phase != DRAIN_ANNOUNCED && facts->is_empty) {
        return DRAIN_EMPTY;
    }
    if (facts->is_late) {
        return DRAIN_TIMED_OUT;
    }
    if (facts->phase == DRAIN_ANNOUNCED && facts->is_unreachable) {
        return DRAIN_UNREACHABLE;
    }
    return facts->phase == DRAIN_UNREACHABLE && facts->is_told ? DRAIN_EMPTYING : facts->phase;
}
