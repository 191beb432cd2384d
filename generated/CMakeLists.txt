# Checked-in output of `./dev generate`; building it needs neither protoc nor python.

qvt_require(protobuf_c nanopb)

set(contract
    google/protobuf/any
    google/protobuf/duration
    google/protobuf/empty
    google/protobuf/field_mask
    google/protobuf/timestamp
    google/protobuf/wrappers
    quark/version/v1/change
    quark/version/v1/homes
    quark/version/v1/policy
    quark/version/v1/upgrade
    quark/version/v1/silo
    quark/version/v1/version_tracker
)

list(TRANSFORM contract PREPEND protobuf-c/ OUTPUT_VARIABLE sources)
list(TRANSFORM sources APPEND .pb-c.c)
qvt_library(qvt_messages GENERATED
    SOURCES ${sources} protobuf-c/google/rpc/error_details.pb-c.c protobuf-c/google/rpc/status.pb-c.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/protobuf-c" "${CMAKE_CURRENT_SOURCE_DIR}/qvt"
    LINK dep::protobuf_c)

list(TRANSFORM contract PREPEND nanopb/ OUTPUT_VARIABLE sources)
list(TRANSFORM sources APPEND .pb.c)
qvt_library(qvt_messages_nanopb GENERATED
    SOURCES ${sources}
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/nanopb" "${CMAKE_CURRENT_SOURCE_DIR}/qvt"
    LINK dep::nanopb)

# The encoder of the silos' records.
qvt_library(qvt_silo_encoder GENERATED
    SOURCES qvt/quark/version/v1/silo.encode.c
    LINK qvt_base qvt_messages)

# The protoc plugin protocol, for protoc-gen-qvt.
qvt_library(qvt_messages_plugin GENERATED
    SOURCES
        protobuf-c/google/api/http.pb-c.c
        protobuf-c/google/protobuf/compiler/plugin.pb-c.c
        protobuf-c/google/protobuf/descriptor.pb-c.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/protobuf-c" "${CMAKE_CURRENT_SOURCE_DIR}/qvt"
    LINK dep::protobuf_c)

# The method tables of every service.
qvt_library(qvt_tables GENERATED
    SOURCES qvt/quark/peer/v1/silo_peer.methods.c qvt/quark/version/v1/version_tracker.methods.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/qvt")

# The handler interfaces, on rpc's server.
qvt_library(qvt_server_stubs GENERATED
    SOURCES qvt/quark/version/v1/version_tracker.server.c
    LINK qvt_messages qvt_tables qvt_rpc_codec qvt_rpc)

# The standard services of common/rpc/standard; both versions of reflection share the messages of v1.
qvt_library(qvt_standard_services GENERATED
    SOURCES
        protobuf-c/grpc/health/v1/health.pb-c.c
        protobuf-c/grpc/reflection/v1/reflection.pb-c.c
        qvt/grpc/health/v1/health.descriptor.c
        qvt/grpc/health/v1/health.methods.c
        qvt/grpc/health/v1/health.server.c
        qvt/grpc/reflection/v1/reflection.descriptor.c
        qvt/grpc/reflection/v1/reflection.methods.c
        qvt/grpc/reflection/v1alpha/reflection.descriptor.c
        qvt/grpc/reflection/v1alpha/reflection.methods.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/protobuf-c" "${CMAKE_CURRENT_SOURCE_DIR}/qvt"
    LINK qvt_rpc_codec qvt_rpc dep::protobuf_c)

# The files as data, for reflection.
qvt_library(qvt_descriptors GENERATED
    SOURCES
        qvt/google/rpc/error_details.descriptor.c
        qvt/quark/version/v1/version_tracker.descriptor.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/qvt")

# JSON, HTTP routes and bindings.
qvt_library(qvt_json_messages GENERATED
    SOURCES
        qvt/google/rpc/error_details.json.c
        qvt/google/rpc/status.json.c
        qvt/quark/version/v1/change.json.c
        qvt/quark/version/v1/homes.json.c
        qvt/quark/version/v1/policy.json.c
        qvt/quark/version/v1/upgrade.json.c
        qvt/quark/version/v1/silo.json.c
        qvt/quark/version/v1/version_tracker.bindings.c
        qvt/quark/version/v1/version_tracker.json.c
        qvt/quark/version/v1/version_tracker.routes.c
    LINK qvt_json qvt_messages qvt_tables)
