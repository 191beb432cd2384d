# `qvtctl release compose`. Begin reading at platform.c.
target_sources(qvtctl_parts PRIVATE
    agent.c
    build.c
    containers.c
    contents.c
    dependencies.c
    file.c
    named_volumes.c
    networks.c
    platform.c
    profiles.c
    start.c
    volumes.c
    workers.c)
