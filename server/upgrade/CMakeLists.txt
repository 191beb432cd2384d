qvt_library(qvt_upgrade
    SOURCES
        acks.c
        actor_type.c
        baseline.c
        calls.c
        demand.c
        demand_room.c
        drain.c
        exchange.c
        questions.c
        rollout.c
        stop_check.c
        type_silos.c
        upgrade.c
        versions.c
    LINK qvt_replica qvt_store qvt_propose qvt_rules qvt_messages qvt_base)
