set(QVT_FOLDER_LABELS arm64)

foreach(module IN ITEMS details frame gzip mapping metadata timeout)
    qvt_test(rpc_wire_${module}_test SOURCES ${module}_test.c LINK test_support qvt_rpc)
endforeach()

foreach(module IN ITEMS details frame metadata)
    target_link_libraries(rpc_wire_${module}_test PRIVATE test_alloc)
endforeach()
qvt_repeat_without_memory(rpc_wire_details_test)
qvt_repeat_without_memory(rpc_wire_metadata_test)
