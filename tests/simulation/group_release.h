/* The releases of a story of --groups. A group is the silos that a caller chooses by labels or by its zone. This module
 * gives the pods of one team their labels and zones, and lets the team release one build after another. */
#ifndef QVT_TESTS_SIMULATION_GROUP_RELEASE_H
#define QVT_TESTS_SIMULATION_GROUP_RELEASE_H

#include "tests/simulation/team.h"

#define GROUP_PLACES 12u

/* Callers prefer this zone. The other pods are in another one. */
#define GROUP_NEAR_ZONE "east"

/* What the pods with one value of pod.place have in common. */
struct place {
    unsigned labels;
    bool is_near;       /* The pods are in GROUP_NEAR_ZONE. */
    int64_t labeled_us; /* The pod of the team's newest build has no labels before this time. */
};

struct group_release {
    struct team *team;
    struct place places[GROUP_PLACES];
    bool has_failing_tenant;        /* All calls with LABEL_TENANT fail on the silos of the first build. */
    bool advances;                  /* The team advances a good build whose last step takes too long. */
    bool was_advanced[TEAM_BUILDS]; /* The team has asked for that. */
    int64_t last_step_us;           /* Since when the rollout is in its last step, or else the time of the last turn. */
    int64_t sized_us;               /* When the service last had its deployment's size. */
    int64_t calm_us;                /* When the faults ended, or else the time of the last turn. */
    int64_t stalled_us;     /* Since when the deployment may have needed the team, or else the time of the last turn. */
    unsigned ended_by_hand; /* How often the team had to delete the old pods. */
    int64_t deploys_us;     /* When the team deploys its next build, if the last release stays done. */
    int64_t labels_us;      /* When the operator labels the next silo. */
};

/* Chooses the kind of deployment and the places. Call it after team_init. */
void group_release_init(struct group_release *release, struct team *team);

/* Labels the pods, and deploys or advances if that is due. Call it several times a second. */
void group_release_turn(struct group_release *release);

/* Returns whether a pod of the deployed build is still to get its labels. */
bool group_release_awaits_labels(const struct group_release *release);

/* Returns whether the tenant's calls fail on the silos of this build. */
bool group_release_fails_tenant(const struct group_release *release, unsigned build);

/* Returns whether the team has deployed all its builds, and the last release is over. */
bool group_release_is_done(const struct group_release *release);

#endif
