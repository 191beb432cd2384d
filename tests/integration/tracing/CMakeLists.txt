qvt_program(traced SOURCES traced.c LINK qvt_shared)
target_include_directories(traced PRIVATE "${PROJECT_SOURCE_DIR}/client/include")
set_target_properties(traced PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")

qvt_script_test(integration_tracing
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_tracing.py"
    LABELS integration)
