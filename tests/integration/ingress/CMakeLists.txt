foreach(test IN ITEMS answers nginx)
    qvt_script_test(integration_ingress_${test}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${test}.py"
        LABELS integration slow)
endforeach()
