/* Checks that trackers stop the builds that callers cannot reach, and stop no other build for that reason. Unlike the
 * trackers, the judge knows which builds are really unreachable. A "complaint" is a caller's report that a silo of the
 * new build has not answered. */
#ifndef QVT_TESTS_SIMULATION_REACH_JUDGE_H
#define QVT_TESTS_SIMULATION_REACH_JUDGE_H

#include "tests/simulation/retrying_caller.h"

/* Without faults, trackers must stop an unreachable build within this time. The stop needs two complaints, and a caller
 * may avoid the build for 80 s before each. The rest allows for the calls and the reports. */
#define REACH_JUDGE_STOP_US INT64_C(220000000)

/* The judge's state for one service. */
struct reach_case {
    bool has_answered[TEAM_BUILDS];
    bool was_unreachable[TEAM_BUILDS];

    /* From this time on, trackers must have received each caller's complaints. */
    int64_t can_complain_from_us[RETRYING_CALLERS];

    /* When each caller last avoided all silos of the target, and since when it has done so with only short gaps. */
    int64_t avoided_us[RETRYING_CALLERS];
    int64_t reports_since_us[RETRYING_CALLERS];

    int64_t excused_us; /* The last time at which there was no build that trackers had to stop. */
};

struct reach_judge {
    struct world *world;
    struct reach_case cases[TEAMS];

    /* Statistics for the summary that main.c prints. */
    uint64_t unreachable; /* How many builds became unreachable. */
    uint64_t stopped;     /* How many rollouts trackers have stopped as UNREACHABLE. */
    uint64_t excused;     /* How many unreachable builds completed because no caller could complain. */
};

/* Notes that a pod of the build has answered a call. */
void reach_judge_note_answer(struct reach_judge *judge, const struct team *team, unsigned build);

/* Checks that the build really was unreachable. Call it when a tracker stops its rollout as UNREACHABLE. */
void reach_judge_check_rollout_stop(struct reach_judge *judge, const struct team *team, unsigned build);

/* Checks that the rollout's target is reachable, or that an exception applies. Call it when the rollout completes. */
void reach_judge_check_completion(struct reach_judge *judge, const struct team *team, const rollout_message *rollout);

/* Checks that trackers stop an unreachable build in time. Call it several times a second. */
void reach_judge_turn(struct reach_judge *judge, const struct team *team);

#endif
