foreach(subject IN ITEMS counting grpc http setup)
    qvt_script_test(integration_packages_python_${subject}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_python_${subject}.py"
        LABELS integration slow)
    qvt_test_cost(integration_packages_python_${subject} 20)
endforeach()
