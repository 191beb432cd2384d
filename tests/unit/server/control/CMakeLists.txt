foreach(path IN ITEMS
        callers/demand callers/demand_memory callers/needs callers/query_walk drains/stop_check drains/versions)
    cmake_path(GET path FILENAME module)
    qvt_test(server_control_${module}_test SOURCES ${path}_test.c callers/asking.c LINK mirror_scene checked_needs test_support)
endforeach()

qvt_test(server_control_failing_silos_test SOURCES guard/failing_silos_test.c LINK replica_world qvt_control test_support)
qvt_test(server_control_losses_test SOURCES guard/losses_test.c LINK replica_world qvt_control test_support)
qvt_test(server_control_proxy_presence_test SOURCES guard/proxy_presence_test.c LINK qvt_control test_support)
qvt_test(server_control_traffic_test SOURCES guard/traffic_test.c LINK replica_world qvt_control test_support)
qvt_test(server_control_trackers_test SOURCES trackers_test.c LINK replica_world qvt_control test_support)

# It runs protoc.
qvt_test(server_control_exchange_test SOURCES exchange_test.c LINK replica_world qvt_control test_support)
