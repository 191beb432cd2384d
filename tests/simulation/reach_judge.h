/* The rules about builds that callers cannot reach (tests/simulation/README.md). The judge goes by the store's records,
 * and by what the story knows: which builds are unreachable, and which have answered. */
#ifndef QVT_TESTS_SIMULATION_REACH_JUDGE_H
#define QVT_TESTS_SIMULATION_REACH_JUDGE_H

#include "tests/simulation/retrying_caller.h"

/* Without faults, trackers must stop an unreachable build in this time. A caller may avoid its silos for 80 s before
 * the complaint, and again before the repeat. The rest is for the next calls and for the reports. */
#define REACH_JUDGE_STOP_US INT64_C(220000000)

/* What the judge remembers of one service. */
struct reach_case {
    bool has_answered[TEAM_BUILDS];
    bool was_unreachable[TEAM_BUILDS];
    int64_t can_complain_from_us[RETRYING_CALLERS]; /* from then on, trackers must have heard the sender's complaints */
    int64_t excused_us;                             /* when the trackers last had no build that they must stop */
};

struct reach_judge {
    struct world *world;
    struct reach_case cases[TEAMS];
    /* What the run came to. */
    uint64_t unreachable;
    uint64_t stopped;
    uint64_t excused; /* unreachable builds that completed by an exception */
};

/* A pod of the build has answered a call. */
void reach_judge_answered(struct reach_judge *judge, const struct team *team, unsigned build);

/* The primary is about to stop the build's rollout as UNREACHABLE. */
void reach_judge_stop(struct reach_judge *judge, const struct team *team, unsigned build);

/* The primary is about to complete this rollout. */
void reach_judge_completion(struct reach_judge *judge, const struct team *team, const rollout_message *rollout);

/* Call it several times a second. */
void reach_judge_turn(struct reach_judge *judge, const struct team *team);

#endif
