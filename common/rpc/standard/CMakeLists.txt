# The services that every gRPC server has: health and reflection.
qvt_library(qvt_rpc_standard
    SOURCES
        files.c
        health.c
        reflection.c
    LINK qvt_standard_services qvt_rpc_codec qvt_rpc qvt_base dep::protobuf_c)
