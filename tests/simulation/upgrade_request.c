#include "tests/simulation/upgrade_request.h"

#include "server/api/handlers.h"

bool upgrade_request_handles(enum call_kind kind)
{
    return (kind >= CALL_START_ROLLOUT && kind <= CALL_CANCEL_DRAIN) || kind >= CALL_FIND;
}

static void fill_duration(struct upgrade_request *upgrade, const struct call_args *args)
{
    google__protobuf__duration__init(&upgrade->time);
    upgrade->time.seconds = args->step_ms / 1000;
    upgrade->time.nanos = (int32_t)(args->step_ms % 1000) * 1000000;
}

rollout_policy_message *upgrade_request_fill_policy(struct upgrade_request *upgrade, const struct call_args *args)
{
    static const uint32_t SHARES[UPGRADE_REQUEST_STEPS] = {500, 2500, 6000, 10000};
    rollout_policy_message *policy = &upgrade->policy;
    fill_duration(upgrade, args);

    for (size_t i = 0; i < UPGRADE_REQUEST_STEPS; i++) {
        quark__version__v1__rollout_step__init(&upgrade->step[i]);
        upgrade->step[i].basis_points = (args->shares == NULL ? SHARES : args->shares)[i];
        upgrade->step[i].time = &upgrade->time;
        upgrade->steps[i] = &upgrade->step[i];
    }

    quark__version__v1__rollout_policy__init(policy);
    policy->steps = upgrade->steps;
    policy->n_steps = UPGRADE_REQUEST_STEPS;
    policy->keep_current = args->keeps_current;

    if (args->service != NULL) {
        policy->on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_FREEZE;
    }

    if (args->rolls_back) {
        policy->on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK;
    }
    return policy;
}

static void fill_start_rollout(struct upgrade_request *upgrade, struct call_args *args)
{
    const rollout_policy_message *policy = upgrade_request_fill_policy(upgrade, args);
    rollout_message *rollout = &upgrade->rollout;
    quark__version__v1__start_rollout_request__init(&upgrade->request.start);
    quark__version__v1__rollout__init(rollout);
    quark__version__v1__rollout_type__init(&upgrade->type);

    upgrade->type.actor_type = args->key;
    upgrade->types[0] = &upgrade->type;
    rollout->target_version = upgrade->version;
    rollout->actor_types = upgrade->types;
    rollout->n_actor_types = 1;
    rollout->on_bad_version = policy->on_bad_version;
    rollout->steps = policy->steps;
    rollout->n_steps = policy->n_steps;

    upgrade->request.start.rollout = rollout;
    upgrade->request.start.replace = args->service != NULL;
    upgrade->request.start.request_id = args->request_id;
}

static void fill_find(struct upgrade_request *upgrade, struct call_args *args)
{
    find_compatible_silos_request *find = &upgrade->request.find;
    quark__version__v1__find_compatible_silos_request__init(find);
    find->actor_type = args->key;
    find->actor_id = args->actor_id;
    find->caller = args->caller;
    find->silo_id = args->asking_silo;
    find->labels = upgrade->labels;
    find->n_labels = labels_fill_request(upgrade->labels, args->labels);
    find->preferred_zone_id = args->zone;

    if (args->has_version) {
        find->version = upgrade->version;
        find->mode = args->is_strict ? QUARK__VERSION__V1__COMPATIBILITY_MODE__COMPATIBILITY_MODE_STRICT
                                     : QUARK__VERSION__V1__COMPATIBILITY_MODE__COMPATIBILITY_MODE_BACKWARD;
    }
}

/* Asks for the routes of what fill_find asks for. It only looks, so that the finds alone decide what callers need. */
static void fill_routes(struct upgrade_request *upgrade, struct call_args *args)
{
    fill_find(upgrade, args);
    const find_compatible_silos_request find = upgrade->request.find;
    get_routes_request *routes = &upgrade->request.routes;

    quark__version__v1__get_routes_request__init(routes);
    routes->actor_type = find.actor_type;
    routes->version = find.version;
    routes->mode = find.mode;
    routes->labels = find.labels;
    routes->n_labels = find.n_labels;
    routes->preferred_zone_id = find.preferred_zone_id;
    routes->look = true;
}

static void fill_drain(struct upgrade_request *upgrade, struct call_args *args)
{
    drain_silo_request *drain = &upgrade->request.drain;
    quark__version__v1__drain_silo_request__init(drain);
    drain->silo_id = args->key;
    drain->incarnation = args->incarnation;
    drain->careful = args->is_careful;
    drain->force = args->is_forced;
    drain->by_release = args->is_by_release;
    drain->timeout = &upgrade->time;
    drain->request_id = args->request_id;
}

void upgrade_request_fill(struct upgrade_request *upgrade, struct call_args *args)
{
    fill_duration(upgrade, args);
    if (args->service == NULL) {
        format_version(upgrade->version, args->minor);
    } else {
        format_build_id(upgrade->version, args->minor);
    }

    switch (args->kind) {
    case CALL_START_ROLLOUT: fill_start_rollout(upgrade, args); break;
    case CALL_CONTROL_ROLLOUT:
        quark__version__v1__control_rollout_request__init(&upgrade->request.control);
        upgrade->request.control.actor_type = args->key;
        upgrade->request.control.action = (Quark__Version__V1__RolloutAction)args->action;
        upgrade->request.control.gradually = args->is_careful;
        upgrade->request.control.if_match = args->if_match;
        upgrade->request.control.request_id = args->request_id;
        break;
    case CALL_CONTROL_BUILD:
        quark__version__v1__control_build_request__init(&upgrade->request.build);
        upgrade->request.build.service = upgrade->request.build.why = args->key;
        upgrade->request.build.build = upgrade->version;
        upgrade->request.build.action = (Quark__Version__V1__BuildAction)args->action;
        upgrade->request.build.gradually = args->is_careful;
        upgrade->request.build.request_id = args->request_id;
        break;
    case CALL_GET_ROUTES: fill_routes(upgrade, args); break;
    case CALL_DRAIN: fill_drain(upgrade, args); break;
    case CALL_CANCEL_DRAIN:
        quark__version__v1__cancel_drain_request__init(&upgrade->request.cancel);
        upgrade->request.cancel.silo_id = args->key;
        upgrade->request.cancel.request_id = args->request_id;
        break;
    case CALL_CHECK_STOP:
        quark__version__v1__check_stop_request__init(&upgrade->request.check_stop);
        upgrade->silo_ids[0] = args->key;
        upgrade->request.check_stop.silo_ids = upgrade->silo_ids;
        upgrade->request.check_stop.n_silo_ids = 1;
        break;
    case CALL_LIST_VERSIONS: quark__version__v1__list_versions_request__init(&upgrade->request.list_versions); break;
    case CALL_LIST_SERVICES:
        quark__version__v1__list_services_request__init(&upgrade->request.list_services);
        upgrade->request.list_services.name = args->key;
        upgrade->request.list_services.linearizable = args->linearizable;
        break;
    case CALL_CHECK_READY:
        quark__version__v1__check_silo_ready_request__init(&upgrade->request.check_ready);
        upgrade->request.check_ready.silo_id = args->key;
        break;
    default: fill_find(upgrade, args); break;
    }
}

void upgrade_request_dispatch(const struct upgrade_request *upgrade, enum call_kind kind, struct api *api,
                              qvt_rpc_unary *unary)
{
    switch (kind) {
    case CALL_START_ROLLOUT: handle_start_rollout(api, unary, &upgrade->request.start); break;
    case CALL_CONTROL_ROLLOUT: handle_control_rollout(api, unary, &upgrade->request.control); break;
    case CALL_CONTROL_BUILD: handle_control_build(api, unary, &upgrade->request.build); break;
    case CALL_GET_ROUTES: handle_get_routes(api, unary, &upgrade->request.routes); break;
    case CALL_DRAIN: handle_drain_silo(api, unary, &upgrade->request.drain); break;
    case CALL_CANCEL_DRAIN: handle_cancel_drain(api, unary, &upgrade->request.cancel); break;
    case CALL_CHECK_STOP: handle_check_stop(api, unary, &upgrade->request.check_stop); break;
    case CALL_LIST_VERSIONS: handle_list_versions(api, unary, &upgrade->request.list_versions); break;
    case CALL_LIST_SERVICES: handle_list_services(api, unary, &upgrade->request.list_services); break;
    case CALL_CHECK_READY: handle_check_silo_ready(api, unary, &upgrade->request.check_ready); break;
    default: handle_find_compatible_silos(api, unary, &upgrade->request.find); break;
    }
}
