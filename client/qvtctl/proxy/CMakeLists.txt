# The daemon behind `qvtctl route haproxy`.
target_sources(qvtctl_parts PRIVATE
    choice.c
    hosts.c
    keepers.c
    known.c
    known_file.c
    moved_users.c
    pins.c
    plan.c
    planner.c
    reporter.c
    roster.c
    router.c
    starting.c
    haproxy/backend.c
    haproxy/checks.c
    haproxy/child.c
    haproxy/closing.c
    haproxy/config.c
    haproxy/driver.c
    haproxy/drops.c
    haproxy/files.c
    haproxy/folder.c
    haproxy/names.c
    haproxy/placeholders.c
    haproxy/requests.c
    haproxy/socket.c
    haproxy/template.c
    haproxy/usage.c
    haproxy/voters.c
    haproxy/worker.c)

add_subdirectory(haproxy/templates)
target_link_libraries(qvtctl_parts PUBLIC qvtctl_haproxy_templates)
