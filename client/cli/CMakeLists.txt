# Everything but main, so that tests can link it.
qvt_library(qvtctl_commands
    SOURCES
        actor.c
        ask.c
        audit.c
        capabilities.c
        cluster.c
        commands.c
        completion.c
        completion_fish.c
        drain.c
        expiry.c
        find.c
        flags.c
        health.c
        heartbeat.c
        help.c
        homes.c
        host_port.c
        json_output.c
        nearest.c
        output.c
        place.c
        policy.c
        redis_link.c
        report.c
        rollout.c
        rollout_show.c
        session.c
        show.c
        silo_list.c
        silo_ready.c
        silo_register.c
        silo_show.c
        silo_unregister.c
        silo_update.c
        snapshot_before.c
        snapshot_file.c
        snapshot_restore.c
        snapshot_save.c
        snapshot_show.c
        status.c
        stop.c
        store_inspect.c
        store_redis.c
        store_reset.c
        store_upgrade.c
        style.c
        table.c
        table_print.c
        token_new.c
        value.c
        variables.c
        watch.c
        watch_show.c
        what_if.c
        yaml.c
    LINK qvt_base qvt_rules qvt_rpc qvt_rpc_codec qvt_messages qvt_tables qvt_json_messages qvt_standard_services
         qvt_credentials dep::gnutls dep::uv dep::hiredis)

qvt_program(qvtctl SOURCES main.c LINK qvtctl_commands INSTALL)
target_compile_definitions(qvtctl PRIVATE "QVT_VERSION=\"${PROJECT_VERSION}\"")
