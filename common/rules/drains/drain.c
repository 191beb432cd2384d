#include "rules/drains/drain.h"

const char *drain_phase_name(enum proto_drain_phase phase)
{
    static const char *const NAMES[] = {
        [DRAIN_PHASE_UNSPECIFIED] = "",        [DRAIN_PHASE_QUEUED] = "QUEUED",
        [DRAIN_PHASE_ANNOUNCED] = "ANNOUNCED", [DRAIN_PHASE_UNREACHABLE] = "UNREACHABLE",
        [DRAIN_PHASE_EMPTYING] = "EMPTYING",   [DRAIN_PHASE_EMPTY] = "EMPTY",
        [DRAIN_PHASE_TIMED_OUT] = "TIMED_OUT", [DRAIN_PHASE_LOST] = "LOST",
        [DRAIN_PHASE_CANCELLED] = "CANCELLED",
    };
    return (unsigned)phase < sizeof NAMES / sizeof NAMES[0] ? NAMES[phase] : "";
}

uint32_t drain_most_at_once(uint32_t living)
{
    return living < 10 ? 1 : living / 10;
}

enum proto_drain_phase drain_next(const struct drain_facts *facts)
{
    if (!facts->lives) {
        return DRAIN_PHASE_LOST;
    }
    if (!facts->is_draining) {
        return DRAIN_PHASE_CANCELLED;
    }
    if (facts->phase != DRAIN_PHASE_ANNOUNCED && facts->is_empty) {
        return DRAIN_PHASE_EMPTY;
    }
    if (facts->is_late) {
        return DRAIN_PHASE_TIMED_OUT;
    }

    if (facts->phase == DRAIN_PHASE_ANNOUNCED && facts->is_unreachable) {
        return DRAIN_PHASE_UNREACHABLE;
    }
    return facts->phase == DRAIN_PHASE_UNREACHABLE && facts->is_told ? DRAIN_PHASE_EMPTYING : facts->phase;
}
