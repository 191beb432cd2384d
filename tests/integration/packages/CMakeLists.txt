add_subdirectory(scenes)

foreach(subject IN ITEMS calls count qvtctl setup)
    qvt_script_test(integration_packages_node_${subject}
        COMMAND node "${CMAKE_CURRENT_SOURCE_DIR}/test_node_${subject}.js"
        LABELS integration)
endforeach()

qvt_test_cost(integration_packages_node_calls 20)
qvt_test_cost(integration_packages_node_qvtctl 15)

foreach(subject IN ITEMS counting grpc http setup)
    qvt_script_test(integration_packages_python_${subject}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_python_${subject}.py"
        LABELS integration slow)
    qvt_test_cost(integration_packages_python_${subject} 20)
endforeach()
