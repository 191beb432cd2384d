# Apart from the rest of rpc because only the server side decodes with protobuf-c.
qvt_require(protobuf_c)
qvt_library(qvt_rpc_codec
    SOURCES
        assemble.c
        message.c
        message_send.c
        precheck.c
    LINK qvt_rpc qvt_base dep::protobuf_c)
