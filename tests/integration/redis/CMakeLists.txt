set(QVT_FOLDER_LABELS redis)

qvt_script_test(integration_redis_commands
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_commands.py"
    NEEDS qvtd qvtctl
    LABELS integration quick)

foreach(suite IN ITEMS builds claims clusters replicated_decisions counts cut_off decisions drains durability emptied failover homes judge labels membership probe proxies recovery redirections refusals replicas rollouts shared_votes silent_proxies trackers votes writable tls standstill managed)
    qvt_script_test(integration_redis_${suite}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        LABELS integration)
endforeach()

# Real faults, one after the other: what breaks Redis breaks it for whoever measures time beside it.
foreach(suite IN ITEMS balance faults clock topologies)
    qvt_script_test(integration_redis_${suite}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        LABELS integration slow)
endforeach()
qvt_label_tests(soak integration_redis_clock)

qvt_test_cost(integration_redis_faults 200)
qvt_test_cost(integration_redis_topologies 90)
qvt_test_cost(integration_redis_membership 50)
qvt_test_cost(integration_redis_refusals 60)
qvt_test_cost(integration_redis_shared_votes 50)
qvt_test_cost(integration_redis_homes 60)
qvt_test_cost(integration_redis_votes 50)
qvt_test_cost(integration_redis_clock 50 PROCESSORS 3)
qvt_test_cost(integration_redis_recovery 50)
qvt_test_cost(integration_redis_rollouts 50)
qvt_test_cost(integration_redis_counts 40)
qvt_test_cost(integration_redis_decisions 40)
qvt_test_cost(integration_redis_trackers 40)
