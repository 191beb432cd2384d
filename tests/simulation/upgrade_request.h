/* Builds and dispatches the requests about rollouts, drains, finds and readiness. call.c handles the other methods. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H
#define QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H

#include "tests/simulation/call.h"
#include "tests/simulation/labels.h"

struct api;

#define UPGRADE_REQUEST_STEPS 4u

/* A request and the storage for its nested messages. Do not move the struct, because it points into itself. */
struct upgrade_request {
    union {
        start_rollout_request start;
        control_rollout_request control;
        control_build_request build;
        drain_silo_request drain;
        cancel_drain_request cancel;
        find_compatible_silos_request find;
        get_routes_request routes;
        check_stop_request check_stop;
        list_versions_request list_versions;
        list_services_request list_services;
        check_silo_ready_request check_ready;
    } request;
    rollout_message rollout;
    rollout_policy_message policy;
    rollout_type_message type;
    rollout_type_message *types[1];
    rollout_step_message step[UPGRADE_REQUEST_STEPS];
    rollout_step_message *steps[UPGRADE_REQUEST_STEPS];
    Google__Protobuf__Duration time;
    char *silo_ids[1];
    char *labels[LABELS];
    char version[16];
};

/* Returns whether this module builds the requests of that method. */
bool upgrade_request_handles(enum call_kind kind);

/* Builds a rollout policy with the steps in `args`. The result points into *upgrade. */
rollout_policy_message *upgrade_request_fill_policy(struct upgrade_request *upgrade, const struct call_args *args);

/* Builds the request. It points into *args, so *args must outlive it. */
void upgrade_request_fill(struct upgrade_request *upgrade, struct call_args *args);

/* Passes the request to the tracker's handler, which answers through `unary`. */
void upgrade_request_dispatch(const struct upgrade_request *upgrade, enum call_kind kind, struct api *api,
                              qvt_rpc_unary *unary);

#endif
