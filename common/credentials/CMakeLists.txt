qvt_require(gnutls)

qvt_library(qvt_credentials
    SOURCES
        caller.c
        credentials.c
        pattern.c
        token.c
    LINK qvt_rules qvt_base dep::gnutls)
