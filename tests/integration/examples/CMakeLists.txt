if(TARGET hello_silo)
    qvt_script_test(integration_examples
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_examples.py"
        LABELS integration)
    qvt_script_test(integration_examples_upgrade
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_upgrade.py"
        LABELS integration long soak)
    qvt_script_test(integration_examples_bad_releases
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_bad_releases.py"
        LABELS integration soak)
    qvt_script_test(integration_examples_builds
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_builds.py"
        LABELS integration soak)
    qvt_script_test(integration_examples_outages
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_outages.py"
        LABELS integration soak
        SERIAL)
    qvt_script_test(integration_examples_manual
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual.py"
        LABELS integration slow
        TIMEOUT 1200)
    qvt_script_test(integration_examples_readme
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual.py" -k readme
        NEEDS qvtd qvtctl qvt_shared
        LABELS integration quick)
    qvt_script_test(integration_examples_caller
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_caller.py"
        LABELS integration slow)
    qvt_script_test(integration_examples_event_loop
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_event_loop.py"
        LABELS integration)
    qvt_script_test(integration_examples_unheard_stop
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_unheard_stop.py"
        LABELS integration slow)
    qvt_script_test(integration_examples_install
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_install.py"
        LABELS integration computing)

    qvt_test_cost(integration_examples_manual 140)
    qvt_test_cost(integration_examples_upgrade 50)
    qvt_test_cost(integration_examples_caller 50)
    qvt_test_cost(integration_examples_bad_releases 200 PROCESSORS 2)
    qvt_test_cost(integration_examples_builds 200 PROCESSORS 2)
endif()

qvt_script_test(integration_examples_package_pages
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_package_pages.py"
    LABELS integration slow)
qvt_test_cost(integration_examples_package_pages 90)
