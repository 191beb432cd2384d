/* The requests of operators and callers that have to do with upgrades. */
#ifndef QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H
#define QVT_TESTS_SIMULATION_UPGRADE_REQUEST_H

#include "tests/simulation/call.h"

struct api;

#define UPGRADE_REQUEST_STEPS 4u

/* A request with what it points to. It must not move. */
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

bool upgrade_request_handles(enum call_kind kind);

/* The steps of the ask, for a policy. They are in `upgrade`. */
Quark__Version__V1__RolloutPolicy *upgrade_request_steps(struct upgrade_request *upgrade, const struct call_args *args);

/* The request borrows from the ask. */
void upgrade_request_fill(struct upgrade_request *upgrade, struct call_args *args);
void upgrade_request_dispatch(const struct upgrade_request *upgrade, enum call_kind kind, struct api *api,
                              qvt_rpc_unary *unary);

#endif
