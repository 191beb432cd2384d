qvt_require(gnutls xxhash)

qvt_library(qvt_identity
    SOURCES
        authorizer.c
        limiter.c
        permission.c
    LINK qvt_credentials qvt_propose qvt_tables qvt_standard_services qvt_rpc qvt_messages qvt_base dep::gnutls dep::xxhash)
