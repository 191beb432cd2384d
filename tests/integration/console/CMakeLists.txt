qvt_script_test(console_sources COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/check.sh" LABELS integration computing)

# This build of Chromium has no windows and toolbars, so a test takes half the CPU time.
set(run "${CMAKE_COMMAND}" -E env CHROMIUM=/usr/bin/chromium-headless-shell node)

foreach(name IN ITEMS views rollout services types actions harms access selection guidance namesakes next_steps phone audit)
    qvt_script_test(integration_console_${name} COMMAND ${run} "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.js" LABELS integration)
    qvt_test_cost(integration_console_${name} 30 BUSY)
endforeach()

qvt_script_test(integration_served_manual COMMAND ${run} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual.js" LABELS integration)
qvt_test_cost(integration_served_manual 20 BUSY)
