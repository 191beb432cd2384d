qvt_require(uv)
add_executable(network_host host.c)
set_target_properties(network_host PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
qvt_apply_warnings(network_host OFF)
target_link_libraries(network_host PRIVATE qvt_shared dep::uv)

# These tests mostly wait, so their classes run side by side.
#   network_tests(<name> <class>...): each of these classes of test_<name>.py is one test, and the rest of the file is another
function(network_tests name)
    set(run ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py")
    qvt_script_test(integration_network_${name} COMMAND ${run} --except ${ARGN} LABELS integration slow)
    foreach(class IN LISTS ARGN)
        qvt_script_test(integration_network_${name}_${class} COMMAND ${run} ${class} LABELS integration slow)
    endforeach()
endfunction()

network_tests(addresses BadChoices PeerPort)
network_tests(failover OneName TcpBalancer BalancerOfTheManual OnlyTracker)
network_tests(lookups Redis)

qvt_test_cost(integration_network_addresses_BadChoices 50)
qvt_test_cost(integration_network_addresses_PeerPort 50)
