/* The versions of an actor type, who uses them, and which of them nobody needs any more. Pure, as the stop check. */
#ifndef QVT_SERVER_UPGRADE_VERSIONS_H
#define QVT_SERVER_UPGRADE_VERSIONS_H

#include "quark/version/v1/version_tracker.fields.h"
#include "server/mirror/registry.h"
#include "server/upgrade/questions.h"

enum version_state {
    VERSION_UNSPECIFIED = VERSION_STATE_UNSPECIFIED,
    VERSION_CURRENT = VERSION_STATE_CURRENT,
    VERSION_RAMPING = VERSION_STATE_RAMPING,
    VERSION_IN_USE = VERSION_STATE_IN_USE,
    VERSION_RETIRABLE = VERSION_STATE_RETIRABLE,
    VERSION_UNKNOWN = VERSION_STATE_UNKNOWN
};

struct version {
    struct semver semver;
    qvt_slice text;
    enum version_state state;
    uint32_t silos;     /* that are not DEAD */
    uint32_t eligible;  /* ACTIVE and SCHEDULABLE */
    uint64_t finds;     /* that asked for exactly this version */
    uint32_t questions; /* that name it */
    size_t caller_count;
    struct question_caller *callers; /* the one who asks most first */
};

/* Start with {.registry = …, .demand = …, .wall_us = …, .questions = …}; these are borrowed. */
struct versions {
    const struct registry *registry;
    const struct demand *demand;
    const struct questions *questions;
    int64_t wall_us;
    struct version *list; /* the newest first */
    size_t count;
};

/* Reads the versions of the type, in place of those that were read before. Slices are borrowed from registry and demand.
 *
 * - CURRENT: as the last rollout left it. If the type never had a rollout: the version that most eligible silos offer, and
 *   of several such versions the newest.
 * - RAMPING: the target of the open rollout.
 * - IN_USE: somebody asked for exactly this version, it takes the overflow of the current one, or it is the last
 *   one that can serve a question.
 * - RETIRABLE: the rest, or UNKNOWN until finds were counted for 10 minutes.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status versions_read(struct versions *versions, qvt_slice actor_type);
void versions_deinit(struct versions *versions);

#endif
