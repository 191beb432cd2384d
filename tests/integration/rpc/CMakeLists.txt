qvt_program(rpc_peer SOURCES peer.c peer_methods.c LINK qvt_rpc qvt_base dep::uv)
qvt_script_test(integration_rpc_server COMMAND ${QVT_PYTHON} tests/integration/rpc/test_server.py NEEDS rpc_peer)
qvt_script_test(integration_rpc_wire COMMAND ${QVT_PYTHON} tests/integration/rpc/test_wire.py LABELS integration)
qvt_script_test(integration_rpc_rules COMMAND ${QVT_PYTHON} tests/integration/rpc/test_rules.py NEEDS rpc_peer)
# `./dev soak floods` runs it without sanitizers, where its limits are stricter.
qvt_script_test(integration_rpc_abuse
    COMMAND ${QVT_PYTHON} tests/integration/rpc/test_abuse.py
    LABELS integration soak
    SERIAL)
