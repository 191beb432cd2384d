set(harness client_harness.c script_server.c)

qvt_test(test_rpc_client_answers
    SOURCES client_answers_test.c ${harness}
    LINK qvt_rpc test_support test_certificates)

foreach(name IN ITEMS client_compress client_streams client_texts channel channel_keepalive)
    qvt_test(test_rpc_${name}
        SOURCES ${name}_test.c ${harness}
        LINK qvt_rpc test_support)
endforeach()

qvt_test(test_rpc_client_grpcio
    SOURCES client_grpcio_test.c stock_server.c ${harness}
    LINK qvt_rpc test_support)

qvt_test(test_rpc_client_memory
    SOURCES client_memory_test.c stock_server.c
    LINK qvt_rpc test_support test_alloc)

qvt_test(test_rpc_client_server
    SOURCES client_server_test.c ${harness}
    LINK qvt_rpc_codec qvt_test_codec_fixture qvt_rpc test_support)

qvt_test(test_rpc_server SOURCES server_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_limits SOURCES limits_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_large_messages SOURCES large_messages_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_turns SOURCES turns_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_flood SOURCES flood_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_graceful_close SOURCES graceful_close_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_linger SOURCES linger_test.c raw_client.c LINK qvt_rpc test_support)
qvt_test(test_rpc_connection_timeouts SOURCES connection_timeouts_test.c raw_client.c LINK qvt_rpc test_support)
# As on a kernel of 1000 ticks a second.
qvt_test(test_rpc_connection_timeouts_coarse SOURCES connection_timeouts_test.c raw_client.c coarse_clock.c LINK qvt_rpc test_support)
qvt_test(test_rpc_server_memory SOURCES server_memory_test.c raw_client.c LINK qvt_rpc test_support test_alloc)
qvt_test(test_rpc_both_memory SOURCES both_memory_test.c LINK qvt_rpc test_support test_alloc)
qvt_test(test_rpc_tls SOURCES tls_test.c raw_client.c LINK qvt_rpc test_support test_certificates)

foreach(side IN ITEMS client server both)
    qvt_repeat_without_memory(test_rpc_${side}_memory)
endforeach()

set(client_tests answers compress streams texts grpcio memory memory_without_memory server)
list(TRANSFORM client_tests PREPEND test_rpc_client_)
qvt_label_tests(threads ${client_tests})
