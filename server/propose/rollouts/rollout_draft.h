/* A rollout while a command changes it. One change puts the rollout's record, and the record of its service or the
 * states of its actor types. Private to this folder. */
#ifndef QVT_SERVER_PROPOSE_ROLLOUTS_ROLLOUT_DRAFT_H
#define QVT_SERVER_PROPOSE_ROLLOUTS_ROLLOUT_DRAFT_H

#include "base/arena.h"
#include "server/mirror/rollouts/view.h"
#include "server/propose/rollouts/lineup_edit.h"

/* The room for a `reason` that the tracker composes, in bytes. */
enum { ROLLOUT_REASON_MAX = 1024 };

struct rollout_draft {
    struct draft *draft;
    struct arena arena;               /* holds copies of the messages, so their texts may be replaced */
    struct image *before;             /* the rollout's record, borrowed; NULL: the rollout is starting */
    rollout_message *rollout;         /* from rollout_draft_open or rollout_start_empty */
    size_t room;                      /* the capacity of rollout->actor_types */
    const rollout_message **replaced; /* the open rollouts that this rollout ends */
    size_t replaced_count;
    bool freezes_if_refused; /* the rollout changes by itself; see rollout_start_type */
    Google__Protobuf__Timestamp changed_at;
    step_state_message step_state;        /* rollout->step_state points here when the rollout is put */
    Google__Protobuf__Duration step_time; /* step_state.time points here */
    char tester_token[2 * TESTER_TOKEN_BYTES + 1];
    char nothing[1]; /* the empty text */
};

/* ---- the records as the batch leaves them; borrowed ---- */

/* NULL: there is no such rollout. */
struct image *batch_rollout(const struct batch *batch, uint64_t number);

/* The newest rollout of the owner; NULL: it never had one. */
struct image *batch_last_rollout(const struct batch *batch, struct owner owner);

/* As rollout_policy_in_force, for the service or actor type with this name. */
rollout_policy_message batch_rollout_policy(const struct batch *batch, qvt_slice name);

bool draft_has_rollout(const struct draft *draft);

/* ---- edits ---- */

void rollout_draft_init(struct rollout_draft *edit, struct draft *draft);
void rollout_draft_deinit(struct rollout_draft *edit);

/* Memory that lives as long as the edit, all zero; NULL: out of memory. */
void *rollout_draft_alloc(struct rollout_draft *edit, size_t size);

/* A copy of an array of `count` pointers, with room for one more; NULL: out of memory. */
void *rollout_draft_grow(struct rollout_draft *edit, const void *pointers, size_t count);

/* Reads the record of a rollout. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_draft_open(struct rollout_draft *edit, struct image *image);

/* What this tracker has measured of the rollout's step; NULL: nothing. */
const struct rollout_evidence *rollout_draft_evidence(const struct rollout_draft *edit);

/* Appends a type. from empty: the type is new. If the type is in an open rollout, call
 * rollout_draft_will_replace first. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_draft_add_type(struct rollout_draft *edit, qvt_slice actor_type, qvt_slice target,
                                                 qvt_slice from);

/* The open rollout with this number ends as REPLACED when the edit is put. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_draft_will_replace(struct rollout_draft *edit, uint64_t number);
bool rollout_draft_replaces(const struct rollout_draft *edit, uint64_t number);

/* The number of a new rollout or rollback: higher than any before. */
uint64_t rollout_draft_next_number(const struct rollout_draft *edit);

/* Sets the state. Drops the suspicions of calls unless the state is RUNNING or PAUSED, and that of votes unless it is open. */
void rollout_draft_set_state(struct rollout_draft *edit, enum proto_rollout_state state);

/* Begins the step with this index. If there is no such step, the rollout is complete and its target version becomes
 * current. */
void rollout_draft_begin_step(struct rollout_draft *edit, uint32_t step);

/* Ends the rollout as ROLLED_BACK, under a new number. */
void rollout_draft_roll_back(struct rollout_draft *edit);

/* Puts the rollout first, then its service or the states of its types, then the rollouts that it replaces. Deletes the
 * oldest closed rollouts if there are too many. */
QVT_MUST_CHECK qvt_status rollout_draft_put(struct rollout_draft *edit, enum proto_change_event event);

/* The same with an audit entry, for a rollout that the command is not about. `who` is as for audit_put_side_effect. If
 * the change also freezes the rollout, the freeze gets an entry of its own, which names the tracker. */
QVT_MUST_CHECK qvt_status rollout_draft_put_side_effect(struct rollout_draft *edit, enum proto_change_event event,
                                                        qvt_slice who, const char *why);

/* The same for a rollout that the tracker changes by its own decision. */
QVT_MUST_CHECK qvt_status rollout_draft_put_by_tracker(struct rollout_draft *edit, enum proto_change_event event,
                                                       const char *why);

/* Puts the rollout as rollout_draft_put does, and makes the change. */
QVT_MUST_CHECK qvt_status rollout_draft_commit(struct rollout_draft *edit, enum proto_change_event event,
                                               struct proposal *out);

/* draft_begin for a write that changes a rollout: a repeated write is answered with the rollout as it was then. */
QVT_MUST_CHECK qvt_status rollout_begin_write(struct draft *draft, const struct write_meta *meta, struct proposal *out);

/* ---- rollout.c ---- */

/* Ends the open rollout with this number. Its target stays untried, unless the rollout was frozen. `why` must be
 * static. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_undo(struct draft *draft, uint64_t number, char *why);

/* ---- rollout_start.c ---- */

/* The path of a field in an entry of one of the rollout's lists. */
struct rollout_path {
    char text[QVT_ERROR_FIELD_MAX];
};

struct rollout_path rollout_path(const char *root, const char *list, size_t index, const char *field);

/* Copies the crashes of the build's last rollout into the one that starts. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_carry_crashes(struct rollout_draft *edit, const struct build *build);

/* FAILED_PRECONDITION ROLLOUT_OPEN or PERMISSION_DENIED, unless the request may replace the open rollout. owner: the
 * owner that both have. is_current: the request's target is current. */
QVT_MUST_CHECK qvt_status rollout_check_replacement(const struct draft *draft, const start_rollout_request *request,
                                                    const rollout_message *open, struct owner owner, bool is_current);

/* Makes a rollout in its first step, without types. What `asked` leaves out comes from the owner's policy.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_start_empty(struct rollout_draft *edit, const rollout_message *asked,
                                              struct owner owner);

/* Lets a type join, with the offered version as its target. from: as for rollout_draft_add_type. If a start would be
 * refused, this fails with that error. With edit->freezes_if_refused, the rollout is frozen at 0 % instead. */
QVT_MUST_CHECK qvt_status rollout_start_type(struct rollout_draft *edit, const struct silo_view_version *offer,
                                             qvt_slice from);

/* Call it when all types have joined a new rollout. If the rollout requires a comparison that it can never make, this
 * fails or freezes it, as rollout_start_type does. */
QVT_MUST_CHECK qvt_status rollout_check_baselines(struct rollout_draft *edit);

/* Refuses or freezes a rollout without a service, if it begins with a step of 0 %. */
QVT_MUST_CHECK qvt_status rollout_check_first_step(struct rollout_draft *edit);

/* A rollout may start before any silo has reported the target's schemas. If this silo is the first to report them, and
 * cannot read the states of a target that the rollout replaced, the rollout is frozen at 0 %. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_check_first_silo(struct rollout_draft *edit, const struct silo_view *silo);

/* FAILED_PRECONDITION STATE_UNREADABLE: a rollback of the type with this index would strand actors. */
QVT_MUST_CHECK qvt_status rollout_refuse_unreadable(const rollout_message *rollout, size_t index, qvt_error *error);

/* ---- type_rollout.c ---- */

/* Lets the types join that the silo offers in a new version. The errors are those of rollout_start_type. */
QVT_MUST_CHECK qvt_status type_rollout_join(struct rollout_draft *edit, const struct silo_view *silo);

/* Whether the silo's build may get a rollout that the mirror does not show yet. */
bool silo_awaits_rollout(struct draft *draft, const struct silo_view *silo);

/* ---- rollout_notes.c: what a tracker has measured; each may fail with NO_MEMORY ---- */

/* Gives the type the baseline that the tracker has now, if that is better than its own. */
QVT_MUST_CHECK qvt_status rollout_update_baseline(struct rollout_draft *edit, rollout_type_message *type);

/* Tries again to get a baseline for each type that has nothing to be compared with. The tracker that started the
 * rollout may not have received the counts of the other trackers yet. */
QVT_MUST_CHECK qvt_status rollout_update_missing_baselines(struct rollout_draft *edit);

/* Records the time and the calls of the step, and the table of endpoints. Does nothing if `evidence` is NULL. */
QVT_MUST_CHECK qvt_status rollout_record_step(struct rollout_draft *edit, const struct rollout_evidence *evidence);

/* Raises and clears suspicions as the verdicts of the view say, and sets the share of the control. */
QVT_MUST_CHECK qvt_status rollout_record_suspicions(struct rollout_draft *edit, const struct rollout_view *view);

/* Makes the finding about the type with this index the rollout's decision. The decision before stays accepted.
 * finding NULL: the rollout stops for another reason. */
QVT_MUST_CHECK qvt_status rollout_record_finding(struct rollout_draft *edit, size_t type,
                                                 const struct comparison *finding);

/* Makes the plan's objection the rollout's decision, with its votes. It must be about votes, calls or crashes. */
QVT_MUST_CHECK qvt_status rollout_record_objection(struct rollout_draft *edit, const struct rollout_view *view);

/* If a finding of votes has frozen the rollout, adds it to the accepted ones. */
QVT_MUST_CHECK qvt_status rollout_accept_votes(struct rollout_draft *edit);

/* Lists the endpoints and the types that the guard could not judge. Call it when a step ends, after
 * rollout_record_step. */
QVT_MUST_CHECK qvt_status rollout_record_unseen(struct rollout_draft *edit);

/* Call this after rollout_record_step. If the pins end now, the step's time begins again. */
void rollout_record_earlier_users(struct rollout_draft *edit, enum proto_earlier_users state);

/* ---- permissions ---- */

/* Checks that the caller may start and control the rollouts of the owner. PERMISSION_DENIED. */
QVT_MUST_CHECK qvt_status draft_check_deployer(const struct draft *draft, struct owner owner);

/* PERMISSION_DENIED, reason ACTOR_TYPE_NOT_ALLOWED, unless the caller may start and control a rollout of all these
 * types. */
QVT_MUST_CHECK qvt_status rollout_check_caller(const struct draft *draft, const rollout_message *rollout);

#endif
