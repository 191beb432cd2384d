qvt_program(rpc_peer SOURCES peer.c peer_methods.c LINK qvt_rpc qvt_base dep::uv)
qvt_script_test(integration_rpc_server COMMAND /usr/bin/python3 tests/integration/rpc/test_server.py)
qvt_script_test(integration_rpc_wire COMMAND /usr/bin/python3 tests/integration/rpc/test_wire.py LABELS integration)
qvt_script_test(integration_rpc_rules COMMAND /usr/bin/python3 tests/integration/rpc/test_rules.py)
# ./dev test --all runs it without sanitizers, where its limits are stricter.
qvt_script_test(integration_rpc_abuse
    COMMAND /usr/bin/python3 tests/integration/rpc/test_abuse.py
    LABELS integration soak
    SERIAL)
