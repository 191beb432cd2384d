# What all parts of qvtctl share: flags, the connection and output.
target_sources(qvtctl_parts PRIVATE
    ask.c
    async_call.c
    command.c
    document.c
    failover.c
    flags.c
    harm.c
    host_port.c
    library.c
    own_advice.c
    question.c
    redis_link.c
    request.c
    rpcs.c
    session.c
    shell_line.c
    silo_build.c
    steps.c
    switch_words.c
    output/columns.c
    output/json.c
    output/output.c
    output/report.c
    output/show.c
    output/table.c
    output/unanswered.c)
