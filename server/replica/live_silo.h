/* What a replica knows of a living silo beside its record: when it was heard, how it feels, what it should be marked.
 * Volatile: lost at a restart, in no log.
 *
 * How a silo counts follows from the time since its last sign of life. A heartbeat is due every third of the lease, the
 * interval:
 *
 *   intervals   lease of 15 s
 *        1.5          7.5 s   late: a heartbeat is missing (pulse_is_late)
 *        2.25        11.25 s  suspect, if suspect_missed is 2 (pulse_is_silent): marks.c has the record marked
 *        3           15 s     lapsed (pulse_end_us): expiry.c makes it DEAD, unless expiry pauses (preserve.c)
 *
 * Other replicas hear silos too. What they heard is learned from what is left of the lease in the store (pulse_learn).
 * While a replica could not hear or learn anything, it assumes that silos were heard (pulse_assume). */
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
enum mark { MARK_SUSPECT, MARK_UNHEALTHY, MARK_COUNT };

struct pulse_mark {
    struct list link; /* in pulses.marks while `wanted` may differ from the record */
    struct pulse *pulse;
    bool wanted;
};

struct pulse {
    uint64_t incarnation;
    uint32_t ttl_ms;
    struct deadline late;  /* when it will be suspect unless heard; moved lazily */
    int64_t heard_us;      /* monotonic: the last sign of life */
    int64_t heard_wall_us; /* the same by the wall clock; 0: not heard in this process */
    int64_t begun_us;      /* monotonic: when the lease was first granted; INT64_MIN: unknown, long ago */
    struct pulse_mark marks[MARK_COUNT];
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

/* Start from pulses_init. */
struct pulses {
    struct table table; /* by incarnation */
    struct deadlines late;
    struct list marks[MARK_COUNT]; /* pulse_mark.link */
    uint32_t longest_ttl_ms;       /* of all silos that were ever heard, at least */
    uint32_t suspect_missed;       /* heartbeats missed that make a silo suspect: 1 or 2, the third ends the lease */
    bool shared;                   /* silos send heartbeats to other replicas too */
};

void pulses_init(struct pulses *pulses, uint32_t suspect_missed, bool shared);
void pulses_deinit(struct pulses *pulses);

/* Forgets all pulses. They are in the table that is returned, and the caller frees each of them and the table. */
struct table pulses_leave(struct pulses *pulses);

struct pulse *pulses_find(const struct pulses *pulses, uint64_t incarnation);

/* A pulse for an incarnation that has none. It counts as heard now, for it may have been, but not by us: heard_wall_us
 * is 0. NO_MEMORY. */
QVT_MUST_CHECK qvt_status pulses_add(struct pulses *pulses, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms,
                                     int64_t now_us, struct pulse **out);

/* A sign of life: counts renewals in time and sets the moment of the next suspicion. */
void pulse_hear(struct pulses *pulses, struct pulse *pulse, int64_t now_us, int64_t wall_us);

/* The next pulse that looks silent by now_us, or NULL; it is then not looked at again until heard or watched. */
struct pulse *pulses_take_late(struct pulses *pulses, int64_t now_us);

/* Whether so many heartbeats are missing that the silo is suspect. */
bool pulse_is_silent(const struct pulses *pulses, const struct pulse *pulse, int64_t now_us);

/* It was heard by another replica at heard_us, if that is later than known here. */
void pulse_learn(struct pulses *pulses, struct pulse *pulse, int64_t heard_us);

/* Its lease is over, as the store says: nothing is assumed any more. */
void pulse_end(struct pulse *pulse, int64_t now_us);

/* When the lease ends, as far as this replica knows. */
int64_t pulse_end_us(const struct pulse *pulse);

/* Whether a heartbeat is missing. */
bool pulse_is_late(const struct pulse *pulse, int64_t now_us);

static inline qvt_slice pulse_id(const struct pulse *pulse)
{
    return qvt_slice_make(pulse->silo_id, pulse->id_len);
}

#endif
