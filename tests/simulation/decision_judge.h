/* Checks that decisions, such as a pause or a rollback, survive when the store loses data. The judge notes each
 * decision that the store accepts, and which trackers have seen it. One of these trackers must restore it after a
 * loss. */
#ifndef QVT_TESTS_SIMULATION_DECISION_JUDGE_H
#define QVT_TESTS_SIMULATION_DECISION_JUDGE_H

#include "server/store/store.h"

struct world;

#define DECISION_JUDGE_DECISIONS 256u
#define DECISION_JUDGE_TRACKERS 3u
#define DECISION_SUBJECT_MAX 24u

enum decision_kind {
    DECISION_START,
    DECISION_STOP,
    DECISION_ROLLBACK,
    DECISION_CORDON,
    DECISION_DRAIN,
    DECISION_REJECTION,

    /* The kinds of operator_writes.h. */
    DECISION_POLICY,
    DECISION_RESUME,
    DECISION_ADVANCE,
    DECISION_UNCORDON,
    DECISION_CANCEL,
    DECISION_SKIP
};

/* A decision that is still in force. DECISION_STOP stands for a pause or a freeze. */
struct decision {
    enum decision_kind kind;
    /* A record's key, a rollout's target version or identity, or a build's letter followed by its service. */
    char subject[DECISION_SUBJECT_MAX];
    uint64_t value; /* What a decision of operator_writes.h has set. */
    bool is_stored; /* The store's records reflect the decision now. */

    /* The store lost the decision's change. is_stored may still be true because of an earlier, equal decision. */
    bool was_lost;

    struct position position; /* The position since which the store has had the decision. */
    int64_t lost_us;          /* When the store may last have lost the decision. */

    /* For each tracker, the process that knew the decision at a loss, or 0. */
    uint64_t processes[DECISION_JUDGE_TRACKERS];
};

struct decision_judge {
    struct world *world;
    struct decision decisions[DECISION_JUDGE_DECISIONS];
    size_t count;

    /* When each tracker was last down, suspended or cut off from the store. */
    int64_t hindered_us[DECISION_JUDGE_TRACKERS];

    uint64_t put_back; /* How many lost decisions trackers have restored. */
};

/* Notes a decision of the change that is being appended. It replaces the one of the same kind and subject. */
void decision_judge_add(struct decision_judge *judge, enum decision_kind kind, qvt_slice subject, uint64_t value);
void decision_judge_remove(struct decision_judge *judge, enum decision_kind kind, qvt_slice subject);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void decision_judge_check_change(struct decision_judge *judge, const struct change *change);

/* Replaces decision_judge_check_change in a story of services, where the judge tracks only the rejections of builds. */
void decision_judge_note_rejections(struct decision_judge *judge, const struct change *change);

/* Notes which trackers know each decision. Call it before the store fails over or is emptied. */
void decision_judge_before_data_loss(struct decision_judge *judge);

/* Checks that no decision has vanished without a loss of data. Call it whenever the store's data has changed. */
void decision_judge_check_store(struct decision_judge *judge);

/* Checks that a tracker that puts decisions back leaves none out. Call it after the store has handled its append. */
void decision_judge_check_append(struct decision_judge *judge, unsigned tracker, const struct store_append *append);

/* Returns whether some tracker has had enough time to adapt the builds' shares to an event at since_us. A tracker's
 * time starts again after each fault that hinders it. */
bool decision_judge_shares_are_due(const struct decision_judge *judge, int64_t since_us);

/* Checks that trackers restore lost decisions in time. Call it several times a second. */
void decision_judge_turn(struct decision_judge *judge);

#endif
