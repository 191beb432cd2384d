# Everything but main, so that tests can link it.
qvt_library(qvtctl_commands
    SOURCES
        commands/homes.c
        ask.c
        commands/audit.c
        commands/capabilities.c
        commands/cluster.c
        command.c
        commands/completion.c
        completion_fish.c
        commands/drain.c
        expiry.c
        commands/find.c
        flags.c
        commands/health.c
        commands/heartbeat.c
        help.c
        homes.c
        host_port.c
        output/json.c
        nearest.c
        output/output.c
        request.c
        commands/policy.c
        redis_link.c
        output/report.c
        rollout.c
        commands/rollout.c
        session.c
        output/show.c
        silo_list.c
        silo_ready.c
        silo_register.c
        silo_show.c
        commands/silo.c
        silo_update.c
        snapshot_before.c
        commands/snapshot_file.c
        commands/snapshot.c
        snapshot_save.c
        snapshot_show.c
        status.c
        commands/stop_check.c
        store_inspect.c
        commands/store.c
        store_reset.c
        store_upgrade.c
        style.c
        output/table.c
        table_print.c
        commands/token.c
        value.c
        variables.c
        commands/watch.c
        watch_show.c
        what_if.c
        yaml.c
    LINK qvt_base qvt_rules qvt_rpc qvt_rpc_codec qvt_messages qvt_tables qvt_json_messages qvt_standard_services
         qvt_credentials dep::gnutls dep::uv dep::hiredis)

qvt_program(qvtctl SOURCES main.c LINK qvtctl_commands INSTALL)
target_compile_definitions(qvtctl PRIVATE "QVT_VERSION=\"${PROJECT_VERSION}\"")
