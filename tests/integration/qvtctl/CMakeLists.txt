#   qvtctl_tests(<label>... FILES <name>...): each test_<name>.py is one test
function(qvtctl_tests)
    cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "FILES")
    foreach(name IN LISTS arg_FILES)
        qvt_script_test(integration_qvtctl_${name} COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py"
            NEEDS qvtd qvtctl LABELS integration ${arg_UNPARSED_ARGUMENTS})
    endforeach()
endfunction()

qvt_script_test(integration_qvtctl COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_qvtctl.py" LABELS integration)

qvtctl_tests(quick FILES homes)
qvtctl_tests(FILES
    slips unregister upgrades text people balance pipelines release guard pin_guard earlier_users services going_back problems
    findings apply settings pins starting proxy_role proxy_listener route pin_cookie run sites)
qvtctl_tests(FILES policy_update cookie_prefixes)
qvtctl_tests(slow FILES release_output endpoints choice testers proxy proxy_run any_program)
qvtctl_tests(soak FILES idle_connections many_streams advice_obstacles)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_advice.py")
qvt_script_test(integration_qvtctl_advice COMMAND ${run} --except Slow LABELS integration)
qvt_script_test(integration_qvtctl_advice_slow COMMAND ${run} Slow LABELS integration soak TIMEOUT 1200)

foreach(name IN ITEMS holds pin_drains)
    set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py")
    qvt_script_test(integration_qvtctl_${name} COMMAND ${run} --except Slow LABELS integration slow)
    qvt_script_test(integration_qvtctl_${name}_slow COMMAND ${run} Slow LABELS integration soak)
endforeach()

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_grpc.py")
qvt_script_test(integration_qvtctl_grpc COMMAND ${run} --except Manual Slow LABELS integration slow)
qvt_script_test(integration_qvtctl_grpc_manual COMMAND ${run} Manual LABELS integration slow)
qvt_script_test(integration_qvtctl_grpc_slow COMMAND ${run} Slow LABELS integration soak)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_harms.py")
qvt_script_test(integration_qvtctl_harms COMMAND ${run} --except Minute NEEDS qvtd qvtctl LABELS integration)
qvt_script_test(integration_qvtctl_harms_slow COMMAND ${run} Minute NEEDS qvtd qvtctl LABELS integration soak)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_trial.py")
qvt_script_test(integration_qvtctl_trial COMMAND ${run} --except LastingFaults NEEDS qvtd qvtctl LABELS integration slow)
qvt_script_test(integration_qvtctl_trial_slow COMMAND ${run} LastingFaults NEEDS qvtd qvtctl LABELS integration soak)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_needed_builds.py")
set(rules Stranded Untested Reach KeptSilos RemovedTypes LargeCluster)
set(waits SavedStates WrongOrder MissingEvidence)
qvt_script_test(integration_qvtctl_needed_builds COMMAND ${run} --except ${rules} ${waits} LABELS integration)
qvt_script_test(integration_qvtctl_needed_builds_rules COMMAND ${run} ${rules} LABELS integration slow)
qvt_script_test(integration_qvtctl_needed_builds_waits COMMAND ${run} ${waits} LABELS integration slow)

qvt_script_test(integration_qvtctl_saved_callers
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_saved_callers.py"
    LABELS integration)
