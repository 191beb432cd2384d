/* Checks how trackers prove, reject and route to the builds of services, in a story of --services. The judge reads the
 * store's records. Unlike the trackers, it also knows which builds are bad, and which pods were hit by faults. */
#ifndef QVT_TESTS_SIMULATION_SERVICE_JUDGE_H
#define QVT_TESTS_SIMULATION_SERVICE_JUDGE_H

#include "server/record/change.h"
#include "tests/simulation/decision_judge.h"
#include "tests/simulation/store_model.h"
#include "tests/simulation/team.h"

/* The silos of one service that may get calls (the eligible silos), at one position of the store. */
struct roster {
    struct position position;
    uint32_t silos[TEAM_BUILDS];   /* The number of eligible silos of each build. */
    uint32_t running[TEAM_BUILDS]; /* The number of living silos of each build, eligible or not. */
    uint32_t count;
    struct roster_silo {
        char id[16];
        size_t id_len;
        uint64_t incarnation;
        unsigned build;
        unsigned labels; /* A bit mask of labels.h. */
        bool is_near;    /* The silo is in GROUP_NEAR_ZONE. */
    } members[STORE_MODEL_RECORDS];
};

/* The judge's state for one service. */
struct service_case {
    bool was_proven[TEAM_BUILDS];
    bool may_be_rejected[TEAM_BUILDS]; /* A tracker had a reason to stop the build, or an operator rolled it back. */
    bool was_harmed[TEAM_BUILDS];      /* A pod of the build may have ended without unregistering. */
    bool follows_good[TEAM_BUILDS];    /* A good build had most actors when this build's last rollout started. */
    /* The highest share that the steps of the build's last rollout have allowed, in basis points (1/10,000). */
    uint32_t allowed[TEAM_BUILDS];

    /* The last process of each tracker that has seen the service's record. */
    uint64_t processes[DECISION_JUDGE_TRACKERS];

    bool is_from_uninformed_tracker; /* A tracker that did not know the service may have made its record. */
    bool was_forgotten;      /* The store lost the service, and a tracker that did not know it created it again. */
    int64_t shares_valid_us; /* When find_share_violation last found no violation. */

    /* When the store last showed the build as not rejected. Records do not count while the service is settling,
     * which means that trackers rebuild it after a loss of data. */
    int64_t accepted_us[TEAM_BUILDS];

    struct roster roster;
};

struct service_judge {
    struct world *world;
    struct service_case cases[TEAMS];

    /* Statistics for the summary that main.c prints. */
    uint64_t started;
    uint64_t completed;
    uint64_t uncompared; /* Bad builds that completed, because there were no good calls to compare with. */
    uint64_t rejected;
    uint64_t overflows; /* How often the judge saw an unproven build with more than its step's share. */
    uint64_t found;     /* How many answers to finds the judge has checked, counted for each service. */
    uint64_t claimed;   /* How many lost rejections trackers have restored from the claims of silos. */
};

/* Returns the team's eligible silos. The result is valid until the store changes. */
const struct roster *service_judge_eligible_silos(struct service_judge *judge, const struct team *team);

/* Returns the member with this id, or NULL. */
const struct roster_silo *roster_find_silo(const struct roster *roster, qvt_slice id);

/* Notes that the pod may look crashed to the trackers. Call it before a fault hits the pod, and before the pod is
 * deleted during faults. */
void service_judge_note_pod_harmed(struct service_judge *judge, const struct pod *pod);

/* Checks a change against the rules. Call it before the store's primary applies the change. */
void service_judge_check_change(struct service_judge *judge, const struct change *change);

/* Checks the claim in a tracker's reply: if the silo's build is rejected, the claim must say so. */
void service_judge_check_claim(struct service_judge *judge, const struct silo *silo, const struct reply *reply);

/* Checks that a successful find returns the silos of the right build, for both services. */
void service_judge_check_find(struct service_judge *judge, const struct call_args *args, const struct reply *reply);

/* Checks how the service's slots are divided among its builds. Call it several times a second. */
void service_judge_turn(struct service_judge *judge, const struct team *team);

/* Checks that the team's last release has ended. Call it when the release has had enough time after the faults. */
void service_judge_check_end(struct service_judge *judge, const struct team *team);

#endif
