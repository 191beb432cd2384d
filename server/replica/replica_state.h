/* The state of a replica, and the functions of replica.c that its other files call. Private to this folder. Times are
 * those of replica_now_us, unless their name says `wall`.
 *
 * Each group of members names the file that owns it. The header of that file declares its functions. There, each
 * replica_next_…_us says when the function before it has work to do; INT64_MAX: never. */
#ifndef QVT_SERVER_REPLICA_REPLICA_STATE_H
#define QVT_SERVER_REPLICA_REPLICA_STATE_H

#include "base/list.h"
#include "server/replica/append_delay.h"
#include "server/replica/expiry_delay.h"
#include "server/replica/hold.h"
#include "server/replica/homes.h"
#include "server/replica/live_silo.h"
#include "server/replica/replica.h"

#define RETRY_DELAY_MS 200u        /* an answer UNAVAILABLE tells the caller to wait this long */
#define RECHECK_US INT64_C(500000) /* the replica waits this long before it tries or checks something again */

/* LOADING → READY; READY → LOADING when the mirror cannot follow the log; any → CLOSING. */
enum replica_phase { REPLICA_LOADING, REPLICA_READY, REPLICA_CLOSING };

/* The memory of a deleted cluster that is not freed yet. */
struct deleted_cluster {
    struct registry *registry; /* NULL: nothing is left */
    struct table live_silos;
    size_t cursor;   /* in live_silos */
    int64_t next_us; /* nothing is freed before this time */
};

/* The first change after the store was last empty. A fail-over does not change it. */
struct history_beginning {
    uint64_t token; /* 0: the replica has not seen such a change */
    int64_t time_us;
    int64_t wall_us;
    bool is_unbroken;  /* no operator is known to have reset or deleted the cluster, and the replica would know */
    bool follows_loss; /* a change has brought records from an earlier history */
};

/* The decisions that the store lost, and the command that puts them back. */
struct replica_put_back {
    struct decisions decisions;
    char store_id_before[STORE_ID_LEN + 1]; /* the store id of the history before the last loss */
    bool is_running;                        /* a command is pending */
    bool is_whole;                          /* as in struct put_back */
    bool hides_mirror;                      /* as replica_is_putting_back */
    int64_t again_us;                       /* when to try again after a failed command */
    int64_t awaited_us;                     /* when a drain stops waiting for its silo; 0: none waits */
    int64_t lost_us;                        /* when the replica noticed the last loss */
};

struct replica {
    /* replica.c */
    struct store *store;
    struct store_log *log;
    const struct entropy *entropy;
    struct registry_limits limits;
    struct replica_observer observer;
    const struct rollout_witness *witness; /* NULL: there is none */
    enum replica_phase phase;
    struct registry *registry; /* the mirror */
    qvt_error load_error;      /* status OK: the last load did not fail */
    int64_t reload_us;         /* when to load again; INT64_MAX: never */
    int64_t loaded_us;         /* when the first load ended */
    bool loading;
    bool loaded; /* there is a mirror; until then, reads are refused */
    bool wake_asked;

    /* commit.c. `proposed` is empty unless an append or a confirmation is in flight. */
    struct list queue;    /* struct pending: commands that wait for a batch */
    struct list proposed; /* struct pending: commands that wait for the store's answer */
    int64_t flush_us;     /* when the queue stops waiting; INT64_MAX: it does not wait for a time */
    struct append_delay append_delay;
    struct batch *batch;             /* the changes of `proposed` */
    enum record_format batch_format; /* store_format, when the batch was made */
    bool had_older_format;           /* a batch could put no service, and the format has not been raised since */
    bool confirming;          /* the batch changes nothing, and the store is asked whether its head is `expected` */
    struct position expected; /* the head of the mirror, when the batch was made */
    struct store_append append;
    int64_t append_us;          /* when the append began */
    struct store_lease *grants; /* `append` borrows these three arrays */
    uint64_t *lapsed;
    uint64_t *ends;

    /* head_check.c: only for a shared store */
    int64_t head_check_us;        /* when to check the store's head next */
    struct position checked_from; /* the head of the mirror, when the check began */
    bool checking_head;
    struct position behind; /* revision > 0: the store is at this position, and commands wait until the mirror is too */
    int64_t behind_us;      /* when to stop waiting for the missing changes, and load again */
    bool repairing;         /* the store is asked to reset, refill or forget the log */
    int64_t answered_us;    /* when the store last answered */
    struct list waits;      /* struct sync_wait */

    /* view.c */
    struct registry *view; /* the mirror from before a loss; NULL: none */
    int64_t view_began_us;
    int64_t view_until_us;

    /* recovery.c */
    struct history_beginning beginning;
    struct change *refill; /* while repairing: the change that fills the emptied store */
    bool found_empty;      /* the history began in an empty store, and this replica knew no earlier one */
    struct replica_put_back put_back;
    int64_t steps_held_us; /* rollouts and drains take no step before this time */

    /* deletion.c */
    int64_t deleted_us; /* since when the mirror shows a deleted cluster; 0: it does not */
    struct deleted_cluster deleted;

    /* live_silo.c, condition.c */
    struct live_silos live_silos;
    int64_t conditions_us;                    /* no command sets conditions before this time */
    bool sending_conditions[CONDITION_COUNT]; /* such a command is pending */

    /* expiry.c, expiry_delay.c */
    struct expiry_delay expiry_delay;
    size_t lapsed_most; /* how many lapsed leases the store was last asked for */
    int64_t recheck_us; /* when to ask for lapsed leases again */
    int64_t expiry_us;  /* but not before this time, because the last question failed */
    int64_t purge_us;
    bool expiring; /* that question, or the command that follows it, is pending */
    bool purging;

    /* homes/ */
    struct planner planner;
    struct last_leases last_leases;
    struct hold hold;

    /* A closing replica is freed when both counts are 0. */
    uint32_t depth; /* calls of replica_enter without their replica_leave */
    uint32_t asked; /* calls of the store, and heartbeats, that have no answer yet */
    void (*on_closed)(void *data);
    void *on_closed_data;
    char cluster[];
};

/* The store's monotonic clock. */
int64_t replica_now_us(const struct replica *replica);

/* Asks the driver for a turn if commands wait. */
void replica_wake_for_queue(struct replica *replica);

/* A callback may close the replica. Code that uses the replica after a callback stands between these two calls. The
 * outermost replica_leave frees a closing replica if no answer is outstanding. */
void replica_enter(struct replica *replica);
void replica_leave(struct replica *replica);

/* Loads the log again. Meanwhile the mirror stays as it is, and commands wait. */
void replica_reload(struct replica *replica);

/* Refuses the waiting commands, and loads again after a pause. If error is NULL, it is made from the status. */
void replica_fail_load(struct replica *replica, qvt_status status, const qvt_error *error);

/* ---- commit.c ---- */

extern const qvt_error replica_no_memory;

/* Sets the error to UNAVAILABLE, with the advice to ask again soon. */
void replica_refusal(qvt_error *error, const char *reason, const char *why);

/* Proposes the waiting commands and appends their changes, unless they must wait longer. */
void replica_flush(struct replica *replica);

/* Whether the store has changes that the mirror still waits for. Starts a reload if they take too long. */
bool replica_is_behind(struct replica *replica);

/* Applies the change to the mirror. False: that failed, and the mirror is loaded again. */
bool replica_apply_change(struct replica *replica, struct change *change);

/* Answers all commands in the queue with the error, or with SHUTTING_DOWN. */
void replica_refuse_all(struct replica *replica, const qvt_error *error);
void replica_refuse_closing(struct replica *replica);

/* Counts the nodes of the list, and stops at `most`. */
size_t list_count(const struct list *list, size_t most);

/* ---- head_check.c ---- */

/* Whether a shared store has not answered for REPLICA_SILENCE_US. Then no silo expires, and writes fail. */
bool replica_is_degraded(const struct replica *replica);

/* Records that the store has just answered. */
void replica_answered(struct replica *replica);

/* Checks the store's head, and ends the view and the waits of replica_sync, when they are due. */
void replica_check_store(struct replica *replica);
int64_t replica_next_check_us(const struct replica *replica);

/* Compares the store's head with the mirror's, which was `asked` when the store was asked. If they differ, the replica
 * waits for the missing changes, loads another history, or repairs the store. */
void replica_judge_head(struct replica *replica, const struct position *asked, const struct position *head);

/* The store, whose head is `seen`, has lost changes that the mirror has. Gives its history a new store id. */
void replica_disown(struct replica *replica, const struct position *seen);

/* Call it before the store is asked to reset, refill or forget the log. Commands wait until the log is loaded again. */
void replica_begin_repair(struct replica *replica);

/* The store_on_head of a reset or a forget; data is the replica. Loads the log again. */
void replica_end_repair(void *data, qvt_status status, const struct position *head);

/* Answers the callers of replica_sync whose position the mirror has reached, or whose time is over. */
void replica_sync_settle(struct replica *replica);

/* Answers all of them with SHUTTING_DOWN. */
void replica_sync_refuse_all(struct replica *replica);

/* ---- recovery.c: steps ---- */

/* Holds steps back until the other trackers have had the time to put their decisions back. Call it when the store may
 * have lost writes. */
void replica_hold_steps(struct replica *replica);

/* OK, or UNAVAILABLE if the command takes a step and replica_may_step is false. */
QVT_MUST_CHECK qvt_status replica_check_step(const struct replica *replica, const struct command *command,
                                             qvt_error *error);

/* ---- view.c ---- */

/* Call it before the mirror is replaced. If the mirror becomes the view, replica->registry is NULL afterwards.
 * after_loss is the result of replica_first_change_after_loss. */
void replica_keep_view(struct replica *replica, const struct change *after_loss);

/* Copy the decisions of one change, or those of the whole mirror, into the view. */
void replica_show_in_view(struct replica *replica, const struct change *change);
void replica_renew_view(struct replica *replica);

/* Ends the view when its time is over. */
void replica_check_view(struct replica *replica);
int64_t replica_next_view_us(const struct replica *replica);

/* ---- recovery.c: lost records ---- */

/* Fills the emptied store with the mirror's records. replica->repairing tells whether that has begun. */
void replica_refill(struct replica *replica);

/* The snapshot's first change, if the store has lost everything since the mirror's history began; else NULL. */
const struct change *replica_first_change_after_loss(const struct replica *replica,
                                                     const struct store_snapshot *snapshot);

/* Keeps the records of the mirror that `next` lacks. `next` was made from the snapshot, and is about to replace the
 * mirror. after_loss is the result of replica_first_change_after_loss. NO_MEMORY. */
QVT_MUST_CHECK qvt_status replica_keep_lost_records(struct replica *replica, const struct store_snapshot *snapshot,
                                                    const struct registry *next, const struct change *after_loss);

/* Call it after a registration has succeeded. Notifies the observer if the silo comes from a history that no tracker
 * knows. */
void replica_check_silo_history(struct replica *replica, const Quark__Version__V1__RegisterSiloRequest *request);

/* Updates replica->beginning with what the change says about the beginning of the history. */
void replica_note_beginning(struct replica *replica, const struct change *change);

/* Forgets the lost decisions that the change overrules. */
void replica_update_lost_decisions(struct replica *replica, const struct change *change);

/* The oldest revision that the store still has to keep. */
uint64_t replica_keep_from(const struct replica *replica);

/* Submits the command that puts lost decisions back. */
void replica_put_back(struct replica *replica);
int64_t replica_next_put_back_us(const struct replica *replica);

/* ---- deletion.c ---- */

/* Whether the change deletes the cluster, and replica_empty can apply it. */
bool replica_is_emptied_by(const struct replica *replica, const struct change *change);

/* Applies such a change. Later turns free the cluster's memory. */
QVT_MUST_CHECK qvt_status replica_empty(struct replica *replica, struct change *change, int64_t now_us);

/* Frees a part of that memory. */
void replica_free_some_deleted(struct replica *replica);
int64_t replica_next_free_us(const struct replica *replica);

/* Frees all of it now. */
void replica_free_deleted(struct replica *replica);

/* Removes the log of a deleted cluster from the store, once other replicas had the time to see the deletion. */
void replica_check_deleted(struct replica *replica);
int64_t replica_next_forget_us(const struct replica *replica);

/* ---- live_silo.c ---- */

/* These two keep expiry, purge and homes up to date. Call them before and after the change is applied to the mirror. */
void replica_before_apply(struct replica *replica, const struct change *change);
void replica_after_apply(struct replica *replica, const struct change *change);

/* The mirror's registry_on_silo: adds and removes live silos. */
void replica_note_silo(void *data, const struct change *change, const struct registry_silo *before,
                       const struct registry_silo *now);

/* Makes the live silos of a mirror that was just loaded. NO_MEMORY. */
QVT_MUST_CHECK qvt_status replica_load_live_silos(struct replica *replica);

/* Ends the lease of a silo whose cluster is deleted. A shared store has done that with the change already. */
void replica_end_lease(struct replica *replica, const struct live_silo *live);

/* Renews the lease of a silo that has registered again without a change, as a heartbeat does. */
void replica_renew_registered(struct replica *replica, const struct registry_silo *silo);

/* Records a heartbeat of the silo, and what it reported. */
void replica_hear(struct replica *replica, const struct registry_silo *silo, const struct report *report);

/* No heartbeat could succeed while the store was silent. Gives each silo the time of a lease to send one. */
void replica_assume_heard(struct replica *replica);

/* The record of the silo's incarnation; NULL: superseded, gone, or DEAD. */
const struct registry_silo *replica_find_silo(const struct replica *replica, const struct live_silo *live);

/* The live silo of an incarnation that has such a record, or NULL. */
struct live_silo *replica_find_living(const struct replica *replica, uint64_t incarnation);

/* Learns from the store when the lease was last renewed, because another replica may have done that. */
void replica_refresh(struct replica *replica, struct live_silo *live);

/* ---- condition.c ---- */

struct bulk_command;

/* Decides after a heartbeat whether the silo is still suspect, and whether it is healthy. */
void replica_judge_heard(struct replica *replica, struct live_silo *live, const struct registry_silo *silo);

/* Suspects silent silos, and submits the commands that write conditions into the records. */
void replica_check_conditions(struct replica *replica);
int64_t replica_next_conditions_us(const struct replica *replica);

/* Call it when the command has ended. Queues the conditions again that failed, or did not fit into its change. */
void replica_retry_conditions(struct bulk_command *bulk);

/* ---- expiry.c ---- */

/* Asks the store for lapsed leases, and expires their silos. */
void replica_check_expiry(struct replica *replica);
int64_t replica_next_expiry_us(const struct replica *replica);

/* Schedules an expiry check no later than when_us. */
void replica_recheck_at(struct replica *replica, int64_t when_us);

/* Sets replica->purge_us after a change, if the mirror has dead silos. */
void replica_arm_purge(struct replica *replica);

/* Deletes the records of old dead silos when replica->purge_us has come. */
void replica_check_purge(struct replica *replica);

/* ---- expiry_delay.c ---- */

/* How many more lapsed silos may expire under the last verdict. The store names these first. */
size_t replica_count_judged(const struct replica *replica);

/* Decides what happens to the silos whose leases the store reports as lapsed. strays: how many leases have no silo. */
enum lapse_verdict replica_judge_lapsed(struct replica *replica, const uint64_t *incarnations, size_t count,
                                        size_t strays);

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
