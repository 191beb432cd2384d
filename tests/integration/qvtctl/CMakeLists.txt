qvt_script_test(integration_qvtctl
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_qvtctl.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_unregister
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_unregister.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_upgrades
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_upgrades.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_text
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_text.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_people
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_people.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_homes
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_homes.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_balance
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_balance.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_pipelines
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pipelines.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_release
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_release.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_trial
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_trial.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_guard
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_guard.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_endpoints
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_endpoints.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_pin_guard
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pin_guard.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_earlier_users
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_earlier_users.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_services
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_services.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_going_back
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_going_back.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_problems
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_problems.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_findings
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_findings.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_apply
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_apply.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_settings
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_settings.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_pins
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pins.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_choice
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_choice.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_starting
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_starting.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_testers
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_testers.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_proxy_role
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_proxy_role.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_route
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_route.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_proxy
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_proxy.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_proxy_run
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_proxy_run.py"
    LABELS integration slow)
qvt_script_test(integration_qvtctl_holds
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_holds.py" Quick
    LABELS integration slow)
qvt_script_test(integration_qvtctl_holds_slow
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_holds.py" Slow
    LABELS integration soak)
qvt_script_test(integration_qvtctl_pin_cookie
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pin_cookie.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_pin_drains
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pin_drains.py" Quick
    LABELS integration slow)
qvt_script_test(integration_qvtctl_pin_drains_slow
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_pin_drains.py" Slow
    LABELS integration soak)
qvt_script_test(integration_qvtctl_run
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_run.py"
    LABELS integration)
qvt_script_test(integration_qvtctl_idle_connections
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_idle_connections.py"
    LABELS integration soak)
qvt_script_test(integration_qvtctl_many_streams
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_many_streams.py"
    LABELS integration soak)
qvt_script_test(integration_qvtctl_any_program
    COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/test_any_program.py"
    LABELS integration slow)
