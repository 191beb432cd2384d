/* Remembers the last finds of each build, because a build that is quiet or has stopped will ask again.
 *
 * A build's last finds of a type are its newest find, and the queries that it asked or repeated in the 10 minutes
 * before that find or later. Only finds of a credential that may register the silo count.
 *
 * Each remembered find is one caller of its query, with who.is_remembered. That caller counts while the build is
 * proven, and no silo of the build counts as a caller of the query. Only the files demand*.c call these functions. */
#ifndef QVT_SERVER_CONTROL_CALLERS_DEMAND_BUILDS_H
#define QVT_SERVER_CONTROL_CALLERS_DEMAND_BUILDS_H

#include "server/mirror/mirror.h"
#include "server/record/table.h"

/* How many finds are remembered: for one build and type, for one build, and for the cluster. */
enum { REMEMBERED_OF_TYPE_MAX = 16, REMEMBERED_OF_BUILD_MAX = 2048, REMEMBERED_MAX = 32768 };

/* A build and a type have so many more places for finds that kept only their keys. Such a find comes after many
 * others. */
enum { REMEMBERED_BY_KEYS_EXTRA = 4 };

struct asked_query;
struct demand;
struct demand_asker;
struct demand_caller;

/* A part of struct demand_caller. */
struct remembered_find {
    struct last_finds *owner; /* NULL: the find is forgotten, and the next sweep frees the caller */
    int64_t heard_window;     /* when the build last asked or repeated the query */
    int64_t silos_window;     /* the newest window of the build's silos among the callers of the query */
};

/* Start from all zero. */
struct demand_builds {
    struct table builds;     /* struct calling_build */
    struct table last_finds; /* struct last_finds */
    size_t find_count;
    int64_t review_us; /* when to read the services' records again; store_monotonic_us */
};

/* What is known of one query of a build. */
struct build_find {
    uint64_t build;
    int64_t heard_window; /* as in struct remembered_find */
    int64_t found_window; /* when the build last made any find of the type */
};

/* Forgets all finds, and frees the tables. */
void demand_builds_clear(struct demand_builds *builds);

/* Remembers the find, and returns its caller. NULL: the build has made other finds since, no service lists the build,
 * or there is no room. */
struct demand_caller *demand_builds_keep(struct demand *demand, const struct mirror *mirror,
                                         struct asked_query *asked_query, const struct build_find *find);

/* The reverse of demand_builds_keep. The caller's find must not be forgotten. */
struct build_find demand_builds_find_of(const struct demand_caller *remembered);

/* Call this after a report of `who` was counted for the caller. */
void demand_builds_learn(struct demand *demand, const struct mirror *mirror, const struct demand_asker *who,
                         struct demand_caller *caller, int64_t wall_us);

/* As demand_may_ask. */
bool demand_builds_may_ask(const struct demand_caller *remembered, int64_t wall_us);

/* Reads which builds are proven, and forgets the builds that no service has listed for 10 minutes. Also learns the
 * finds whose build was unknown when they were counted. */
void demand_builds_review(struct demand *demand, const struct mirror *mirror);

/* When the next review is due, store_monotonic_us; INT64_MAX: never. */
int64_t demand_builds_deadline_us(const struct demand *demand, const struct mirror *mirror);

/* Call this when the wall clock has stepped, and the demand has forgotten its other callers. */
void demand_builds_on_clock_step(struct demand_builds *builds, int64_t wall_us);

#endif
