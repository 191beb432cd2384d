qvt_script_test(integration_failures_manual COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_manual_table.py"
    LABELS integration)

# The argument of prove.py chooses cells by their names, such as row_proxy.Grpc.test_hang.
set(prove ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/prove.py")
