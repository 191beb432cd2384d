foreach(module IN ITEMS image silo_encode silo_view)
    qvt_test(server_record_${module}_test SOURCES ${module}_test.c LINK mirror_scene test_support)
endforeach()

target_link_options(server_record_image_test PRIVATE -Wl,--wrap=protobuf_c_message_unpack)
