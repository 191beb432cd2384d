/* Decides whether silos with lapsed leases expire. Private to this folder.
 *
 * If many silos lapse at once, a broken network is more likely than so many crashes. Expiry then pauses until enough
 * of them are back, or until the pause has lasted too long. The limits call this `preserve`.
 *
 * The rule counts the silos that were alive when the window began, even if they have expired since. The window is
 * twice the default lease. A pause keeps the set of silos with which it began.
 *
 * Silos return one after the other when the network is repaired. So the pause *spares* each silent silo: when the pause
 * stops protecting the silo, the silo gets one more of its own lease times. An operator or the time limit ends the pause
 * without that delay. A fault that is too short for a pause may cause a wait (LAPSE_WAIT), which spares silos in the
 * same way.
 *
 * One team (SiloInfo.team) can let many silos lapse on purpose. So if there would be no pause without the team that has
 * most silent silos, only the silos of that team wait. */
#ifndef QVT_SERVER_REPLICA_EXPIRY_DELAY_H
#define QVT_SERVER_REPLICA_EXPIRY_DELAY_H

#include <stdbool.h>

#include "base/list.h"
#include "server/record/table.h"
#include "rules/limits.h"

enum lapse_verdict {
    LAPSE_EXPIRE, /* the lapsed silos expire */
    /* Many more silos are late. No silo expires until those lapse or return, for one window at most. */
    LAPSE_WAIT,
    LAPSE_PAUSE,  /* begin a pause */
    LAPSE_HOLD,   /* the pause goes on */
    LAPSE_ENDING, /* enough silos are back; the pause or the wait goes on only for the silos that it still spares */
    LAPSE_RESUME  /* the pause ends, and then the lapsed silos expire */
};

struct lapse_counts {
    uint32_t expected; /* silos that should be alive */
    /* Expected silos that lapsed within the window, even if they have expired; in a pause: those that are lapsed
     * now. */
    uint32_t lapsed;
    uint32_t late;   /* expected silos that have not lapsed, but have missed a heartbeat */
    uint32_t spared; /* silent silos whose additional lease time is not over */
    bool paused;
    int64_t paused_us; /* how long the pause has lasted */
    int64_t waited_us; /* how long the wait has lasted */
};

/* Applies the rule above. It has no side effects. */
enum lapse_verdict expiry_delay_decide(const struct cluster_limits *limits, const struct lapse_counts *counts);

/* What a replica remembers for the rule. Times are monotonic, unless their name says `wall`. */
struct expiry_delay {
    struct list lapses;     /* struct lapse: silos that expired */
    struct table ids;       /* the same by silo id */
    size_t judged;          /* how many lapsed silos were judged and may expire; see replica_count_judged */
    int64_t judged_us;      /* when the lapsed silos were judged */
    uint32_t members;       /* how many silos the pause waits for */
    int64_t paused_wall_us; /* the start of the pause as the log has it, which names the pause; 0: none */
    int64_t paused_us;      /* when the pause began */
    bool is_ending;         /* enough silos have come back in this pause or wait, so it spares no further silo */
    uint8_t silent_team;    /* at the last count, only this team had too many silent silos; 0: no such team */
    int64_t waiting_us;     /* when the wait began; INT64_MAX: there is no wait */
};

void expiry_delay_init(struct expiry_delay *delay);
void expiry_delay_deinit(struct expiry_delay *delay);

/* ---- applying the rule in a replica ---- */

struct live_silo;
struct replica;

/* How many more lapsed silos may expire under the last verdict. The store names these first. */
size_t replica_count_judged(const struct replica *replica);

/* Decides what happens to the silos whose leases the store reports as lapsed. strays: how many leases have no silo. */
enum lapse_verdict replica_judge_lapsed(struct replica *replica, const uint64_t *incarnations, size_t count,
                                        size_t strays);

/* Whether some silos may expire although the verdict delays expiry. If not, replica_expires_despite_delay is false for
 * every silo. */
bool replica_has_delay_exceptions(const struct replica *replica);

/* Whether the lapsed silo expires although the verdict is LAPSE_WAIT, LAPSE_HOLD or LAPSE_ENDING. */
bool replica_expires_despite_delay(const struct replica *replica, const struct live_silo *live,
                                   enum lapse_verdict verdict);

/* Forgets that a wait has begun or is ending. The silos that it has spared stay spared. */
void replica_end_wait(struct replica *replica);

/* An expired silo counts as lapsed until its id registers again. */
void replica_record_lapse(struct replica *replica, const struct live_silo *live);
void replica_forget_lapse(struct replica *replica, qvt_slice silo_id);

/* Forgets the expired silos that lapsed before the current window. */
void replica_forget_old_lapses(struct replica *replica);

/* Call it when any replica has paused expiry. Records the time, and which silos are expected to come back. */
void replica_begin_pause(struct replica *replica);

/* A tracker or an operator has ended the pause. The silos that are silent now may expire, and cause no new pause. */
void replica_end_pause(struct replica *replica);

/* Call it after a load. If the mirror says that expiry is paused, this replica goes on timing that pause. */
void replica_load_pause(struct replica *replica);

#endif
