# A suite is added once its folder has a CMakeLists.txt.
set(suites
    support
    unit/base
    unit/rules
    unit/rpc
    unit/rpc/wire
    unit/rpc/http2
    unit/rpc/net
    unit/rpc/call
    unit/rpc/codec
    unit/rpc/standard
    unit/generator
    unit/generated
    unit/server/registry
    unit/server/identity
    unit/server/store
    unit/server/replica
    unit/server/service
    unit/server/upgrade
    unit/server/gateway
    unit/server/app
    unit/client
    unit/cli
    golden
    unit/json
    conformance
    simulation
    model
    integration
    fuzz
    browser
)
foreach(suite IN LISTS suites)
    if(EXISTS "${CMAKE_CURRENT_SOURCE_DIR}/${suite}/CMakeLists.txt")
        add_subdirectory(${suite})
    endif()
endforeach()
