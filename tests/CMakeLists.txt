add_subdirectory(bench)
if(NOT QVT_TESTS)
    # The conformance server alone, to be run against other implementations.
    add_subdirectory(conformance)
    return()
endif()

set(suites
    support
    invariants
    unit/base
    unit/rules
    unit/rpc/wire
    unit/rpc/http2
    unit/rpc/net
    unit/rpc/call
    unit/rpc/codec
    unit/rpc/standard
    unit/generator
    unit/server/record
    unit/server/mirror
    unit/server/propose
    unit/server/identity
    unit/server/store
    unit/server/replica
    unit/server/api
    unit/server/control
    unit/server/gateway
    unit/server/app
    unit/client/lib
    unit/qvtctl
    unit/qvtctl/agent
    golden
    unit/json
    conformance
    simulation
    model
    integration
    stored
    optimised
    fuzz
)
foreach(suite IN LISTS suites)
    add_subdirectory(${suite})
endforeach()
