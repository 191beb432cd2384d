set(QVT_FOLDER_LABELS arm64)

foreach(module IN ITEMS frames output pool queue)
    qvt_test(rpc_http2_${module}_test SOURCES ${module}_test.c LINK test_support test_alloc qvt_rpc)
endforeach()

qvt_test(rpc_http2_repeat_test SOURCES repeat_test.c LINK test_support qvt_rpc)

foreach(module IN ITEMS flow late_frames session stop)
    qvt_test(rpc_http2_${module}_test SOURCES ${module}_test.c pair.c LINK test_support test_alloc qvt_rpc)
endforeach()

qvt_repeat_without_memory(rpc_http2_queue_test)
qvt_repeat_without_memory(rpc_http2_session_test)

# This test cannot run in a cross build.
unset(QVT_FOLDER_LABELS)
qvt_script_test(rpc_http2_late_frames_with_newer_nghttp2
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/with_newer_nghttp2.sh" $<TARGET_FILE:rpc_http2_late_frames_test>
    NEEDS rpc_http2_late_frames_test LABELS long MAY_SKIP)
