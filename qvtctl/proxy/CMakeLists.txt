# The daemon behind `qvtctl route haproxy`.
target_sources(qvtctl_parts PRIVATE
    choice.c
    drop_ledger.c
    hangs.c
    host_resolver.c
    known_routes.c
    lasting_hangs.c
    left_endpoints.c
    moved_users.c
    open_tabs.c
    pin_users.c
    pins.c
    plan.c
    planner.c
    reporter.c
    roster.c
    router.c
    starting.c
    state_file.c
    usual_waits.c
    wrapper_poller.c
    haproxy/backend.c
    haproxy/checks.c
    haproxy/child.c
    haproxy/config.c
    haproxy/cookie_attributes.c
    haproxy/driver.c
    haproxy/drop_detector.c
    haproxy/files.c
    haproxy/listener.c
    haproxy/log_relay.c
    haproxy/names.c
    haproxy/placeholders.c
    haproxy/request_log.c
    haproxy/run_folder.c
    haproxy/socket.c
    haproxy/stream_closer.c
    haproxy/template.c
    haproxy/usage.c
    haproxy/voters.c
    haproxy/worker.c)

add_subdirectory(haproxy/templates)
target_link_libraries(qvtctl_parts PUBLIC qvtctl_haproxy_templates)
