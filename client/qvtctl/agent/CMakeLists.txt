# The daemon behind `qvtctl agent compose`.
target_sources(qvtctl_commands PRIVATE
    compose_build.c)
