#include "rules/empty_reason.h"

const char *empty_reason_describe(enum proto_empty_reason reason)
{
    switch (reason) {
    case EMPTY_REASON_UNKNOWN_TYPE: return "no silo has the type";
    case EMPTY_REASON_NO_COMPATIBLE_VERSION: return "no silo has a compatible version";
    case EMPTY_REASON_NO_MATCHING_LABELS: return "no compatible silo has the labels";
    case EMPTY_REASON_ALL_DRAINING: return "all matching silos are draining";
    case EMPTY_REASON_ALL_STAGED: return "all matching silos are staged";
    case EMPTY_REASON_ALL_DEAD: return "all matching silos are dead";
    case EMPTY_REASON_NONE_ELIGIBLE: return "the matching silos are cordoned or not active";
    case EMPTY_REASON_NO_HOME: return "no living silo holds the actor's slot";
    default: return "no silo can serve the find";
    }
}
