qvt_script_test(stored_data
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_stored.py"
    LABELS integration redis)
qvt_script_test(stored_old_forms
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_old_forms.py"
    LABELS integration redis)
qvt_test_cost(stored_data 60)
