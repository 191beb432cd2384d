foreach(module IN ITEMS address address_counts timer)
    qvt_test(rpc_net_${module}_test SOURCES ${module}_test.c LINK test_support qvt_rpc)
endforeach()
qvt_test(rpc_net_conn_test SOURCES conn_test.c LINK test_support test_certificates qvt_rpc)
qvt_test(rpc_net_tls_session_test
    SOURCES tls_session_test.c
    LINK qvt_rpc test_support test_alloc test_certificates)
qvt_repeat_without_memory(rpc_net_tls_session_test out_of_memory)
