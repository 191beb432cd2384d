/* What a replica knows of a living silo beside its record: when it was heard, how it feels, what it should be marked.
 * Volatile: lost at a restart, in no log.
 *
 * How a silo counts follows from the time since its last sign of life. A heartbeat is due every third of the lease, the
 * interval:
 *
 *   intervals   lease of 15 s
 *        1.5          7.5 s   late: a heartbeat is missing (live_silo_is_late)
 *        2.25        11.25 s  suspect, if suspect_missed is 2 (live_silo_is_silent): marks.c has the record marked
 *        3           15 s     lapsed (live_silo_end_us): expiry.c makes it DEAD, unless expiry pauses (preserve.c)
 *
 * Other replicas hear silos too. What they heard is learned from what is left of the lease in the store (live_silo_learn).
 * While a replica could not hear or learn anything, it assumes that silos were heard (live_silo_assume). */
#ifndef QVT_SERVER_REPLICA_LIVE_SILO_H
#define QVT_SERVER_REPLICA_LIVE_SILO_H

#include "base/list.h"
#include "quark/version/v1/silo.pb-c.h"
#include "rules/health.h"
#include "base/deadlines.h"
#include "server/store/incarnations.h"

/* What a silo last said of itself. Nothing is decided by it but whether the silo is unhealthy. */
struct report {
    struct health health;
    Quark__Version__V1__Activity activity; /* base.descriptor NULL: not known */
};

/* What the record of a silo may be marked as. */
enum condition { CONDITION_SUSPECT, CONDITION_UNHEALTHY, CONDITION_COUNT };

struct wanted_condition {
    struct list link; /* in pulses.conditions while `wanted` may differ from the record */
    struct live_silo *live;
    bool wanted;
};

struct live_silo {
    uint64_t incarnation;
    uint32_t ttl_ms;
    struct deadline late;  /* when it will be suspect unless heard; moved lazily */
    int64_t heard_us;      /* monotonic: the last sign of life */
    int64_t heard_wall_us; /* the same by the wall clock; 0: not heard in this process */
    int64_t begun_us;      /* monotonic: when the lease was first granted; INT64_MIN: unknown, long ago */
    struct wanted_condition conditions[CONDITION_COUNT];
    struct report report;
    uint32_t in_time; /* renewals in time, one after the other */
    uint32_t fit;     /* of those: with a good score */
    bool leaving;     /* SHUTTING_DOWN: no longer expected */
    bool member;      /* of the set for which expiry was paused */
    bool given_up;    /* it was silent when a pause ended: no longer expected, until it is heard */
    bool heard_here;  /* the last sign of life came to this replica, not to another */
    bool assumed;     /* heard_us is no sign of life, but the time that it is given to send one */
    size_t id_len;
    char silo_id[];
};

/* Start from live_silos_init. */
struct live_silos {
    struct table table; /* by incarnation */
    struct deadlines late;
    struct list conditions[CONDITION_COUNT]; /* wanted_condition.link */
    uint32_t longest_ttl_ms;                 /* of all silos that were ever heard, at least */
    uint32_t suspect_missed; /* heartbeats missed that make a silo suspect: 1 or 2, the third ends the lease */
    bool shared;             /* silos send heartbeats to other replicas too */
};

void live_silos_init(struct live_silos *live_silos, uint32_t suspect_missed, bool shared);
void live_silos_deinit(struct live_silos *live_silos);

/* Forgets all pulses. They are in the table that is returned, and the caller frees each of them and the table. */
struct table live_silos_take_all(struct live_silos *live_silos);

struct live_silo *live_silos_find(const struct live_silos *live_silos, uint64_t incarnation);

/* A pulse for an incarnation that has none. It counts as heard now, for it may have been, but not by us: heard_wall_us
 * is 0. NO_MEMORY. */
QVT_MUST_CHECK qvt_status live_silos_add(struct live_silos *live_silos, uint64_t incarnation, qvt_slice silo_id,
                                         uint32_t ttl_ms, int64_t now_us, struct live_silo **out);

/* A sign of life: counts renewals in time and sets the moment of the next suspicion. */
void live_silo_hear(struct live_silos *live_silos, struct live_silo *live, int64_t now_us, int64_t wall_us);

/* The next pulse that looks silent by now_us, or NULL; it is then not looked at again until heard or watched. */
struct live_silo *live_silos_take_late(struct live_silos *live_silos, int64_t now_us);

/* Whether so many heartbeats are missing that the silo is suspect. */
bool live_silo_is_silent(const struct live_silos *live_silos, const struct live_silo *live, int64_t now_us);

/* It was heard by another replica at heard_us, if that is later than known here. */
void live_silo_learn(struct live_silos *live_silos, struct live_silo *live, int64_t heard_us);

/* Its lease is over, as the store says: nothing is assumed any more. */
void live_silo_end(struct live_silo *live, int64_t now_us);

/* When the lease ends, as far as this replica knows. */
int64_t live_silo_end_us(const struct live_silo *live);

/* Whether a heartbeat is missing. */
bool live_silo_is_late(const struct live_silo *live, int64_t now_us);

static inline qvt_slice live_silo_id(const struct live_silo *live)
{
    return qvt_slice_make(live->silo_id, live->id_len);
}

#endif
