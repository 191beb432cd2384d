qvt_require(xxhash)

qvt_library(qvt_record
    SOURCES
        change.c
        history.c
        image.c
        images.c
        silo_claim.c
        silo_encode.c
        silo_view.c
        stored_policy.c
        table.c
    LINK qvt_rules qvt_base qvt_messages qvt_silo_encoder dep::xxhash)
