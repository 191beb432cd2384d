foreach(module IN ITEMS demand stop_check versions)
    qvt_test(server_control_${module}_test SOURCES ${module}_test.c asking.c LINK registry_scene qvt_control test_support)
endforeach()

qvt_test(server_control_attendance_test SOURCES attendance_test.c LINK qvt_control test_support)
qvt_test(server_control_traffic_test SOURCES traffic_test.c LINK replica_world qvt_control test_support)

# It runs protoc.
qvt_test(server_control_exchange_test SOURCES exchange_test.c LINK replica_world qvt_control test_support)
