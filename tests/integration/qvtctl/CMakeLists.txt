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
    mistaken_commands unregister upgrades text usability balance pipelines release guard services going_back problems findings apply settings
    run policy_update saved_callers watch_outages)
qvtctl_tests(soak FILES advice_obstacles)
qvtctl_tests(FILES build_names causes safe_defaults terminal_lists write_warnings run_surroundings local_socket)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_advice.py")
qvt_script_test(integration_qvtctl_advice COMMAND ${run} --except FailingCalls Slow LABELS integration)
qvt_script_test(integration_qvtctl_advice_calls COMMAND ${run} FailingCalls LABELS integration slow)
qvt_script_test(integration_qvtctl_advice_slow COMMAND ${run} Slow LABELS integration soak TIMEOUT 1200)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_harms.py")
qvt_script_test(integration_qvtctl_harms COMMAND ${run} --except Minute NEEDS qvtd qvtctl LABELS integration)
qvt_script_test(integration_qvtctl_harms_slow COMMAND ${run} Minute NEEDS qvtd qvtctl LABELS integration soak)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_needed_builds.py")
set(rules Stranded Untested Reach KeptSilos RemovedTypes LargeCluster)
set(waits SavedStates WrongOrder MissingEvidence)
qvt_script_test(integration_qvtctl_needed_builds COMMAND ${run} --except ${rules} ${waits} LABELS integration)
qvt_script_test(integration_qvtctl_needed_builds_rules COMMAND ${run} ${rules} LABELS integration slow)
qvt_script_test(integration_qvtctl_needed_builds_waits COMMAND ${run} ${waits} LABELS integration slow)

qvt_test_cost(integration_qvtctl_advice 180)
qvt_test_cost(integration_qvtctl_release 190)
qvt_test_cost(integration_qvtctl_advice_calls 70)
qvt_test_cost(integration_qvtctl_run 70)
qvt_test_cost(integration_qvtctl_upgrades 40)
qvt_test_cost(integration_qvtctl_needed_builds_waits 60)
qvt_test_cost(integration_qvtctl_homes 30)

# ---- the proxy

set(QVT_FOLDER_LABELS proxy)

#   sampled_tests(<name> CI <class or test>... [SLOW <class>])
#       CI runs only these tests of test_<name>.py, and the soak runs the rest. `./dev test --all` runs all but the slow class.
function(sampled_tests name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "SLOW" "CI")
    set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py")
    qvt_script_test(integration_qvtctl_${name}_sample COMMAND ${run} ${arg_CI} LABELS integration)
    qvt_script_test(integration_qvtctl_${name} COMMAND ${run} --except ${arg_CI} ${arg_SLOW} LABELS integration long soak)
    if(arg_SLOW)
        qvt_script_test(integration_qvtctl_${name}_slow COMMAND ${run} ${arg_SLOW} LABELS integration soak)
    endif()
endfunction()

qvtctl_tests(FILES route choice pins pin_cookie proxy_labels proxy_role proxy_listener proxy_run proxy_surroundings)
qvtctl_tests(long soak FILES any_program cookie_prefixes earlier_users)
qvtctl_tests(soak FILES idle_connections many_streams)

sampled_tests(endpoints CI
    Endpoints.test_each_answer_has_its_kind_and_its_time
    Endpoints.test_a_removed_endpoint_asks_once_and_a_tolerated_one_never)
sampled_tests(holds CI Quick.test_a_drain_cuts_the_request_that_keeps_a_slot SLOW Slow)
sampled_tests(pin_drains CI Quick.test_a_stop_waits_for_a_new_user_but_not_for_a_scraper SLOW Slow)
sampled_tests(pin_guard CI Haproxy)
sampled_tests(proxy CI
    Calls.test_errors_closed_connections_hangs_and_refusals_count_as_failed_calls
    Requests.test_a_refused_request_goes_to_the_next_silo_and_has_the_proxys_headers
    State.test_give_waits_for_a_request_in_flight_and_a_failing_take_loses_nothing)
sampled_tests(release_advice CI Advice)
sampled_tests(release_output CI Output.test_a_good_release_with_a_trial_has_at_most_eight_lines)
sampled_tests(sites CI OpenTabs)
sampled_tests(slot_states CI Rollbacks Visitors LostLeases.test_the_copy_is_kept_if_no_other_silo_has_held_the_slot
    OutdatedCopies.test_after_a_crash_the_slots_file_lists_a_slot_only_when_its_copy_is_empty
    Refusals.test_only_empty_slots_move_until_the_operator_gives_the_states_up)
sampled_tests(starting CI Starting.test_a_pin_holds_while_a_new_proxy_waits_for_a_slow_check)
sampled_tests(testers CI Tracker Proxy.test_only_the_token_leads_to_the_target_until_a_rollback)
sampled_tests(trial CI Pages.test_a_broken_build_is_rolled_back_with_its_first_fault SLOW LastingFaults)

set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_hangs.py")
set(sample Hangs.test_a_finding_says_that_callers_gave_up_and_its_advice_works BetweenRollouts)
qvt_script_test(integration_qvtctl_hangs_sample COMMAND ${run} ${sample} LABELS integration)
qvt_script_test(integration_qvtctl_hangs COMMAND ${run} --except ${sample} Incidents LABELS integration long soak)
qvt_script_test(integration_qvtctl_hangs_incidents COMMAND ${run} Incidents LABELS integration soak incidents TIMEOUT 900)

# The class Manual compiles a server in Go.
set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_grpc.py")
qvt_script_test(integration_qvtctl_grpc COMMAND ${run} --except Manual Slow LABELS integration slow)
qvt_script_test(integration_qvtctl_grpc_manual COMMAND ${run} Manual LABELS integration long soak SERIAL)
qvt_script_test(integration_qvtctl_grpc_slow COMMAND ${run} Slow LABELS integration soak)

qvt_test_cost(integration_qvtctl_trial 110)
qvt_test_cost(integration_qvtctl_proxy 100 PROCESSORS 2)
qvt_test_cost(integration_qvtctl_endpoints 60)
qvt_test_cost(integration_qvtctl_earlier_users 60)
qvt_test_cost(integration_qvtctl_route 50)
qvt_test_cost(integration_qvtctl_any_program 40 PROCESSORS 2)
qvt_test_cost(integration_qvtctl_many_streams 40 PROCESSORS 5)
qvt_test_cost(integration_qvtctl_slot_states_sample 60 BUSY)
qvt_test_cost(integration_qvtctl_trial_sample 40)
