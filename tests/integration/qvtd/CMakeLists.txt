set(suites
    audit bad_input certificates change_log configuration conflicts contents drains durability expiry finds gone_callers grpc
    health_check homes host http identity last_answer limits lists operations origins positions program records reload
    rollouts routes secrets seed_curl seed_grpcio service_manager service_records side_effects small_upgrades standstill stop_check stopping tls traffic trouble tls_keys typed_input
    watch watch_resume whole_answers writes)
foreach(suite IN LISTS suites)
    qvt_script_test(integration_qvtd_${suite}
        COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        LABELS integration)
endforeach()

qvt_script_test(integration_qvtd_growth
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/test_growth.py"
    LABELS integration)

# 100 drains, each of which takes the cache time.
qvt_script_test(integration_qvtd_drains_under_load
    COMMAND /usr/bin/python3 "${CMAKE_CURRENT_SOURCE_DIR}/test_drains_under_load.py"
    LABELS integration slow)
