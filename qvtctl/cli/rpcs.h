/* The calls of the tracker that qvtctl makes for its own use. Their answers are read, and not shown. */
#ifndef QVT_QVTCTL_CLI_RPCS_H
#define QVT_QVTCTL_CLI_RPCS_H

#include "qvtctl/cli/command.h"

extern const struct rpc rpc_cancel_drain;
extern const struct rpc rpc_control_build;
extern const struct rpc rpc_control_rollout;
extern const struct rpc rpc_drain_silo;
extern const struct rpc rpc_get_drain;
extern const struct rpc rpc_get_policy;
extern const struct rpc rpc_get_proxies;
extern const struct rpc rpc_get_rollout;
extern const struct rpc rpc_get_snapshot;
extern const struct rpc rpc_list_clusters;
extern const struct rpc rpc_list_services;
extern const struct rpc rpc_list_silos;
extern const struct rpc rpc_list_versions;
extern const struct rpc rpc_start_rollout;

#endif
