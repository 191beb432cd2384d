include(embed_pages.cmake)

qvt_library(qvt_gateway
    SOURCES
        browser.c
        caller.c
        console.c
        dispatch.c
        event_stream.c
        farewell.c
        gateway.c
        http_loop.c
        intake.c
        line.c
        long_json.c
        message_json.c
        metrics_calls.c
        metrics_clusters.c
        metrics_page.c
        metrics_rollouts.c
        pages.c
        precondition.c
        process_stats.c
        prometheus.c
        readiness.c
        relay_end.c
        request.c
        tls_front.c
        turn.c
        whoami.c
        ${embedded}
    LINK qvt_identity qvt_service qvt_json_messages dep::microhttpd dep::uv)

target_compile_definitions(qvt_gateway PUBLIC "QVT_VERSION=\"${PROJECT_VERSION}\"")
