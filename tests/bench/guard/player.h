/* Plays the release of a good or a bad build through the guard's rules, with one proxy and one tracker. */
#ifndef QVT_BENCH_GUARD_PLAYER_H
#define QVT_BENCH_GUARD_PLAYER_H

#include "tests/bench/guard/site.h"

/* The release begins at time 0, and needs traffic between these times. */
enum { PLAYER_FROM_S = -600, PLAYER_UNTIL_S = 3600 };

/* Which requests a build changes. */
enum scope {
    SCOPE_ALL,
    SCOPE_REQUESTS, /* a random `share` of them */
    SCOPE_USERS,    /* those of a random `share` of the users */
    SCOPE_ONE_USER, /* a random `share` of them, which one user then sends */
    SCOPE_ENDPOINT,
    SCOPE_ASSETS,
    SCOPE_OLD_ASSETS, /* assets that a page of the current build asks for. The target's own assets have new names */
    SCOPE_CACHED      /* those with the status 304 */
};

/* How answers differ from the log. A member that is 0 changes nothing. */
struct played_build {
    const char *name;
    bool is_bad;
    enum scope scope;
    double share;
    double from_s, until_s;
    bool is_shared; /* the current build's answers change too */
    unsigned status;
    bool is_empty;
    double ms;
    double slowdown; /* a factor */
    const char *path;
    double background; /* this share of all requests fails in both builds */
};

enum { PLAYER_BUILD_COUNT = 27 };
extern const struct played_build PLAYER_BUILDS[PLAYER_BUILD_COUNT];

enum judges { JUDGES_SUMS, JUDGES_VOTES, JUDGES_VOTES_AND_WAIT, JUDGES_COUNT };
enum outcome { OUTCOME_COMPLETED, OUTCOME_ROLLED_BACK, OUTCOME_ASKED, OUTCOME_STALLED, OUTCOME_COUNT };

struct outcomes {
    unsigned counts[JUDGES_COUNT][OUTCOME_COUNT];
};

/* Adds one outcome for each kind of judges to the sum. Only one thread may call it. */
void player_release(const struct requests *traffic, const struct played_build *build, uint64_t seed,
                    struct outcomes *sum);

#endif
