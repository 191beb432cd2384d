/* A team releases the builds of one service. It deploys good and bad builds, often before the last release is over, and goes back to
 * earlier ones. It pauses and rolls back by hand. When its build is rejected, it deploys a fix or the current build. */
#ifndef QVT_TESTS_SIMULATION_TEAM_H
#define QVT_TESTS_SIMULATION_TEAM_H

#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"
#include "tests/simulation/deployment.h"

/* Builds are numbered from 0, which runs at the beginning. The number is the `minor` of the pods. */
#define TEAM_BUILDS 26u

/* The step from which on a good build fails. */
#define TEAM_NEVER UINT32_MAX

/* In a story with callers, the silos of `front` call `orders`. */
enum { TEAM_ORDERS, TEAM_FRONT };

struct team {
    struct world *world;
    const char *service;
    struct deployment deployment;
    unsigned builds;                    /* how many it has made */
    uint32_t flawed_steps[TEAM_BUILDS]; /* from this step of its rollout on, the build fails half of its calls */
    bool shows_flaw[TEAM_BUILDS];
    uint32_t unreachable_steps[TEAM_BUILDS]; /* from this step on, no call arrives at the build */
    bool is_unreachable[TEAM_BUILDS];
    bool asked_to_reject[TEAM_BUILDS];
    bool asked_to_skip[TEAM_BUILDS];
    uint32_t step_ms;
    bool rolls_back; /* after a finding; else the rollout freezes */
    bool keeps_current;
    bool has_started_by_hand;
    struct call *call;      /* NULL: none is under way */
    int64_t next_action_us; /* it does nothing before */
    int64_t deploys_us;     /* its next release; INT64_MAX: the standby does not have the service yet */
    int64_t waits_us;       /* since when its build has been without a rollout that it needs */
    int64_t stuck_since_us; /* since when the rollout may need an operator; now, if it does not */
    int64_t applied_us;     /* when it last changed the image */
    bool is_applied_again;  /* that change was an undo, or came before the last release was over */
    struct event turn;
};

/* All teams use the same names for their builds. In a story with callers, each offers its own actor type. Otherwise all
 * offer RELEASE_TYPE. index: 0 or 1. */
void team_init(struct team *team, struct world *world, unsigned index);

/* The team that has this service. */
const struct team *team_of(const struct world *world, qvt_slice service);

/* Changes the image of its deployment. */
void team_deploy(struct team *team, unsigned build);

/* Deploys a new build that is bad from any step on. In a story with senders, it is unreachable. */
void team_deploy_bad_build(struct team *team);

/* The team does nothing any more, and its pods only keep their leases. */
void team_end(struct team *team);

/* Whether all pods have the team's last build and are ready, and that build is current. */
bool team_is_done(const struct team *team);

/* The service, and its open rollout, as the store has them now. They are borrowed. NULL: it has none. */
const service_message *team_service(const struct team *team);
const rollout_message *team_rollout(const struct team *team);

/* The number of the silo's build, if the silo lives and belongs to the team. Otherwise TEAM_BUILDS. */
unsigned team_build_of(const struct team *team, const struct image *image);

/* The number of the current build. */
unsigned team_current(const service_message *service);

/* What the record says of the build. NULL: nothing, or the service is NULL. */
const build_message *team_find_build(const service_message *service, unsigned build);

/* UNSPECIFIED if team_find_build finds nothing. */
enum proto_standing team_standing(const service_message *service, unsigned build);

#endif
