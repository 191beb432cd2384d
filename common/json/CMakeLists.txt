# proto3's JSON mapping and HTTP routes, by generated tables.
qvt_require(protobuf_c xxhash)

qvt_library(qvt_json
    SOURCES
        message.c
        reader.c
        route.c
        time_text.c
        type.c
        value.c
        well_known.c
        writer.c
    LINK qvt_base qvt_messages dep::protobuf_c dep::xxhash m)
