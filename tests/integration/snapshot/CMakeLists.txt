foreach(suite IN ITEMS snapshot clusters lost_store other_store)
    qvt_script_test(integration_${suite}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${suite}.py"
        LABELS integration)
endforeach()

qvt_test_cost(integration_lost_store 40)
