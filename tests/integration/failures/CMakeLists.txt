qvt_script_test(integration_failures_manual COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual_table.py"
    LABELS integration)

# The argument of prove.py chooses cells by their names, such as row_proxy.Grpc.test_hang.
set(prove ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/prove.py")

qvt_script_test(integration_failures_proxy COMMAND ${prove} "(Http2.test_hang|Grpc.test_hang|Http2.test_missing_method)$"
    LABELS integration slow)
# This takes all rows that have no run of their own. client/dotnet/run.sh runs the row of Orleans.
qvt_script_test(integration_failures_proxy_all COMMAND ${prove} "^(?!row_(libqvt|orleans))"
    LABELS integration soak proxy TIMEOUT 2400)

foreach(program IN ITEMS picker silo)
    qvt_program(failures_${program} SOURCES libqvt_${program}.c LINK qvt_shared)
    set_target_properties(failures_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
endforeach()
qvt_script_test(integration_failures_libqvt COMMAND ${prove} row_libqvt LABELS integration soak TIMEOUT 2400)

# prove.py runs four cells at once.
qvt_test_cost(integration_failures_proxy 40 PROCESSORS 2)
qvt_test_cost(integration_failures_proxy_all 600 PROCESSORS 3)
qvt_test_cost(integration_failures_libqvt 300 PROCESSORS 3)
