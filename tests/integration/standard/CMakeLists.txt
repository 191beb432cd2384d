qvt_program(standard_peer
    SOURCES standard_peer.c
    LINK qvt_rpc_standard qvt_descriptors qvt_rpc qvt_base dep::uv)
foreach(suite IN ITEMS health reflection qvtd)
    qvt_script_test(integration_standard_${suite}
        COMMAND ${QVT_PYTHON} tests/integration/standard/test_${suite}.py
        LABELS integration)
endforeach()
