# `qvtctl release`. Begin reading at phases.c. Each way to start and stop a build has a file or a folder.
add_subdirectory(compose)
target_sources(qvtctl_parts PRIVATE
    abandon.c
    checks.c
    drains.c
    failure.c
    first_check.c
    follow.c
    kubernetes.c
    lost_pins.c
    needed.c
    outcome.c
    phases.c
    progress.c
    release.c
    result.c
    rollout_request.c
    shell.c
    success.c
    teardown.c
    tool.c)
add_subdirectory(trial)
