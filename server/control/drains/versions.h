/* The versions of an actor type, who uses them, and which of them nobody needs any more. Pure, as the stop check. */
#ifndef QVT_SERVER_CONTROL_DRAINS_VERSIONS_H
#define QVT_SERVER_CONTROL_DRAINS_VERSIONS_H

#include "quark/version/v1/version_tracker.fields.h"
#include "server/mirror/mirror.h"
#include "server/control/callers/queries.h"

enum version_state {
    VERSION_UNSPECIFIED = VERSION_STATE_UNSPECIFIED,
    VERSION_CURRENT = VERSION_STATE_CURRENT,
    VERSION_RAMPING = VERSION_STATE_RAMPING,
    VERSION_IN_USE = VERSION_STATE_IN_USE,
    VERSION_RETIRABLE = VERSION_STATE_RETIRABLE,
    VERSION_UNKNOWN = VERSION_STATE_UNKNOWN
};

/* In a list that has been read, the callers are as query_callers_rank leaves them. */
struct caller_list {
    struct query_caller *list;
    size_t count;
};

/* An entry of the list: a version, or callers that named none. */
struct version {
    struct semver semver;
    qvt_slice text;  /* empty: the callers named no version, and the entry has no state and no silos */
    qvt_slice range; /* the range that the callers named instead */
    bool is_rest;    /* the entry is the type's rest (demand.h) */
    enum version_state state;
    uint32_t silos;                   /* silos that are not DEAD */
    uint32_t eligible;                /* ACTIVE and SCHEDULABLE */
    uint64_t finds;                   /* finds that asked for exactly this version */
    struct caller_list asked_by;      /* who named this version or range */
    struct caller_list called_by;     /* whose finds offer a silo of this version now */
    enum proto_empty_reason unserved; /* why some of the callers would get no silo now */
    int64_t unserved_us;              /* when an unserved caller last asked; wall clock */
};

/* Start with {.mirror = …, .demand = …, .wall_us = …}; these are borrowed. */
struct versions {
    const struct mirror *mirror;
    const struct demand *demand;
    int64_t wall_us;
    struct version *list; /* as versions_compare orders them */
    size_t count;
};

/* Reads the versions of the type, in place of those that were read before. Slices are borrowed from mirror and
 * demand.
 *
 * - CURRENT: as the last rollout left it. If the type never had a rollout: the version that most eligible silos offer,
 *   and of several such versions the newest.
 * - RAMPING: the target of the open rollout.
 * - IN_USE: somebody asked for exactly this version, the finds of a caller offer it, or it takes the overflow of the
 *   current one.
 * - RETIRABLE: the others, or UNKNOWN until finds were counted for 10 minutes, and while the type has a rest.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status versions_read(struct versions *versions, qvt_slice actor_type);
void versions_deinit(struct versions *versions);

/* The newest version comes first. Entries without a version follow by their ranges, and the rest is last. */
int versions_compare(const struct version *a, const struct version *b);

/* "UNKNOWN_TYPE". Static. */
const char *versions_reason_name(enum proto_empty_reason reason);

/* `query` is that of the caller, or one for which it stands (query_walk.h). Only its texts outlast the call. */
typedef void (*unserved_visitor)(void *data, const struct demand_caller *caller, const struct demand_query *query,
                                 enum proto_empty_reason reason);

/* Visits each caller of the type that counts and would get no silo now, even an idle one. If a query kept only its
 * keys, nobody knows which caller asks for a value, so one caller stands for each value. The list of `versions` is not
 * used. NO_MEMORY. */
QVT_MUST_CHECK qvt_status versions_visit_unserved(const struct versions *versions, qvt_slice actor_type,
                                                  unserved_visitor visit, void *data);

/* A caller without a silo is a trouble only if it has asked after this time: in the last minute, and after the type was
 * retired (mirror_type_retired_us). Both times are of the wall clock. */
int64_t versions_troubles_since_us(const struct mirror *mirror, qvt_slice actor_type, int64_t wall_us);

/* What the callers of a cluster have trouble with. */
struct caller_troubles {
    /* By reason: callers that asked since versions_troubles_since_us and would get no silo now. A caller counts once
     * for each query. */
    uint32_t unserved[EMPTY_REASON_ARRAY_SIZE];
    /* The unserved caller that asked last, or NULL. Borrowed from the demand. */
    const struct demand_caller *last;
    qvt_slice last_labels; /* the labels for which it gets no silo; borrowed as from query_walk.h */
    enum proto_empty_reason last_reason;
    uint32_t rests; /* the actor types that have a rest; all types that no silo has count as one */
};

/* NO_MEMORY. */
QVT_MUST_CHECK qvt_status versions_count_troubles(struct caller_troubles *out, const struct mirror *mirror,
                                                  const struct demand *demand, int64_t wall_us);

#endif
