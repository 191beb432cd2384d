# Everything but main, so that tests can link it.
qvt_library(qvtctl_commands
    SOURCES
        ask.c
        async_call.c
        command.c
        document.c
        failover.c
        flags.c
        help.c
        host_port.c
        library.c
        redis_link.c
        request.c
        rpcs.c
        session.c
        steps.c
        commands/actor_type.c
        commands/agent.c
        commands/all.c
        commands/apply.c
        commands/audit.c
        commands/capabilities.c
        commands/cluster.c
        commands/completion.c
        commands/drain.c
        commands/find.c
        commands/health.c
        commands/heartbeat.c
        commands/home_loads.c
        commands/homes.c
        commands/policy.c
        commands/policy_diff.c
        commands/policy_file.c
        commands/policy_sources.c
        commands/rollout.c
        commands/rollout_endpoints.c
        commands/rollout_follow.c
        commands/rollout_show.c
        commands/route.c
        commands/selection.c
        commands/service.c
        commands/silo_register.c
        commands/silo_run.c
        commands/silo_show.c
        commands/silo_unregister.c
        commands/silo_update.c
        commands/snapshot.c
        commands/snapshot_file.c
        commands/stop_check.c
        commands/store.c
        commands/token.c
        commands/watch.c
        output/columns.c
        output/json.c
        output/output.c
        output/report.c
        output/show.c
        output/table.c
    # qvt_client needs qvt_rpc, but leaves that to its users. So it comes first.
    LINK qvt_client qvt_base qvt_rules qvt_rpc qvt_rpc_codec qvt_messages qvt_tables qvt_json_messages qvt_standard_services
         qvt_credentials qvt_guard_rules dep::gnutls dep::uv dep::hiredis dep::yaml)

qvt_program(qvtctl SOURCES main.c LINK qvtctl_commands INSTALL)
target_compile_definitions(qvtctl PRIVATE "QVT_VERSION=\"${PROJECT_VERSION}\"")
