qvt_script_test(console_sources COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check.sh" LABELS integration computing)

foreach(name IN ITEMS views rollout services types actions harms access selection guidance namesakes)
    qvt_script_test(integration_console_${name}
        COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.js"
        LABELS integration)
    qvt_test_cost(integration_console_${name} 60 PROCESSORS 2)
endforeach()

qvt_script_test(integration_served_manual COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/test_manual.js" LABELS integration)
qvt_test_cost(integration_served_manual 60 PROCESSORS 2)
