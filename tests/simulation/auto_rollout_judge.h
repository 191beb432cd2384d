/* Checks the rules for rollouts that start automatically and replace each other, in a story of --releases. README.md
 * lists them under "Changing the image is the whole release". */
#ifndef QVT_TESTS_SIMULATION_AUTO_ROLLOUT_JUDGE_H
#define QVT_TESTS_SIMULATION_AUTO_ROLLOUT_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/deployment.h"

struct auto_rollout_judge {
    struct world *world;
    /* For each version, the highest share that its rollout's steps have allowed, in basis points (1/10,000). */
    uint32_t allowed[MINORS];

    /* The version's rollout was frozen when it was last open. Replacing or undoing it then rejects the version. */
    bool was_frozen[MINORS];

    bool has_new_process[MINORS]; /* A process of the version has registered since its rollout last changed. */

    /* When the proven version last had too few silos for all actors. It is reset to 0 when trackers have had the
     * time to correct the shares. */
    int64_t short_us;

    bool was_short;    /* The proven version has had too few silos while a newer version was the target. */
    uint64_t started;  /* How many rollouts trackers have started by themselves. */
    uint64_t replaced; /* How many rollouts were replaced by a later one. */
    uint64_t found;    /* How many answers sent an actor to the target of an open rollout. */
};

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void auto_rollout_judge_check_change(struct auto_rollout_judge *judge, const struct change *change);

/* Checks that at most one rollout is open. Call it whenever the store's data has changed. */
void auto_rollout_judge_check_store(struct auto_rollout_judge *judge);

/* Notes whether the proven version has enough silos for all actors. Call it several times a second. */
void auto_rollout_judge_turn(struct auto_rollout_judge *judge);

/* Checks that a successful find sends the actor to a version that may have it. */
void auto_rollout_judge_check_find(struct auto_rollout_judge *judge, const struct call_args *args,
                                   const struct reply *reply);

#endif
