if(TARGET qvtrpc_shared)
    qvt_script_test(integration_outsider
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_outsider.py"
        LABELS integration computing)
endif()
