/* A rollout while a command changes it: its record and the states of its actor types, which one change puts together.
 * Private to this folder. */
#ifndef QVT_SERVER_PROPOSE_ROLLOUT_EDIT_H
#define QVT_SERVER_PROPOSE_ROLLOUT_EDIT_H

#include "base/arena.h"
#include "server/mirror/rollout.h"
#include "server/propose/batch_state.h"

typedef Quark__Version__V1__ActorTypeState type_state_message;

struct rollout_edit {
    struct draft *draft;
    struct arena arena;         /* what the messages consist of, so their texts may be replaced */
    struct image *before;       /* the rollout's record; NULL: it starts. Borrowed */
    rollout_message *rollout;   /* set it before rollout_edit_load_states */
    type_state_message *states; /* one for each of rollout->actor_types, in their order */
    Google__Protobuf__Timestamp changed_at;
    step_state_message step_state;        /* of the rollout */
    Google__Protobuf__Duration step_time; /* of that */
    char nothing[1];                      /* the empty text */
};

void rollout_edit_init(struct rollout_edit *edit, struct draft *draft);
void rollout_edit_deinit(struct rollout_edit *edit);

/* Memory that lives as long as the edit, all zero; NULL: out of memory. */
void *rollout_edit_alloc(struct rollout_edit *edit, size_t size);

/* Reads the record of a rollout, and the states of its types. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_edit_open(struct rollout_edit *edit, struct image *image);
QVT_MUST_CHECK qvt_status rollout_edit_load_states(struct rollout_edit *edit);

/* The number of a new rollout or rollback: higher than any before. */
uint64_t rollout_edit_next_number(const struct rollout_edit *edit);

/* A rollout that does not run or pause has no suspicions. */
void rollout_edit_set_state(struct rollout_edit *edit, enum rollout_state state);

/* Begins the step with this index. If there is no such step, the rollout is complete and its target version becomes
 * current. */
void rollout_edit_begin_step(struct rollout_edit *edit, uint32_t step);

/* Makes the version before current again, under a new number. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_edit_roll_back(struct rollout_edit *edit);

/* Puts the rollout and the states, deletes the oldest closed rollouts if there are too many, and makes the change. */
QVT_MUST_CHECK qvt_status rollout_edit_commit(struct rollout_edit *edit, enum change_event event, struct proposal *out);

/* draft_begin for a write that changes the rollout of the actor type: a repeated write is answered with the rollout
 * as it was then. */
QVT_MUST_CHECK qvt_status rollout_begin_write(struct draft *draft, const struct write_meta *meta,
                                              const char *actor_type, struct proposal *out);

/* ---- what a tracker has measured; each may fail with NO_MEMORY ---- */

QVT_MUST_CHECK qvt_status rollout_note_baseline(struct rollout_edit *edit, rollout_type_message *type,
                                                struct rollout_baseline baseline);

/* The time and the calls of the step. evidence NULL: they stay as they are. */
QVT_MUST_CHECK qvt_status rollout_note_step(struct rollout_edit *edit, const struct rollout_evidence *evidence);

/* Raises and clears suspicions as the verdicts say. */
QVT_MUST_CHECK qvt_status rollout_note_suspicions(struct rollout_edit *edit, const struct rollout_evidence *evidence);

/* Makes the finding about the type with this index the rollout's decision. The decision before stays accepted.
 * finding NULL: the rollout stops for another reason. */
QVT_MUST_CHECK qvt_status rollout_note_finding(struct rollout_edit *edit, size_t type,
                                               const struct comparison *finding);

/* PERMISSION_DENIED, reason ACTOR_TYPE_NOT_ALLOWED, unless the caller may start and control a rollout of all these types. */
QVT_MUST_CHECK qvt_status rollout_check_caller(const struct draft *draft, const rollout_message *rollout);

#endif
