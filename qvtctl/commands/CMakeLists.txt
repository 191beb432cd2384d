# The commands, their help, and main.
target_sources(qvtctl_parts PRIVATE
    actor_type.c
    agent.c
    all.c
    apply.c
    audit.c
    audit_action.c
    capabilities.c
    cluster.c
    completion.c
    drain.c
    find.c
    health.c
    heartbeat.c
    help.c
    home_loads.c
    homes.c
    policy.c
    policy_change.c
    policy_diff.c
    policy_edit.c
    policy_effect.c
    policy_file.c
    policy_flags.c
    policy_sources.c
    policy_write.c
    release.c
    rollout.c
    rollout_follow.c
    route.c
    route_local.c
    selection.c
    service.c
    silo_register.c
    silo_run.c
    silo_show.c
    silo_unregister.c
    silo_update.c
    snapshot.c
    snapshot_file.c
    stop_check.c
    store.c
    token.c
    undo.c
    watch.c)

qvt_program(qvtctl SOURCES main.c LINK qvtctl_parts INSTALL)
target_compile_definitions(qvtctl PRIVATE "QVT_VERSION=\"${PROJECT_VERSION}\"")
