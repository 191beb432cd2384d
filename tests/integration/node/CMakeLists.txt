qvt_script_test(integration_node
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_node.py"
    LABELS integration)

# test_caller.py runs six scenes at once. CI plays the longest scenes only with the caller in Python.
set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_caller.py")
qvt_script_test(integration_node_caller COMMAND ${run} "[.](?!NodeUnderFaults[.])[A-Z]" LABELS integration slow)
qvt_script_test(integration_node_caller_faults COMMAND ${run} NodeUnderFaults LABELS integration long soak)

qvt_test_cost(integration_node_caller 110 BUSY)
qvt_test_cost(integration_node_caller_faults 80 BUSY)
