/* Checks that each group of silos is released as safely as a whole service, in a story of --groups.
 * A group is the silos that a caller chooses by labels or by its zone.
 * service_judge and need_judge check these stories too. */
#ifndef QVT_TESTS_SIMULATION_GROUP_JUDGE_H
#define QVT_TESTS_SIMULATION_GROUP_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/group_caller.h"
#include "tests/simulation/store_model.h"

struct group_judge {
    struct world *world;
    int64_t turn_us; /* When the last turn was. */

    /* For each build and caller: how long the build's last step has been able to test that caller's calls. */
    int64_t tested_us[TEAM_BUILDS][GROUPS];

    int64_t step_began_us; /* When the store got the step that the rollout is in. */
    int64_t unfair_us;     /* When trackers last had an excuse for letting a bad build pass beside a failing tenant. */

    /* Statistics for the summary that main.c prints. */
    uint64_t routes;      /* How many routes the judge has checked while two builds had silos. */
    uint64_t completed;   /* How many completed rollouts it has checked. */
    uint64_t kept_labels; /* How many registrations have kept an operator's label. */
};

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void group_judge_check_change(struct group_judge *judge, const struct change *change);

/* Checks the routes that a tracker has given the caller. */
void group_judge_check_routes(struct group_judge *judge, const struct group_caller *caller,
                              const struct group_routes *routes);

/* Checks that a successful find of one of the group callers agrees with its routes. */
void group_judge_check_find(struct group_judge *judge, const struct version_caller *finder,
                            const struct call_args *args, const struct reply *reply);

/* Notes what the open rollout can test and compare. Call it several times a second. */
void group_judge_turn(struct group_judge *judge);

#endif
