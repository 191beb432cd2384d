# The server that the interoperability clients of other implementations are run against, and the runs themselves.
set(here "${CMAKE_CURRENT_SOURCE_DIR}")
qvt_library(conformance_messages GENERATED
    SOURCES
        generated/grpc/testing/empty.pb-c.c
        generated/grpc/testing/messages.pb-c.c
        generated/grpc/testing/test.descriptor.c
        generated/grpc/testing/test.methods.c
        generated/grpc/testing/test.server.c
    INCLUDE "${here}/generated"
    LINK qvt_rpc_codec qvt_rpc dep::protobuf_c)
qvt_program(interop_server
    SOURCES
        server/answers.c
        server/main.c
        server/output.c
        server/service.c
    LINK conformance_messages qvt_rpc_standard qvt_rpc_codec qvt_rpc qvt_base dep::uv)

if(NOT QVT_TESTS)
    return()
endif()
qvt_script_test(conformance_generated
    COMMAND tests/conformance/compare.sh "$<TARGET_FILE:protoc-gen-qvt>"
    NEEDS protoc-gen-qvt
    LABELS generated)
qvt_script_test(conformance_node
    COMMAND ${QVT_PYTHON} tests/conformance/run_node.py
    LABELS conformance)
# Shared by every build: it takes long, and only the C++ libraries of the machine matter to it.
qvt_script_test(conformance_cpp
    COMMAND ${QVT_PYTHON} tests/conformance/run_cpp.py "${CMAKE_SOURCE_DIR}/build/conformance"
    LABELS conformance soak
    TIMEOUT 1800
    SERIAL)
