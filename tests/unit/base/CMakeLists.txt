set(QVT_FOLDER_LABELS arm64)

foreach(module IN ITEMS amount arena awake base64 blob buf check clock descriptors entropy error hex histogram list log percent portable secret_file secrets status stderr_queue stop_signal table text_source thread trim typos utf8 wire)
    qvt_test(base_${module}_test SOURCES ${module}_test.c LINK test_support qvt_base)
endforeach()
qvt_test(base_portable_fallback_test SOURCES portable_test.c "${PROJECT_SOURCE_DIR}/common/base/portable.c" LINK test_support)

foreach(module IN ITEMS arena base64 blob buf percent wire)
    target_link_libraries(base_${module}_test PRIVATE test_alloc)
endforeach()
