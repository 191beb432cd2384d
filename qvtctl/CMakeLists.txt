# Everything but main, so that tests can link it. The folders add their sources.
qvt_library(qvtctl_parts
    # qvt_client needs qvt_rpc, but leaves that to its users. So it comes first.
    LINK qvt_client qvt_base qvt_rules qvt_rpc qvt_rpc_codec qvt_messages qvt_tables qvt_json_messages qvt_standard_services
         qvt_credentials qvt_guard_rules dep::gnutls dep::uv dep::hiredis dep::yaml)

# A folder includes only folders that stand before it here.
add_subdirectory(cli)
add_subdirectory(system)
add_subdirectory(rollout)
add_subdirectory(local)
add_subdirectory(wrapper)
add_subdirectory(agent)
add_subdirectory(proxy)
add_subdirectory(release)
add_subdirectory(commands)
