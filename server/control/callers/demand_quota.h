/* How much of the callers' input the demand of one cluster keeps. The limits bound its memory, the message to other
 * trackers, and the time of every list and check. They are split, so that a flood takes only a part of the quota:
 *
 * - Each actor type that silos have has a quota of its own for a few queries, and for more if they name a version that
 *   is offered. A query with labels may use it only if a silo has these labels.
 * - Further queries about such types share a pool. Queries about other types have a smaller pool.
 * - Queries with labels have their own quota of each type, and their own pool. So many tenants leave room for others.
 * - If there is no room for its labels, a query may keep their keys. Such queries have a third quota of each type, and
 *   otherwise count as queries without labels.
 * - One caller gets a quarter of a pool.
 * - A query keeps its reservation as long as somebody asks it.
 * - If many names of callers are kept, each query may still keep a few, and then the builds of its callers. */
#ifndef QVT_SERVER_CONTROL_CALLERS_DEMAND_QUOTA_H
#define QVT_SERVER_CONTROL_CALLERS_DEMAND_QUOTA_H

#include "server/mirror/mirror.h"

/* So many callers are kept by name, if their names are short. A caller counts once for each of its queries. */
#define QUOTA_CALLERS 32768

enum { QUOTA_ASKERS = 128, QUOTA_COMMON_KEYS = 16 };

enum quota_kind { QUOTA_FOR_PLAIN, QUOTA_FOR_LABELS, QUOTA_FOR_KEYS, QUOTA_KINDS };

enum quota_place { QUOTA_OF_REST, QUOTA_OF_TYPE, QUOTA_OF_KNOWN_TYPES, QUOTA_OF_UNKNOWN_TYPES };

/* The part of the quota that one query has reserved. */
struct quota_reservation {
    enum quota_kind kind;
    enum quota_place place;
    uint32_t bytes;
    uint32_t asker;       /* a hash of the first caller's name, below QUOTA_ASKERS */
    uint32_t common_keys; /* 1 + its index in demand_quota.common_keys; 0: it has none */
};

struct quota_pool {
    uint32_t bytes;
    uint32_t bytes_by_asker[QUOTA_ASKERS];
};

/* Keys that many silos have, and that queries have kept without their values. After each change, the tracker reads all
 * these silos once for each such list of keys. */
struct quota_keys {
    uint64_t hash;
    uint32_t queries; /* 0: the entry is free */
};

/* What is in use. Start from all zero. */
struct demand_quota {
    size_t query_bytes;
    size_t labeled_bytes; /* the part of query_bytes with QUOTA_FOR_LABELS */
    struct quota_pool known_types;
    struct quota_pool labeled; /* as known_types, with QUOTA_FOR_LABELS */
    struct quota_pool unknown_types;
    struct quota_keys common_keys[QUOTA_COMMON_KEYS];
    size_t names;
    size_t name_bytes;
};

struct demand_query;

/* A new query. Everything is borrowed. */
struct quota_request {
    const struct demand_query *query;
    enum quota_kind kind;
    qvt_slice caller;
    size_t of_type; /* so many queries of this kind about the type have a reservation for QUOTA_OF_TYPE */
};

/* False: too little is left. */
bool quota_reserve_query(struct demand_quota *quota, const struct mirror *mirror, const struct quota_request *request,
                         struct quota_reservation *out);
void quota_release_query(struct demand_quota *quota, const struct quota_reservation *reservation);

/* Whether a query that has so many callers may keep the name of one more. */
bool quota_fits_name(const struct demand_quota *quota, const struct quota_reservation *reservation, size_t callers);

/* Whether one more caller without a name may keep its build. */
bool quota_fits_build(const struct demand_quota *quota);

/* Each caller reserves quota for a name, even for one of 0 bytes. */
void quota_reserve_name(struct demand_quota *quota, size_t bytes);
void quota_release_name(struct demand_quota *quota, size_t bytes);

#endif
