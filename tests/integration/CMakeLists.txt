# A suite is added once its folder has a CMakeLists.txt.
foreach(suite IN ITEMS qvtd redis semver libqvt actor_types qvtctl snapshot node examples homes rpc standard stock outsider observability tracing console)
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt")
        add_subdirectory(${suite})
    endif()
endforeach()
