if(TARGET qvt_shared)
    qvt_script_test(integration_actor_types
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_SANITIZE=${QVT_SANITIZE}"
            ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_actor_types.py"
        LABELS integration computing)
endif()
