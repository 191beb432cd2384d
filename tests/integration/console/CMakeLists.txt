qvt_script_test(console_sources COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check.sh" LABELS integration)

foreach(name IN ITEMS views rollout services types actions harms access)
    qvt_script_test(integration_console_${name}
        COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.js"
        LABELS integration)
endforeach()
qvt_script_test(integration_served_manual COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/test_manual.js" LABELS integration)

# These start first, so that fewer browsers run at the same time.
set_tests_properties(integration_console_views integration_console_rollout console_sources PROPERTIES COST 100)
