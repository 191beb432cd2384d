# `qvtctl release`, with one file for each way to start and stop a build.
add_subdirectory(compose)
target_sources(qvtctl_parts PRIVATE
    checks.c
    failure.c
    kubernetes.c
    teardown.c
    needed.c
    outcome.c
    release.c
    shell.c
    success.c
    tool.c)
add_subdirectory(trial)
