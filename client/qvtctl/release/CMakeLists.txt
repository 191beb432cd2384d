# `qvtctl release`, with one file for each way to start and stop a build.
target_sources(qvtctl_commands PRIVATE
    checks.c
    compose.c
    failure.c
    kubernetes.c
    losers.c
    release.c
    shell.c
    tool.c)
