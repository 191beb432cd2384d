qvt_script_test(integration_failures_manual COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual_table.py"
    LABELS integration)
qvt_script_test(integration_failures_comparison COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_comparison.py"
    LABELS integration)

foreach(program IN ITEMS picker silo)
    qvt_program(failures_${program} SOURCES libqvt_${program}.c LINK qvt_shared)
    set_target_properties(failures_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
endforeach()

# CI runs four cells at once. `./dev soak failures` runs all cells of libqvt and of the proxy.
# client/dotnet/run.sh runs the row of Orleans.
qvt_script_test(integration_failures_sample COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/prove.py"
    "(Http2.test_hang|Grpc.test_hang|Http2.test_missing_method|Libqvt.test_error)$" LABELS integration slow)
qvt_test_cost(integration_failures_sample 40)
