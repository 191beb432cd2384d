# The daemon behind `qvtctl agent compose`.
target_sources(qvtctl_parts PRIVATE
    agent.c
    compose_build.c
    container_silo.c
    containers.c
    docker.c
    feed.c
    sweep.c)
