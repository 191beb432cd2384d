set(QVT_FOLDER_LABELS arm64)

foreach(module IN ITEMS frames output pool queue)
    qvt_test(rpc_http2_${module}_test SOURCES ${module}_test.c LINK test_support test_alloc qvt_rpc)
endforeach()

qvt_test(rpc_http2_repeat_test SOURCES repeat_test.c LINK test_support qvt_rpc)

foreach(module IN ITEMS flow session stop)
    qvt_test(rpc_http2_${module}_test SOURCES ${module}_test.c pair.c LINK test_support test_alloc qvt_rpc)
endforeach()

qvt_repeat_without_memory(rpc_http2_queue_test)
qvt_repeat_without_memory(rpc_http2_session_test)
