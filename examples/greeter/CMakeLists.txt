# A project of its own: a greeter server and client on libqvtrpc.
cmake_minimum_required(VERSION 3.25)
project(greeter C)

find_package(PkgConfig REQUIRED)
pkg_check_modules(QVTRPC REQUIRED IMPORTED_TARGET qvtrpc)
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c)
find_path(NANOPB_INCLUDE pb_decode.h PATH_SUFFIXES nanopb REQUIRED)
find_library(NANOPB_LIBRARY protobuf-nanopb REQUIRED)
find_program(PROTOC_GEN_QVT protoc-gen-qvt REQUIRED)
find_program(PROTOC_GEN_C protoc-gen-c-optional REQUIRED)

# One run of protoc: protobuf-c's messages for the server, nanopb's for the client, the stubs of both.
set(made "${CMAKE_CURRENT_BINARY_DIR}")
add_custom_command(
    OUTPUT greeter.pb-c.c greeter.pb.c greeter.methods.c greeter.server.c greeter.client.c
    COMMAND protoc "-I${CMAKE_CURRENT_SOURCE_DIR}"
        "--plugin=protoc-gen-c=${PROTOC_GEN_C}" "--c_out=${made}"
        "--nanopb_out=${made}" "--nanopb_opt=-I${CMAKE_CURRENT_SOURCE_DIR}"
        "--plugin=protoc-gen-qvt=${PROTOC_GEN_QVT}" "--qvt_out=${made}"
        greeter.proto
    DEPENDS greeter.proto greeter.options
    VERBATIM)

add_custom_target(greeter_generated DEPENDS greeter.server.c)

add_executable(greeter_server server.c greeter.pb-c.c greeter.methods.c greeter.server.c)
target_include_directories(greeter_server PRIVATE "${made}")
target_link_libraries(greeter_server PRIVATE PkgConfig::QVTRPC PkgConfig::PROTOBUF_C)

add_executable(greeter_client client.c greeter.pb.c greeter.methods.c greeter.client.c)
target_include_directories(greeter_client PRIVATE "${made}" "${NANOPB_INCLUDE}")
target_link_libraries(greeter_client PRIVATE PkgConfig::QVTRPC "${NANOPB_LIBRARY}")

# Both need what one command makes.
add_dependencies(greeter_server greeter_generated)
add_dependencies(greeter_client greeter_generated)
