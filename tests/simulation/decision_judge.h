/* The rules about decisions that a store loses in a release (tests/simulation/README.md). The judge notes each decision when the store
 * takes it, and which trackers have seen it when the store loses it. */
#ifndef QVT_TESTS_SIMULATION_DECISION_JUDGE_H
#define QVT_TESTS_SIMULATION_DECISION_JUDGE_H

#include "server/record/change.h"

struct world;

#define DECISION_JUDGE_DECISIONS 64u
#define DECISION_JUDGE_TRACKERS 3u

enum decision_kind {
    DECISION_START,
    DECISION_STOP,
    DECISION_ROLLBACK,
    DECISION_CORDON,
    DECISION_DRAIN,
    DECISION_REJECTION
};

/* A decision that nobody has ended. A stop is a pause or a freeze. */
struct decision {
    enum decision_kind kind;
    char subject[16]; /* the id of the silo, the target of the rollout, or a build's letter and its service */
    bool is_stored;
    bool was_lost;                               /* an earlier decision of its kind may stand in for it since */
    struct position position;                    /* since when the store has it */
    int64_t lost_us;                             /* when the store last lost it */
    uint64_t processes[DECISION_JUDGE_TRACKERS]; /* the process of each tracker that knew it at a loss; 0: none */
};

struct decision_judge {
    struct world *world;
    struct decision decisions[DECISION_JUDGE_DECISIONS];
    size_t count;
    int64_t hindered_us[DECISION_JUDGE_TRACKERS]; /* when the tracker was last stopped or cut from the store */
    uint64_t put_back;
};

/* The primary is about to make this change. */
void decision_judge_append(struct decision_judge *judge, const struct change *change);

/* The same in a story of services. There the judge follows the rejections of builds. */
void decision_judge_append_services(struct decision_judge *judge, const struct change *change);

/* The primary is about to fail over, or to be emptied. */
void decision_judge_before_data_loss(struct decision_judge *judge);

/* The primary has made a change, or its data is another one. */
void decision_judge_changed(struct decision_judge *judge);

/* Whether a tracker has had the time to change the shares because of what happened then, although messages get lost. */
bool decision_judge_shares_are_due(const struct decision_judge *judge, int64_t since_us);

/* Call it several times a second. */
void decision_judge_turn(struct decision_judge *judge);

#endif
