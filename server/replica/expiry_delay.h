/* Why expiry pauses. When many silos lapse at once, the network is likelier to be broken than they: then nobody expires
 * until enough of them are back, or until the pause has lasted too long.
 *
 * Counted are the silos that should be alive: those that were when the window (2 × the default TTL) began, whether they
 * have expired since or not. A pause keeps the set with which it began.
 *
 * Silos also expire later without such a pause: while a shared store is silent (tick), and if all leases began
 * anew (store_renewed_us). rest.c tells of all three. */
#ifndef QVT_SERVER_REPLICA_EXPIRY_DELAY_H
#define QVT_SERVER_REPLICA_EXPIRY_DELAY_H

#include <stdbool.h>

#include "base/list.h"
#include "server/record/table.h"
#include "rules/limits.h"

enum lapse_verdict {
    LAPSE_EXPIRE, /* what has lapsed expires */
    LAPSE_WAIT, /* so many more are late that nobody expires until they have lapsed or come back, for a window at most */
    LAPSE_PAUSE, /* begin a pause */
    LAPSE_HOLD,  /* the pause goes on */
    LAPSE_RESUME /* the pause ends; then what has lapsed expires */
};

struct lapse_counts {
    uint32_t expected; /* silos that should be alive */
    uint32_t lapsed;   /* of those: lapsed within the window, expired ones too; in a pause: lapsed now */
    uint32_t late;     /* of those: not lapsed, but a heartbeat is missing */
    bool paused;
    int64_t paused_us; /* for how long */
    int64_t waited_us; /* how long the verdict has been LAPSE_WAIT already */
};

/* Pure. */
enum lapse_verdict expiry_delay_decide(const struct registry_limits *limits, const struct lapse_counts *scene);

/* What a replica remembers for that. Times are monotonic unless said. */
struct expiry_delay {
    struct list lapses;     /* struct lapse: silos that expired */
    struct table ids;       /* the same by silo id */
    size_t judged;          /* so many lapsed silos were judged and may expire: replica_count_judged */
    int64_t judged_us;      /* when, monotonic */
    uint32_t members;       /* of the set for which expiry was paused */
    int64_t paused_wall_us; /* names the pause that this replica times, as the log does; 0: none */
    int64_t paused_us;      /* when it began */
    int64_t waiting_us;     /* since when the verdict is LAPSE_WAIT; INT64_MAX: it is not */
};

void expiry_delay_init(struct expiry_delay *delay);
void expiry_delay_deinit(struct expiry_delay *delay);

#endif
