qvt_script_test(integration_observability
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_observability.py"
    LABELS integration)

qvt_script_test(integration_observability_rollouts
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_rollouts.py"
    LABELS integration)

qvt_script_test(integration_observability_recipes
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_recipes.py"
    LABELS integration)

qvt_script_test(integration_observability_announce
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_announce.py"
    LABELS integration)

qvt_script_test(integration_observability_targets
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_targets.py"
    LABELS integration)
