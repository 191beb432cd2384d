qvt_library(qvt_replica
    SOURCES
        append_delay.c
        bulk_command.c
        commit.c
        condition.c
        deletion.c
        expiry.c
        expiry_delay.c
        head_check.c
        heartbeat.c
        live_silo.c
        replica.c
        homes/hold.c
        homes/homes.c
        recovery/recovery.c
        recovery/view.c
    LINK qvt_store qvt_propose qvt_base)
