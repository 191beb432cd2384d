# The daemon behind `qvtctl route haproxy`.
target_sources(qvtctl_commands PRIVATE
    choice.c
    hosts.c
    keepers.c
    known.c
    known_file.c
    pins.c
    plan.c
    planner.c
    reporter.c
    roster.c
    router.c
    haproxy/affinity.c
    haproxy/backend.c
    haproxy/checks.c
    haproxy/child.c
    haproxy/config.c
    haproxy/driver.c
    haproxy/drops.c
    haproxy/files.c
    haproxy/names.c
    haproxy/pin_cookie.c
    haproxy/requests.c
    haproxy/socket.c
    haproxy/usage.c
    haproxy/voters.c
    haproxy/worker.c)
