/* Private to server/api: the handler of each method. */
#ifndef QVT_SERVER_API_HANDLERS_H
#define QVT_SERVER_API_HANDLERS_H

#include "server/api/api_impl.h"

/* Asks the authorizer whether the caller may do what the request asks for, and signs the request with the caller's name.
 * Without an authorizer, everybody may do everything. */
qvt_status admit_request(void *self, qvt_rpc_unary *unary, const qvt_rpc_method *method, ProtobufCMessage *request,
                         qvt_error *error);

#define SERVICE_HANDLER(name, message)                                                                                 \
    void name(void *self, qvt_rpc_unary *unary, const Quark__Version__V1__##message##Request *request)

SERVICE_HANDLER(handle_register_silo, RegisterSilo);
SERVICE_HANDLER(handle_get_silo, GetSilo);
SERVICE_HANDLER(handle_list_silos, ListSilos);
SERVICE_HANDLER(handle_update_silo, UpdateSilo);
SERVICE_HANDLER(handle_unregister_silo, UnregisterSilo);
SERVICE_HANDLER(handle_heartbeat, Heartbeat);
SERVICE_HANDLER(handle_register_silo_versions, RegisterSiloVersions);
SERVICE_HANDLER(handle_get_silo_capabilities, GetSiloCapabilities);
SERVICE_HANDLER(handle_list_silo_capabilities, ListSiloCapabilities);
SERVICE_HANDLER(handle_get_actor_type_version, GetActorTypeVersion);
SERVICE_HANDLER(handle_find_compatible_silos, FindCompatibleSilos);
SERVICE_HANDLER(handle_get_routes, GetRoutes);
SERVICE_HANDLER(handle_report_proxy, ReportProxy);
SERVICE_HANDLER(handle_get_proxies, GetProxies);
SERVICE_HANDLER(handle_set_policy, SetPolicy);
SERVICE_HANDLER(handle_get_policy, GetPolicy);
SERVICE_HANDLER(handle_list_policies, ListPolicies);
SERVICE_HANDLER(handle_delete_policy, DeletePolicy);
SERVICE_HANDLER(handle_apply_policies, ApplyPolicies);
SERVICE_HANDLER(handle_get_cluster_status, GetClusterStatus);
SERVICE_HANDLER(handle_resume_expiry, ResumeExpiry);
SERVICE_HANDLER(handle_list_clusters, ListClusters);
SERVICE_HANDLER(handle_create_cluster, CreateCluster);
SERVICE_HANDLER(handle_delete_cluster, DeleteCluster);
SERVICE_HANDLER(handle_get_snapshot, GetSnapshot);
SERVICE_HANDLER(handle_restore_snapshot, RestoreSnapshot);
SERVICE_HANDLER(handle_list_audit_entries, ListAuditEntries);
SERVICE_HANDLER(handle_get_actor_type_state, GetActorTypeState);
SERVICE_HANDLER(handle_set_state_floor, SetStateFloor);
SERVICE_HANDLER(handle_list_versions, ListVersions);
SERVICE_HANDLER(handle_check_stop, CheckStop);
SERVICE_HANDLER(handle_start_rollout, StartRollout);
SERVICE_HANDLER(handle_get_rollout, GetRollout);
SERVICE_HANDLER(handle_get_traffic, GetTraffic);
SERVICE_HANDLER(handle_list_rollouts, ListRollouts);
SERVICE_HANDLER(handle_list_services, ListServices);
SERVICE_HANDLER(handle_control_rollout, ControlRollout);
SERVICE_HANDLER(handle_check_silo_ready, CheckSiloReady);
SERVICE_HANDLER(handle_drain_silo, DrainSilo);
SERVICE_HANDLER(handle_get_drain, GetDrain);
SERVICE_HANDLER(handle_list_drains, ListDrains);
SERVICE_HANDLER(handle_cancel_drain, CancelDrain);
SERVICE_HANDLER(handle_end_moves, EndMoves);
SERVICE_HANDLER(handle_get_homes, GetHomes);
SERVICE_HANDLER(handle_move_actor, MoveActor);

/* FindCompatibleSilos over gRPC: answers an encoded request. data is the service. */
void find_on_request(qvt_rpc_server_call *call, qvt_slice wire, void *data);

/* Streams; their self is the service. */
extern const quark_version_v1_version_tracker_heartbeat_stream_handler heartbeat_stream_handler;
extern const quark_version_v1_version_tracker_watch_handler watch_stream_handler;

#endif
