# One library, layered by folder: base ← wire ← http2 ← net ← call. codec and standard are
# apart, because only servers need protobuf-c.
qvt_require(gnutls nghttp2 uv zlib)
qvt_library(qvt_rpc
    SOURCES
        wire/details.c
        wire/frame.c
        wire/gzip.c
        wire/mapping.c
        wire/metadata.c
        wire/timeout.c
        http2/frames.c
        http2/output.c
        http2/pool.c
        http2/queue.c
        http2/receive.c
        http2/repeat.c
        http2/session.c
        http2/stream.c
        net/address.c
        net/address_counts.c
        net/conn.c
        net/conn_timeout.c
        net/conn_tls.c
        net/listener.c
        net/lookup.c
        net/loop.c
        net/socket.c
        net/timer.c
        net/tls_credentials.c
        net/tls_names.c
        net/tls_session.c
        net/tls_trial.c
        net/tls_verify.c
        call/blocking.c
        call/channel.c
        call/client_call.c
        call/client_response.c
        call/endpoint.c
        call/runtime.c
        call/server.c
        call/server_call.c
        call/server_conn.c
        call/server_request.c
    LINK qvt_base dep::gnutls dep::nghttp2 dep::uv dep::zlib)

# Small, because these run once a connection or less.
set_source_files_properties(wire/details.c net/address.c net/address_counts.c net/conn_timeout.c net/conn_tls.c
    net/lookup.c net/socket.c net/tls_credentials.c net/tls_names.c net/tls_trial.c net/tls_verify.c
    call/channel.c call/endpoint.c call/runtime.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-Os>")

add_subdirectory(codec)
add_subdirectory(standard)

set(parts qvt_rpc_standard qvt_standard_services qvt_rpc_codec qvt_rpc qvt_base)
qvt_shared(qvtrpc PARTS ${parts} LINK dep::gnutls dep::nghttp2 dep::uv dep::zlib dep::protobuf_c HEADERS include)
qvt_archive(qvtrpc PARTS ${parts})
