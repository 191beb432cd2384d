# The daemon behind `qvtctl silo run`.
target_sources(qvtctl_parts PRIVATE
    draining.c
    handover.c
    homed.c
    http_call.c
    identity.c
    lookout.c
    member.c
    periodic_command.c
    pin_wait.c
    port.c
    port_use.c
    port_watch.c
    process.c
    readiness.c
    signals.c
    slots_file.c
    totals.c
    url.c
    wrapper.c)
