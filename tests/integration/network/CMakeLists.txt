qvt_require(uv)
add_executable(network_host host.c)
set_target_properties(network_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
qvt_apply_warnings(network_host OFF)
target_link_libraries(network_host PRIVATE qvt_shared dep::uv)

# These tests mostly wait, so each class is a test of its own, and they run side by side.
foreach(class IN ITEMS HostNames OneName TcpBalancer BalancerOfTheManual OnlyTracker)
    qvt_script_test(integration_network_failover_${class}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_failover.py" ${class}
        LABELS integration slow)
endforeach()
foreach(class IN ITEMS Clients Redis)
    qvt_script_test(integration_network_lookups_${class}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_lookups.py" ${class}
        LABELS integration slow)
endforeach()
