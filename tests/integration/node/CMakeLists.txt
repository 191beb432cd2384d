qvt_script_test(integration_node
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_node.py"
    LABELS integration)
