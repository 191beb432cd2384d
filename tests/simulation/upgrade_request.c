#include "tests/simulation/upgrade_request.h"

#include "server/api/handlers.h"

bool upgrade_ask_is(enum ask_kind kind)
{
    return (kind >= ASK_START_ROLLOUT && kind <= ASK_CANCEL_DRAIN) || kind >= ASK_FIND;
}

static void fill_time(struct upgrade_ask *upgrade, const struct ask *ask)
{
    google__protobuf__duration__init(&upgrade->time);
    upgrade->time.seconds = ask->step_ms / 1000;
    upgrade->time.nanos = (int32_t)(ask->step_ms % 1000) * 1000000;
}

Quark__Version__V1__RolloutPolicy *upgrade_ask_steps(struct upgrade_ask *upgrade, const struct ask *ask)
{
    static const uint32_t SHARES[UPGRADE_ASK_STEPS] = {500, 2500, 6000, 10000};
    Quark__Version__V1__RolloutPolicy *policy = &upgrade->policy;
    fill_time(upgrade, ask);
    for (size_t i = 0; i < UPGRADE_ASK_STEPS; i++) {
        quark__version__v1__rollout_step__init(&upgrade->step[i]);
        upgrade->step[i].basis_points = (ask->shares == NULL ? SHARES : ask->shares)[i];
        upgrade->step[i].time = &upgrade->time;
        upgrade->steps[i] = &upgrade->step[i];
    }
    quark__version__v1__rollout_policy__init(policy);
    policy->steps = upgrade->steps;
    policy->n_steps = UPGRADE_ASK_STEPS;
    policy->keep_current = ask->keeps_current;
    if (ask->service != NULL) {
        policy->on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_FREEZE;
    }
    if (ask->rolls_back) {
        policy->on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK;
    }
    return policy;
}

static void fill_start(struct upgrade_ask *upgrade, struct ask *ask)
{
    const Quark__Version__V1__RolloutPolicy *policy = upgrade_ask_steps(upgrade, ask);
    Quark__Version__V1__Rollout *rollout = &upgrade->rollout;
    quark__version__v1__start_rollout_request__init(&upgrade->request.start);
    quark__version__v1__rollout__init(rollout);
    quark__version__v1__rollout_type__init(&upgrade->type);
    upgrade->type.actor_type = ask->key;
    upgrade->types[0] = &upgrade->type;
    rollout->target_version = upgrade->version;
    rollout->actor_types = upgrade->types;
    rollout->n_actor_types = 1;
    rollout->on_bad_version = policy->on_bad_version;
    rollout->steps = policy->steps;
    rollout->n_steps = policy->n_steps;
    upgrade->request.start.rollout = rollout;
    upgrade->request.start.replace = ask->service != NULL;
    upgrade->request.start.request_id = ask->request_id;
}

static void fill_find(struct upgrade_ask *upgrade, struct ask *ask)
{
    Quark__Version__V1__FindCompatibleSilosRequest *find = &upgrade->request.find;
    quark__version__v1__find_compatible_silos_request__init(find);
    find->actor_type = ask->key;
    find->actor_id = ask->actor_id;
    find->caller = ask->caller;
    find->silo_id = ask->asking_silo;
    if (ask->has_version) {
        find->version = upgrade->version;
        find->mode = ask->is_strict ? QUARK__VERSION__V1__COMPATIBILITY_MODE__COMPATIBILITY_MODE_STRICT
                                    : QUARK__VERSION__V1__COMPATIBILITY_MODE__COMPATIBILITY_MODE_BACKWARD;
    }
}

static void fill_drain(struct upgrade_ask *upgrade, struct ask *ask)
{
    Quark__Version__V1__DrainSiloRequest *drain = &upgrade->request.drain;
    quark__version__v1__drain_silo_request__init(drain);
    drain->silo_id = ask->key;
    drain->incarnation = ask->incarnation;
    drain->careful = ask->is_careful;
    drain->force = ask->is_forced;
    drain->by_release = ask->is_by_release;
    drain->timeout = &upgrade->time;
    drain->request_id = ask->request_id;
}

void upgrade_ask_fill(struct upgrade_ask *upgrade, struct ask *ask)
{
    fill_time(upgrade, ask);
    (ask->service == NULL ? ask_version : ask_build_id)(upgrade->version, ask->minor);
    switch (ask->kind) {
    case ASK_START_ROLLOUT: fill_start(upgrade, ask); break;
    case ASK_CONTROL_ROLLOUT:
        quark__version__v1__control_rollout_request__init(&upgrade->request.control);
        upgrade->request.control.actor_type = ask->key;
        upgrade->request.control.action = (Quark__Version__V1__RolloutAction)ask->action;
        upgrade->request.control.gradually = ask->is_careful;
        upgrade->request.control.if_match = ask->if_match;
        upgrade->request.control.request_id = ask->request_id;
        break;
    case ASK_CONTROL_BUILD:
        quark__version__v1__control_build_request__init(&upgrade->request.build);
        upgrade->request.build.service = upgrade->request.build.why = ask->key;
        upgrade->request.build.build = upgrade->version;
        upgrade->request.build.action = (Quark__Version__V1__BuildAction)ask->action;
        upgrade->request.build.gradually = ask->is_careful;
        upgrade->request.build.request_id = ask->request_id;
        break;
    case ASK_DRAIN: fill_drain(upgrade, ask); break;
    case ASK_CANCEL_DRAIN:
        quark__version__v1__cancel_drain_request__init(&upgrade->request.cancel);
        upgrade->request.cancel.silo_id = ask->key;
        upgrade->request.cancel.request_id = ask->request_id;
        break;
    case ASK_CHECK_STOP:
        quark__version__v1__check_stop_request__init(&upgrade->request.check_stop);
        upgrade->silo_ids[0] = ask->key;
        upgrade->request.check_stop.silo_ids = upgrade->silo_ids;
        upgrade->request.check_stop.n_silo_ids = 1;
        break;
    case ASK_LIST_VERSIONS: quark__version__v1__list_versions_request__init(&upgrade->request.list_versions); break;
    case ASK_LIST_SERVICES:
        quark__version__v1__list_services_request__init(&upgrade->request.list_services);
        upgrade->request.list_services.name = ask->key;
        upgrade->request.list_services.linearizable = ask->linearizable;
        break;
    case ASK_CHECK_READY:
        quark__version__v1__check_silo_ready_request__init(&upgrade->request.check_ready);
        upgrade->request.check_ready.silo_id = ask->key;
        break;
    default: fill_find(upgrade, ask); break;
    }
}

void upgrade_ask_handle(const struct upgrade_ask *upgrade, enum ask_kind kind, struct api *api, qvt_rpc_unary *unary)
{
    switch (kind) {
    case ASK_START_ROLLOUT: handle_start_rollout(api, unary, &upgrade->request.start); break;
    case ASK_CONTROL_ROLLOUT: handle_control_rollout(api, unary, &upgrade->request.control); break;
    case ASK_CONTROL_BUILD: handle_control_build(api, unary, &upgrade->request.build); break;
    case ASK_DRAIN: handle_drain_silo(api, unary, &upgrade->request.drain); break;
    case ASK_CANCEL_DRAIN: handle_cancel_drain(api, unary, &upgrade->request.cancel); break;
    case ASK_CHECK_STOP: handle_check_stop(api, unary, &upgrade->request.check_stop); break;
    case ASK_LIST_VERSIONS: handle_list_versions(api, unary, &upgrade->request.list_versions); break;
    case ASK_LIST_SERVICES: handle_list_services(api, unary, &upgrade->request.list_services); break;
    case ASK_CHECK_READY: handle_check_silo_ready(api, unary, &upgrade->request.check_ready); break;
    default: handle_find_compatible_silos(api, unary, &upgrade->request.find); break;
    }
}
