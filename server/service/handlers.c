/* Which handler serves which method. */
#include "base/check.h"
#include "quark/version/v1/version_tracker.methods.h"
#include "server/service/handlers.h"

const quark_version_v1_version_tracker_handlers *service_handlers(void)
{
    static const quark_version_v1_version_tracker_handlers HANDLERS = {
        .admit = admit_request,
        .register_silo = handle_register_silo,
        .get_silo = handle_get_silo,
        .list_silos = handle_list_silos,
        .update_silo = handle_update_silo,
        .unregister_silo = handle_unregister_silo,
        .heartbeat = handle_heartbeat,
        .register_silo_versions = handle_register_silo_versions,
        .get_silo_capabilities = handle_get_silo_capabilities,
        .list_silo_capabilities = handle_list_silo_capabilities,
        .get_actor_type_version = handle_get_actor_type_version,
        .find_compatible_silos = handle_find_compatible_silos,
        .set_policy = handle_set_policy,
        .get_policy = handle_get_policy,
        .list_policies = handle_list_policies,
        .delete_policy = handle_delete_policy,
        .get_cluster_status = handle_get_cluster_status,
        .resume_expiry = handle_resume_expiry,
        .list_clusters = handle_list_clusters,
        .delete_cluster = handle_delete_cluster,
        .get_snapshot = handle_get_snapshot,
        .restore_snapshot = handle_restore_snapshot,
        .list_audit_entries = handle_list_audit_entries,
        .get_actor_type_state = handle_get_actor_type_state,
        .set_state_floor = handle_set_state_floor,
        .list_versions = handle_list_versions,
        .check_stop = handle_check_stop,
        .start_rollout = handle_start_rollout,
        .get_rollout = handle_get_rollout,
        .list_rollouts = handle_list_rollouts,
        .control_rollout = handle_control_rollout,
        .check_silo_ready = handle_check_silo_ready,
        .drain_silo = handle_drain_silo,
        .get_drain = handle_get_drain,
        .list_drains = handle_list_drains,
        .cancel_drain = handle_cancel_drain,
        .end_moves = handle_end_moves,
        .get_homes = handle_get_homes,
        .move_actor = handle_move_actor,
    };
    return &HANDLERS;
}

qvt_status service_serve(struct service *service, qvt_rpc_server *server)
{
    static const qvt_rpc_handler FIND = {.on_request = find_on_request, .unmeasured = true};
    const qvt_rpc_method *methods = quark_version_v1_version_tracker.methods;
    QVT_TRY(qvt_rpc_server_add_method(server, &methods[QUARK_VERSION_V1_VERSION_TRACKER_FIND_COMPATIBLE_SILOS], &FIND,
                                      service));
    service->grpc_handlers = *service_handlers();
    service->grpc_handlers.find_compatible_silos = NULL;
    service->grpc_handlers.heartbeat_stream = heartbeat_stream_handler;
    service->grpc_handlers.watch = watch_stream_handler;
    service->grpc = (quark_version_v1_version_tracker_service){&service->grpc_handlers, service};
    return quark_version_v1_version_tracker_serve(server, &service->grpc);
}
