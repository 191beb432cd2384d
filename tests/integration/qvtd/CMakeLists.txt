set(suites
    audit bad_input certificates change_log configuration conflicts contract_mismatch disk_faults drains expiry finds
    gone_callers group_releases grpc health_check homes host http identity labels last_answer limits lists operations origins positions records reload
    rollouts routes secrets service_manager service_records side_effects small_upgrades standstill stop_check stopping tls traffic reported_problems tls_keys typed_input
    silo_warnings surroundings waits watch watch_resume whole_answers writes)
foreach(suite IN LISTS suites)
    qvt_script_test(integration_qvtd_${suite}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        LABELS integration)
endforeach()

foreach(suite IN ITEMS program seed_curl seed_grpcio)
    qvt_script_test(integration_qvtd_${suite}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        NEEDS qvtd
        LABELS integration quick)
endforeach()

# LossOfData must act in the 3.5 s for which a tracker holds steps after a loss. A busy CI run could miss that time.
set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_complaints.py")
qvt_script_test(integration_qvtd_complaints COMMAND ${run} --except LossOfData OverHttp TwoTypes LABELS integration)
qvt_script_test(integration_qvtd_complaints_http COMMAND ${run} OverHttp LABELS integration)
qvt_script_test(integration_qvtd_complaints_types COMMAND ${run} TwoTypes LABELS integration)
qvt_script_test(integration_qvtd_complaints_loss COMMAND ${run} LossOfData LABELS integration soak)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_durability.py")
qvt_script_test(integration_qvtd_durability COMMAND ${run} --except ManyKills LABELS integration)
qvt_script_test(integration_qvtd_durability_many_kills COMMAND ${run} ManyKills LABELS integration soak TIMEOUT 1200)

# `./dev soak floods` runs all classes without sanitizers, where the tracker gets only 1 GB of address space.
set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_slow_readers.py")
qvt_script_test(integration_qvtd_slow_readers COMMAND ${run} --except Floods HugeAnswer LABELS integration slow)
qvt_script_test(integration_qvtd_slow_readers_floods COMMAND ${run} Floods HugeAnswer LABELS integration soak SERIAL
    TIMEOUT 1200)

qvt_script_test(integration_qvtd_growth
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_growth.py"
    LABELS integration)

# 100 drains, each of which takes the cache time.
qvt_script_test(integration_qvtd_drains_under_load
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_drains_under_load.py"
    LABELS integration slow)

qvt_test_cost(integration_qvtd_homes 90)
qvt_test_cost(integration_qvtd_complaints 90)
qvt_test_cost(integration_qvtd_complaints_http 50)
qvt_test_cost(integration_qvtd_complaints_types 90)
qvt_test_cost(integration_qvtd_rollouts 40)
qvt_test_cost(integration_qvtd_disk_faults 60)
qvt_test_cost(integration_qvtd_slow_readers 70 BUSY)
qvt_test_cost(integration_qvtd_drains_under_load 20 BUSY)
