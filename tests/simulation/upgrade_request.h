/* Builds and dispatches the requests about rollouts, drains, finds and readiness. call.c handles the other methods. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H
#define QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H

#include "tests/simulation/call.h"

struct api;

#define UPGRADE_REQUEST_STEPS 4u

/* A request and the storage for its nested messages. Do not move the struct, because it points into itself. */
struct upgrade_request {
    union {
        Quark__Version__V1__StartRolloutRequest start;
        Quark__Version__V1__ControlRolloutRequest control;
        Quark__Version__V1__ControlBuildRequest build;
        Quark__Version__V1__DrainSiloRequest drain;
        Quark__Version__V1__CancelDrainRequest cancel;
        Quark__Version__V1__FindCompatibleSilosRequest find;
        Quark__Version__V1__CheckStopRequest check_stop;
        Quark__Version__V1__ListVersionsRequest list_versions;
        Quark__Version__V1__ListServicesRequest list_services;
        Quark__Version__V1__CheckSiloReadyRequest check_ready;
    } request;
    Quark__Version__V1__Rollout rollout;
    Quark__Version__V1__RolloutPolicy policy;
    Quark__Version__V1__RolloutType type;
    Quark__Version__V1__RolloutType *types[1];
    Quark__Version__V1__RolloutStep step[UPGRADE_REQUEST_STEPS];
    Quark__Version__V1__RolloutStep *steps[UPGRADE_REQUEST_STEPS];
    Google__Protobuf__Duration time;
    char *silo_ids[1];
    char version[16];
};

/* Returns whether this module builds the requests of that method. */
bool upgrade_request_handles(enum call_kind kind);

/* Builds a rollout policy with the steps in `args`. The result points into *upgrade. */
Quark__Version__V1__RolloutPolicy *upgrade_request_fill_policy(struct upgrade_request *upgrade,
                                                               const struct call_args *args);

/* Builds the request. It points into *args, so *args must outlive it. */
void upgrade_request_fill(struct upgrade_request *upgrade, struct call_args *args);

/* Passes the request to the tracker's handler, which answers through `unary`. */
void upgrade_request_dispatch(const struct upgrade_request *upgrade, enum call_kind kind, struct api *api,
                              qvt_rpc_unary *unary);

#endif
