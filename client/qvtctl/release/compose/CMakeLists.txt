# `qvtctl release compose`. Begin reading at command.c.
target_sources(qvtctl_parts PRIVATE
    agent.c
    build.c
    command.c
    containers.c
    contents.c
    dependencies.c
    file.c
    volumes.c
    workers.c)
