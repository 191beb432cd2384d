include(embed_pages.cmake)

qvt_library(qvt_gateway
    SOURCES
        browser.c
        caller.c
        console.c
        dispatch.c
        watch.c
        lingering_close.c
        gateway.c
        http_loop.c
        intake.c
        work_queue.c
        long_json.c
        message_json.c
        metrics_calls.c
        metrics/cluster.c
        metrics/metrics.c
        metrics/rollout.c
        pages.c
        precondition.c
        metrics/process_stats.c
        metrics/prometheus.c
        readiness.c
        relay_end.c
        request.c
        tls_front.c
        turn.c
        whoami.c
        ${embedded}
    LINK qvt_identity qvt_service qvt_json_messages dep::microhttpd dep::uv)

target_compile_definitions(qvt_gateway PUBLIC "QVT_VERSION=\"${PROJECT_VERSION}\"")
