/* Rollouts and builds as people read them. */
#ifndef QVT_CLIENT_QVTCTL_ROLLOUT_SHOW_H
#define QVT_CLIENT_QVTCTL_ROLLOUT_SHOW_H

#include "client/qvtctl/cli/output/table.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

typedef Quark__Version__V1__Rollout rollout_message;
typedef Quark__Version__V1__RolloutType rollout_type_message;
typedef Quark__Version__V1__GetRolloutResponse rollout_answer;
typedef Quark__Version__V1__ControlRolloutResponse control_answer;
typedef Quark__Version__V1__Service service_message;
typedef Quark__Version__V1__Build build_message;
typedef Quark__Version__V1__BuildNeed need_message;

#define STATE(name) QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_##name
#define STANDING(name) QUARK__VERSION__V1__STANDING__STANDING_##name

/* NULL: no build is current. */
static inline const build_message *service_current(const service_message *service)
{
    bool has_one = !service->settling && service->n_builds > 0 && service->builds[0]->standing == STANDING(PROVEN);
    return has_one ? service->builds[0] : NULL;
}

static inline bool service_has_target(const service_message *service, const build_message *build)
{
    return service->rollout != 0 && service->target == build->key;
}

/* NULL: callers do not need the build. */
static inline const need_message *build_find_need(const build_message *build, need_message *const *needs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (needs[i]->key == build->key) {
            return needs[i];
        }
    }
    return NULL;
}

/* The build's id, or else its version. "" for NULL. */
const char *build_name(const build_message *build);

void build_add_standing(struct table *table, Quark__Version__V1__Standing standing);

static inline bool rollout_has_service(const rollout_message *rollout)
{
    return rollout->service[0] != '\0';
}

/* The service and its two builds, or else an actor type and its two versions. */
struct rollout_names {
    const char *owner, *from, *target;
};

/* `type` is one of the rollout's types. It may be NULL for a service. */
struct rollout_names rollout_names(const rollout_message *rollout, const rollout_type_message *type);

static inline bool rollout_is_open(const rollout_message *rollout)
{
    return rollout->state == STATE(RUNNING) || rollout->state == STATE(PAUSED) || rollout->state == STATE(FROZEN);
}

/* Whether the rollout has ended without making its target current. */
static inline bool rollout_has_failed(const rollout_message *rollout)
{
    return rollout->state == STATE(ROLLED_BACK) || rollout->state == STATE(REPLACED);
}

static inline const char *rollout_target(const rollout_message *rollout, const rollout_type_message *type)
{
    return type->target_version[0] != '\0' ? type->target_version : rollout->target_version;
}

/* Prints a row for each actor type of each rollout, or one row for its service. On a terminal, a rollout with many
 * types gets one row. kept: for each rollout, as rollout_kept_share. */
enum exit_code rollout_show_list(rollout_message *const *rollouts, const unsigned *kept, size_t count);

/* The largest share that the target of a rollback really has, because the other builds lack silos. */
unsigned rollout_kept_share(Quark__Version__V1__BuildLoad *const *loads, size_t count);

/* Prints the rollout that a write has answered with. A whole build gets one row, which names `actor_type`. */
enum exit_code rollout_show_written(rollout_message *rollout, const char *actor_type);

/* Prints the rollout, what it waits for, and its timeline if the answer has one. A rollout with many types gets one
 * row, which names `actor_type`. Only the types that need attention then get lines of their own. */
enum exit_code rollout_show_status(const rollout_answer *answer, const char *actor_type);

/* Adds a cell with the types and their targets: "Order 2.0.0, Cart 2.1.0 and 7 more". A service has its name and build
 * there. */
void rollout_add_targets(struct table *table, const rollout_message *rollout);

/* As rollout_show_written. The share of a rejected target is the one that it really keeps. */
enum exit_code rollout_show_controlled(const control_answer *answer, const char *actor_type);

/* Prints what each build would carry. */
enum exit_code rollout_show_preview(const control_answer *answer);

#endif
