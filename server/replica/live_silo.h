/* What a replica knows of a living silo beside its record: when it was last heard, what it reported, and which
 * conditions it should have. This is in no log, and is lost at a restart. Private to this folder.
 *
 * The time since the last heartbeat decides how a silo counts. A heartbeat is due after each third of the lease,
 * which is one interval:
 *
 *   intervals   lease of 15 s
 *        1.5          7.5 s   late: a heartbeat is missing (live_silo_is_late)
 *        2.25        11.25 s  suspect, if suspect_missed is 2 (live_silo_is_silent): condition.c writes that
 *        3           15 s     lapsed (live_silo_end_us): expiry.c makes it DEAD, unless expiry is paused
 *
 * Other replicas hear silos too. A replica learns of that from what is left of the lease in the store
 * (live_silo_learn). For a time in which it could neither hear nor learn, it assumes that the silos were heard.
 *
 * A suspect or unhealthy silo recovers after some heartbeats in a row. Only a gap that would make the silo suspect ends
 * the row, so each rhythm that keeps a silo offered also lets it recover. */
#ifndef QVT_SERVER_REPLICA_LIVE_SILO_H
#define QVT_SERVER_REPLICA_LIVE_SILO_H

#include "base/list.h"
#include "quark/version/v1/silo.aliases.h"
#include "rules/health.h"
#include "base/deadlines.h"
#include "server/store/incarnations.h"
#include "server/store/store.h"

/* What a silo last reported. It decides only whether the silo is unhealthy. */
struct report {
    struct health health;
    activity_message activity; /* base.descriptor NULL: not known */
};

/* The flags of a silo's record that the tracker sets by itself. */
enum condition { CONDITION_SUSPECT, CONDITION_UNHEALTHY, CONDITION_COUNT };

struct wanted_condition {
    struct list link; /* in live_silos.conditions while `wanted` may differ from the record */
    struct live_silo *live;
    bool wanted;
};

struct live_silo {
    uint64_t incarnation;
    uint32_t ttl_ms;
    struct deadline late;  /* when the silo becomes suspect unless it is heard; may be early */
    int64_t heard_us;      /* monotonic: the last sign of life */
    int64_t heard_wall_us; /* the same by the wall clock; 0: not heard in this process */
    int64_t begun_us;      /* monotonic: when the lease was first granted; INT64_MIN: unknown, long ago */
    /* A delay of expiry keeps the silo alive until this time (monotonic). INT64_MIN: none does. */
    int64_t spared_until_us;
    struct wanted_condition conditions[CONDITION_COUNT];
    struct report report;
    uint32_t in_time; /* how many heartbeats in a row, at any replica, came before the silo was silent */
    uint32_t fit;     /* how many of those heartbeats in a row came to this replica with a good score */
    uint8_t team;     /* as silo_view.team */
    bool leaving;     /* SHUTTING_DOWN: no longer expected */
    bool member;      /* one of the silos that the pause of expiry waits for */
    bool given_up;    /* the silo was silent when a pause ended, and is not expected until it is heard */
    bool heard_here;  /* the last sign of life came to this replica, not to another */
    bool assumed;     /* heard_us is not the time of a heartbeat, but the start of the wait for one */
    size_t id_len;
    char silo_id[];
};

/* Start from live_silos_init. */
struct live_silos {
    struct table table; /* by incarnation */
    struct deadlines late;
    struct list conditions[CONDITION_COUNT]; /* wanted_condition.link */
    uint32_t longest_ttl_ms;                 /* at least the longest lease of all silos that were ever heard */
    uint32_t suspect_missed;                 /* this many missed heartbeats make a silo suspect: 1 or 2 */
    bool shared;                             /* silos send heartbeats to other replicas too */
};

void live_silos_init(struct live_silos *live_silos, uint32_t suspect_missed, bool shared);
void live_silos_deinit(struct live_silos *live_silos);

/* Moves all live silos into the returned table. The caller frees each of them and the table. */
struct table live_silos_take_all(struct live_silos *live_silos);

struct live_silo *live_silos_find(const struct live_silos *live_silos, uint64_t incarnation);

/* Adds an incarnation that is not in the table. It counts as heard now, because another tracker may have heard it.
 * Its heard_wall_us is 0. NO_MEMORY. */
QVT_MUST_CHECK qvt_status live_silos_add(struct live_silos *live_silos, uint64_t incarnation, qvt_slice silo_id,
                                         uint32_t ttl_ms, int64_t now_us, struct live_silo **out);

/* Records a heartbeat, and sets the time at which the silo will be suspect. */
void live_silo_record_heartbeat(struct live_silos *live_silos, struct live_silo *live, int64_t now_us, int64_t wall_us);

/* The next silo that is silent at now_us, or NULL. It is not returned again until it has been heard. */
struct live_silo *live_silos_take_late(struct live_silos *live_silos, int64_t now_us);

/* Whether so many heartbeats are missing that the silo is suspect. */
bool live_silo_is_silent(const struct live_silos *live_silos, const struct live_silo *live, int64_t now_us);

/* Records that another replica heard the silo at heard_us. Does nothing if a later heartbeat is known. */
void live_silo_learn(struct live_silos *live_silos, struct live_silo *live, int64_t heard_us);

/* Records that the store reports the lease as over. This overrules an assumed heartbeat. */
void live_silo_end(struct live_silo *live, int64_t now_us);

/* When the lease ends, as far as this replica knows. */
int64_t live_silo_end_us(const struct live_silo *live);

/* Whether a heartbeat is missing. */
bool live_silo_is_late(const struct live_silo *live, int64_t now_us);

static inline qvt_slice live_silo_id(const struct live_silo *live)
{
    return qvt_slice_make(live->silo_id, live->id_len);
}

/* ---- the live silos of a replica ---- */

struct change;
struct silo_view;
struct replica;

/* These two keep expiry, purge and homes up to date. Call them before and after the change is applied to the mirror. */
void replica_before_apply(struct replica *replica, const struct change *change);
void replica_after_apply(struct replica *replica, const struct change *change);

/* The mirror's mirror_on_silo: adds and removes live silos. */
void replica_on_silo(void *data, const struct change *change, const struct silo_view *before,
                     const struct silo_view *now);

/* Makes the live silos of a mirror that was just loaded. NO_MEMORY. */
QVT_MUST_CHECK qvt_status replica_load_live_silos(struct replica *replica);

/* Ends the lease of a silo whose cluster is deleted. A shared store has done that with the change already. */
void replica_end_lease(struct replica *replica, const struct live_silo *live);

/* Asks the store to renew the silo's lease. */
void replica_renew_lease(struct replica *replica, const struct silo_view *silo, store_on_renew on_renew, void *data);

/* Renews the lease of a silo that has registered again without a change, as a heartbeat does. */
void replica_renew_registered(struct replica *replica, const struct silo_view *silo);

/* Records a heartbeat of the silo, and what it reported. */
void replica_record_heartbeat(struct replica *replica, const struct silo_view *silo, const struct report *report);

/* No heartbeat could succeed while the store was silent. Gives each silo the time of a lease to send one. */
void replica_assume_heard(struct replica *replica);

/* Whether the trackers were down, and none is known to have heard the silo since. */
bool replica_is_unheard_since_outage(const struct replica *replica, const struct silo_view *silo);

/* The record of the silo's incarnation; NULL: superseded, gone, or DEAD. */
const struct silo_view *replica_find_silo(const struct replica *replica, const struct live_silo *live);

/* The live silo of an incarnation that has such a record, or NULL. */
struct live_silo *replica_find_living(const struct replica *replica, uint64_t incarnation);

/* Learns from the store when the lease was last renewed, because another replica may have done that. */
void replica_refresh(struct replica *replica, struct live_silo *live);

#endif
