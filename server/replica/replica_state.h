/* The inside of a replica. Private to this folder.
 *
 * A command waits in `queue`, is proposed and flies with the append, and is answered; a conflict puts those that fly
 * back in front of the queue. Where the store is shared, refusals and no-ops fly with a check of the head. Invariant:
 * `flying` is not empty only while an append or a check is in flight. */
#ifndef QVT_SERVER_REPLICA_REPLICA_STATE_H
#define QVT_SERVER_REPLICA_REPLICA_STATE_H

#include "base/list.h"
#include "server/replica/append_delay.h"
#include "server/replica/homes.h"
#include "server/replica/expiry_delay.h"
#include "server/replica/live_silo.h"
#include "server/replica/replica.h"

#define REPLICA_BATCH_CHANGES 100u
#define REPLICA_BATCH_BYTES (1u << 20)
#define RETRY_DELAY_MS 200u /* what an answer UNAVAILABLE advises */

/* LOADING → READY; READY → LOADING when the mirror cannot follow the log; any → CLOSING. */
enum replica_phase { REPLICA_LOADING, REPLICA_READY, REPLICA_CLOSING };

/* A submitted command. */
struct pending {
    struct list link;
    struct command command;
    replica_on_outcome on_outcome;
    void *data;
    struct proposal proposal;
    qvt_error *refusal; /* owned; NULL: none */
    bool depends;       /* the batch had changes before it, so its answer stands only with them */
};

/* What a deleted cluster leaves in memory: remains.c. */
struct deleted_cluster {
    struct registry *registry; /* NULL: nothing is left */
    struct table live_silos;
    size_t cursor;   /* in the pulses */
    int64_t next_us; /* no turn before */
};

/* The decisions that the store lost: put_back.c. Times are monotonic. */
struct replica_put_back {
    struct decisions decisions;
    char store_id_before[STORE_ID_LEN + 1]; /* of the history before the last loss */
    bool is_running;                        /* a command is on its way */
    bool is_whole;                          /* as in struct put_back */
    bool holds_news;                        /* as replica_is_putting_back */
    int64_t again_us;                       /* no command before, because the last one failed */
    int64_t awaited_us;                     /* when a drain stops waiting for its silo; 0: none waits */
    int64_t forget_us;                      /* when decisions.awaited is forgotten */
};

struct replica {
    struct store *store;
    struct store_log *log;
    const struct entropy *entropy;
    struct registry_limits limits;
    struct replica_observer observer;
    enum replica_phase phase;
    struct registry *registry;
    qvt_error load_error; /* status OK: the last load did not fail */
    int64_t reload_us;    /* when to load again, monotonic; INT64_MAX: not */
    bool loading;
    bool wake_asked;
    bool loaded;            /* there is a mirror; before, reads are refused */
    bool confirming;        /* whether the store's head is still the one that refusals speak of */
    struct position behind; /* revision > 0: nothing is proposed before the mirror is there */
    int64_t behind_us;      /* when to stop waiting for news and load again */
    int64_t flush_us;       /* when the queue need not wait any longer; INT64_MAX: it does not wait */

    /* These are for stores that others share: look.c, sync.c. */
    int64_t head_check_us;        /* when to look at the head, monotonic */
    struct position checked_from; /* our head when the look began */
    bool checking_head;
    bool repairing;        /* the store is being given another store_id, or made anew */
    int64_t answered_us;   /* when the store last answered */
    struct list waits;     /* struct sync_wait */
    struct registry *view; /* the mirror of before; NULL: none */
    int64_t view_began_us;
    int64_t view_until_us;

    int64_t began_us;      /* restore.c: when the history began, if that is in it */
    int64_t deleted_us;    /* since when the mirror shows a deleted cluster, monotonic; 0: it does not */
    struct images lost;    /* policies and settings that the store lost */
    struct change *refill; /* makes the emptied store anew; while repairing */
    bool restoring;        /* the command that puts them back is on its way */
    int64_t restore_us;    /* no such command before */
    bool found_empty;      /* the history began in an empty store, and this replica knew none before it */
    struct replica_put_back put_back;
    int64_t loaded_us;     /* steps.c: when the first mirror was loaded, monotonic */
    int64_t steps_held_us; /* no step before */

    struct list queue;
    struct list proposed;
    struct append_delay append_delay;
    int64_t append_us;    /* when the append in flight began, monotonic */
    struct batch *batch;  /* what flies */
    bool lacked_upgrades; /* when it was proposed: store_lacks_upgrades */
    struct store_append append;
    struct position expected;
    struct store_lease *grants; /* these three belong to the append */
    uint64_t *lapsed;
    uint64_t *ends;

    struct live_silos live_silos;
    struct expiry_delay expiry_delay;
    size_t lapsed_most; /* how many lapsed leases were asked for last */
    int64_t recheck_us; /* when to look at lapsed leases again */
    int64_t expiry_us;  /* no look at lapsed leases before, because the last one failed */
    int64_t purge_us;
    int64_t conditions_us; /* no mark commands before */
    bool expiring;         /* such a command of our own waits or flies */
    bool sending_conditions[CONDITION_COUNT];
    bool purging;

    struct deleted_cluster deleted;
    struct planner planner;
    struct last_leases last_leases;

    uint32_t depth; /* of our own functions on the stack: the replica is not freed under them */
    uint32_t asked; /* questions to the store without answer, and heartbeats: it is not freed before they end either */
    void (*on_closed)(void *data);
    void *on_closed_data;
    char cluster[];
};

/* ---- replica.c ---- */

void replica_wake(struct replica *replica);
void replica_wake_for_queue(struct replica *replica); /* if commands wait */

/* Around everything that calls back and goes on: the replica stays until the outermost leave, which frees a closing one
 * once nothing is in flight. */
void replica_enter(struct replica *replica);
void replica_leave(struct replica *replica);

/* Reads the log again from the start; until then the mirror stays as it is, and commands wait. */
void replica_reload(struct replica *replica);

/* Refuses what waits and loads again after a pause. error NULL: made from the status. */
void replica_fail_load(struct replica *replica, qvt_status status, const qvt_error *error);

/* ---- look.c ---- */

/* How long the mirror waits for news before it loads them. Reads wait for the mirror for 2 s, so the load must begin
 * well before that. */
#define BEHIND_MAX_US INT64_C(1000000)

/* The store is silent: nobody expires, and writes have no chance. */
bool replica_is_degraded(const struct replica *replica);
void replica_answered(struct replica *replica);

/* Does what is due: a look at the head, the end of the old view. */
void replica_check_store(struct replica *replica);
int64_t replica_next_check_us(const struct replica *replica);

/* The store's head is `head`, which it was asked for when ours was `asked`: waits for what was missed, loads another
 * history, or finds that ours was lost. */
void replica_judge_head(struct replica *replica, const struct position *asked, const struct position *head);

/* Our position is not in the history whose head is `seen`. */
void replica_disown(struct replica *replica, const struct position *seen);

/* The store is being given another store_id, or made anew. Its answer ends that, and loads. */
void replica_begin_repair(struct replica *replica);

/* Lets the store forget a deleted cluster, once other replicas had the time to see that it was deleted. */
void replica_check_deleted(struct replica *replica);
int64_t replica_next_forget_us(const struct replica *replica);

/* ---- restore.c: the store was emptied ---- */

/* Makes the emptied store anew from the mirror; replica->repairing tells whether that has begun. */
void replica_refill(struct replica *replica);

/* The first change of the snapshot's history if that was begun anew, after the store was emptied, in place of ours;
 * else NULL. */
const struct change *replica_find_anew(const struct replica *replica, const struct store_snapshot *snapshot);

/* `next`, which was made from the snapshot, is about to take the mirror's place: keeps what it lacks. NO_MEMORY. */
QVT_MUST_CHECK qvt_status replica_note_lost(struct replica *replica, const struct store_snapshot *snapshot,
                                            const struct registry *next);

/* The registration has succeeded. It may show that an empty store has lost what no tracker knows. */
void replica_note_origin(struct replica *replica, const Quark__Version__V1__RegisterSiloRequest *request);

/* What the change says of a record is newer than what was lost. */
void replica_settle_lost(struct replica *replica, const struct change *change);

/* The change may be the first of a history. */
void replica_note_beginning(struct replica *replica, const struct change *change);

/* The oldest revision that the store still has to keep. */
uint64_t replica_keep_from(const struct replica *replica);

/* Puts back what was lost. */
void replica_restore(struct replica *replica);
int64_t replica_next_restore_us(const struct replica *replica);

/* ---- put_back.c: the store lost decisions ---- */

/* The mirror has followed the change. */
void replica_follow_decisions(struct replica *replica, const struct change *change);

void replica_put_back(struct replica *replica);
int64_t replica_next_put_back_us(const struct replica *replica);

/* ---- view.c ---- */

/* The snapshot is about to take the mirror's place. If the mirror becomes the view, replica->registry is NULL afterwards. */
void replica_keep_view(struct replica *replica, const struct store_snapshot *snapshot);

/* Give the view the decisions of one change, or those of the whole mirror. */
void replica_show_in_view(struct replica *replica, const struct change *change);
void replica_renew_view(struct replica *replica);

/* Ends the view when its time is over. */
void replica_check_view(struct replica *replica);
int64_t replica_view_due_us(const struct replica *replica);

/* ---- steps.c ---- */

/* The store may have lost writes: steps wait until the other trackers had the time to put theirs back. */
void replica_hold_steps(struct replica *replica);

/* OK, or UNAVAILABLE if the command takes a step and replica_may_step is false. */
QVT_MUST_CHECK qvt_status replica_check_step(const struct replica *replica, const struct command *command,
                                             qvt_error *error);

/* ---- sync.c ---- */

void replica_sync_settle(struct replica *replica);
void replica_sync_refuse_all(struct replica *replica);

/* ---- commit.c: commands to answers ---- */

void replica_flush(struct replica *replica);

/* Whether the mirror waits for news that are known to exist; loads when they do not come. */
bool replica_is_behind(struct replica *replica);

/* Brings the mirror to this change. False: it cannot, and is being reloaded. */
bool replica_follow(struct replica *replica, struct change *change);

/* ---- remains.c: the memory of a deleted cluster ---- */

/* Whether the change deletes the cluster, and replica_empty can apply it. */
bool replica_is_emptied_by(const struct replica *replica, const struct change *change);

/* Applies such a change. Later turns free what the cluster leaves. */
QVT_MUST_CHECK qvt_status replica_empty(struct replica *replica, struct change *change, int64_t now_us);

void replica_free_some_deleted(struct replica *replica);
int64_t replica_next_free_us(const struct replica *replica);

/* Frees all of them now. */
void replica_free_deleted(struct replica *replica);

/* ---- terms.c: what an append does to leases ---- */

/* ---- flight.c: answers ---- */

extern const qvt_error replica_no_memory;

/* UNAVAILABLE, with the advice to ask again soon. */
void replica_refusal(qvt_error *error, const char *reason, const char *why);

/* Answers all that waits. */
void replica_refuse_all(struct replica *replica, const qvt_error *error);

/* The same, because the tracker is stopping. */
void replica_refuse_closing(struct replica *replica);

/* At most `most`. */
size_t list_count(const struct list *list, size_t most);

/* ---- liveness.c ---- */

/* Before and after the mirror follows the change. */
void replica_note_before(struct replica *replica, const struct change *change);
void replica_note_after(struct replica *replica, const struct change *change);

/* A registry_on_silo of the mirror: ends pulses, and makes new ones. */
void replica_note_silo(void *data, const struct change *change, const struct registry_silo *before,
                       const struct registry_silo *now);

/* A pulse for every silo of a freshly loaded mirror. NO_MEMORY. */
QVT_MUST_CHECK qvt_status replica_load_live_silos(struct replica *replica);

/* The cluster of the pulse's silo is deleted. A shared store has ended the lease with the change. */
void replica_end_lease(struct replica *replica, const struct live_silo *live);

/* A sign of life of the silo's incarnation that renews its lease. */
void replica_hear_again(struct replica *replica, const struct registry_silo *silo);

/* A sign of life of the silo's incarnation, with what it said. */
void replica_hear(struct replica *replica, const struct registry_silo *silo, const struct report *report);

/* While the store was away, no silo could be heard: now each has the time of a lease to send a heartbeat. */
void replica_assume_heard(struct replica *replica);

/* The record of the pulse's incarnation; NULL: superseded, gone, or DEAD. */
const struct registry_silo *replica_find_silo(const struct replica *replica, const struct live_silo *live);

/* The pulse of an incarnation that has such a record, or NULL. */
struct live_silo *replica_find_living(const struct replica *replica, uint64_t incarnation);

/* Takes over what the store knows of the silo's last renewal: another replica may have confirmed it. */
void replica_refresh(struct replica *replica, struct live_silo *live);

/* ---- tick.c ---- */

#define RECHECK_US INT64_C(500000) /* how long what failed, or must be watched, waits */

static inline int64_t earlier_us(int64_t one_us, int64_t other_us)
{
    return one_us < other_us ? one_us : other_us;
}

int64_t replica_now_us(const struct replica *replica);

/* Looks at lapsed leases at this moment at the latest. */
void replica_recheck_at(struct replica *replica, int64_t when_us);

/* The mirror changed: there may be dead silos to purge. */
void replica_arm_purge(struct replica *replica);
void replica_check_purge(struct replica *replica);

/* ---- marks.c: suspect and unhealthy ---- */

struct bulk_command;

/* The silo was heard: it may no longer be suspect, and is as healthy as it says. */
void replica_judge_heard(struct replica *replica, struct live_silo *live, const struct registry_silo *silo);

void replica_check_conditions(struct replica *replica);
int64_t replica_next_conditions_us(const struct replica *replica);

/* What of the command's marks did not fit into its change, or failed, is wanted still. */
void replica_retry_conditions(struct bulk_command *bulk);

/* ---- expiry.c: lapsed leases ---- */

void replica_check_expiry(struct replica *replica);
int64_t replica_next_expiry_us(const struct replica *replica);

/* ---- preserve.c: why expiry pauses ---- */

/* How many of the lapsed silos may expire because they were judged a moment ago. The store tells of these first. */
size_t replica_count_judged(const struct replica *replica);

/* What becomes of lapsed silos, whose incarnations the store has told. strays: how many of these leases have no silo. */
enum lapse_verdict replica_judge_lapsed(struct replica *replica, const uint64_t *incarnations, size_t count,
                                        size_t strays);

/* A silo expires, or registers again. */
void replica_note_expired(struct replica *replica, const struct live_silo *live);
void replica_note_registered(struct replica *replica, qvt_slice silo_id);

/* Forgets the expired silos that lapsed before the window that ends now. */
void replica_forget_old_lapses(struct replica *replica);

/* Expiry was paused, by this replica or another: remembers the set that the pause is about, and when it began. */
void replica_begin_pause(struct replica *replica);

/* The pause has ended, by the tracker's rule or by an operator's word. The silos that are silent now may expire: they do
 * not count as a reason for the next pause. */
void replica_end_pause(struct replica *replica);

/* The mirror was loaded. If it says that expiry is paused, this replica goes on timing that pause. */
void replica_load_pause(struct replica *replica);

#endif
