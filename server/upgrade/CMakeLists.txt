qvt_library(qvt_upgrade
    SOURCES
        acks.c
        calls.c
        demand.c
        demand_exchange.c
        drains.c
        exchange.c
        open_drains.c
        questions.c
        rollout_view.c
        rollouts.c
        stop_check.c
        stop_shares.c
        type_silos.c
        upgrade.c
        versions.c
    LINK qvt_replica qvt_store qvt_registry qvt_rules qvt_messages qvt_base)
