/* A team of developers that releases the builds of one service. It deploys good, bad and earlier builds, often before
 * the last release is over. It also pauses and rolls back rollouts. When its build is rejected, it deploys a fix or the
 * current build. */
#ifndef QVT_TESTS_SIMULATION_TEAM_H
#define QVT_TESTS_SIMULATION_TEAM_H

#include "server/mirror/rollouts/rollout.h"
#include "server/mirror/rollouts/service.h"
#include "tests/simulation/deployment.h"

/* The most builds that a team can make. Build 0 runs at the start. A pod has its build's number in silo.minor. */
#define TEAM_BUILDS 26u

/* Stories of --services and --callers have this many teams. A story of --groups has only the first. */
#define TEAMS 2u

/* In flawed_steps and unreachable_steps, this value marks a build that never gets the flaw. */
#define TEAM_NEVER UINT32_MAX

/* In a story with callers, the silos of `front` call `orders`. */
enum { TEAM_ORDERS, TEAM_FRONT };

struct team {
    struct world *world;
    const char *service;
    struct deployment deployment;
    unsigned builds;                         /* How many builds the team has made. */
    uint32_t flawed_steps[TEAM_BUILDS];      /* From this step of its rollout on, the build fails half of its calls. */
    bool shows_flaw[TEAM_BUILDS];            /* The build has reached that step. */
    uint32_t unreachable_steps[TEAM_BUILDS]; /* From this step on, no call arrives at the build. */
    bool is_unreachable[TEAM_BUILDS];
    bool asked_to_reject[TEAM_BUILDS];
    bool asked_to_skip[TEAM_BUILDS];
    uint32_t step_ms;         /* The duration of each step of a rollout. */
    bool rolls_back;          /* The tracker rolls a bad build back instead of freezing its rollout. */
    bool keeps_current;       /* The team sets keep_current in its rollout policy. */
    bool has_started_by_hand; /* The team had to start a rollout itself. */
    struct call *call;        /* The request in flight, or NULL. */
    int64_t next_action_us;   /* The team does nothing before this time. */
    int64_t deploys_us; /* When the team deploys next. It is INT64_MAX until the store's standby has the service. */
    int64_t waits_us;   /* Since when the deployed build has been waiting for a rollout to start. */

    /* Since when the rollout may have needed an operator. Otherwise it is the time of the last turn. */
    int64_t stuck_since_us;

    int64_t applied_us;    /* When the team last changed the image. */
    bool is_applied_again; /* The last change of the image was an undo, or interrupted a release. */
    struct event turn;
};

/* Initializes team 0 or 1, which then acts by itself until team_end. Both teams use the same build ids. In a story of
 * --callers, each service has its own actor type. Otherwise both offer RELEASE_TYPE. */
void team_init(struct team *team, struct world *world, unsigned index);

/* Returns the team that has this service. */
const struct team *team_of_service(const struct world *world, qvt_slice service);

/* Sets the image of the team's deployment to this build. */
void team_deploy(struct team *team, unsigned build);

/* Deploys a new build without a flaw. */
void team_deploy_good_build(struct team *team);

/* Deploys a new build that turns bad at a random step. With retrying callers, the build becomes unreachable. Otherwise
 * it fails calls. */
void team_deploy_bad_build(struct team *team);

/* Sends a ControlRollout request with this RolloutAction. The team must have no request in flight. */
void team_control_rollout(struct team *team, const rollout_message *rollout, int action);

/* Stops the team, its deployment and the calls. The pods keep sending heartbeats. */
void team_end(struct team *team);

/* Returns whether all pods have the team's last build and are ready, and that build is current. */
bool team_is_done(const struct team *team);

/* Returns whether the store's standby has the service. A fail-over then cannot lose which build was the first. */
bool team_standby_has_service(const struct team *team);

/* These functions return the team's service and its open rollout, or NULL if the store has none. The result is valid
 * until the store changes. */
const service_message *team_find_service(const struct team *team);
const rollout_message *team_find_open_rollout(const struct team *team);

/* Returns the build number of a living silo of this team. Returns TEAM_BUILDS for any other record. */
unsigned team_build_of_silo(const struct team *team, const struct image *image);

/* Returns the number of the current build. */
unsigned team_current_build(const service_message *service);

/* Returns the number of the build that the rollout of a service releases. */
unsigned team_target_build(const rollout_message *rollout);

/* Returns the build's entry in the service's record. Returns NULL if there is none, or if `service` is NULL. */
const build_message *team_find_build(const service_message *service, unsigned build);

/* Returns whether the build is proven, untried or rejected. Returns STANDING_UNSPECIFIED if the service lacks the
 * build. */
enum proto_standing team_build_standing(const service_message *service, unsigned build);

#endif
