foreach(suite IN ITEMS qvtd redis network semver libqvt actor_types qvtctl snapshot node examples homes versions
        rpc standard stock outsider observability tracing console web_programs ingress failures packages)
    add_subdirectory(${suite})
endforeach()
