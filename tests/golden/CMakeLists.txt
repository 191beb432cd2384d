# What protoc-gen-qvt makes of the fixtures: compared with expected/, and compiled as C and as C++.
find_program(QVT_PROTOC protoc REQUIRED)
find_program(QVT_PROTOC_C protoc-gen-c REQUIRED)
find_program(QVT_PROTOC_NANOPB protoc-gen-nanopb REQUIRED)
mark_as_advanced(QVT_PROTOC QVT_PROTOC_C QVT_PROTOC_NANOPB)

set(fixture "${CMAKE_CURRENT_BINARY_DIR}/fixture")
set(messages)
foreach(name IN ITEMS every legacy odd record)
    list(APPEND messages "${fixture}/protobuf-c/golden/v1/${name}.pb-c.c")
endforeach()
set(nanopb_messages "${fixture}/nanopb/golden/v1/every.pb.c" "${fixture}/nanopb/golden/v1/legacy.pb.c")
add_custom_command(OUTPUT ${messages} ${nanopb_messages}
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/generate.sh" "${fixture}"
    DEPENDS
        generate.sh
        "${CMAKE_SOURCE_DIR}/tools/generator/protoc-gen-c-optional"
        proto/golden/v1/every.options
        proto/golden/v1/every.proto
        proto/golden/v1/legacy.proto
        proto/golden/v1/odd.proto
        proto/golden/v1/record.proto
    COMMENT "Generating the messages of the golden fixtures"
    VERBATIM)
# protobuf-c initialises a oneof that starts with bytes without its inner braces.
set_source_files_properties(${messages} PROPERTIES COMPILE_OPTIONS -Wno-missing-braces)
add_custom_target(golden_fixture DEPENDS ${messages} ${nanopb_messages})

qvt_library(golden_messages GENERATED
    SOURCES
        ${messages}
        expected/golden/v1/every.bindings.c
        expected/golden/v1/every.json.c
        expected/golden/v1/every.methods.c
        expected/golden/v1/every.routes.c
        expected/golden/v1/every.server.c
        expected/golden/v1/legacy.json.c
        expected/golden/v1/odd.json.c
        expected/golden/v1/record.encode.c
    INCLUDE "${fixture}/protobuf-c" "${CMAKE_CURRENT_SOURCE_DIR}/expected"
    LINK qvt_json qvt_json_messages)

qvt_library(golden_client GENERATED
    SOURCES ${nanopb_messages} expected/golden/v1/every.client.c
    INCLUDE "${fixture}/nanopb" "${CMAKE_CURRENT_SOURCE_DIR}/expected"
    LINK qvt_messages_nanopb dep::nanopb)
add_dependencies(golden_client golden_fixture)

qvt_test(golden_stubs_test
    SOURCES stubs_test.c
    LINK test_support golden_client golden_messages qvt_rpc_codec qvt_rpc)

qvt_test(golden_encode_test
    SOURCES encode_test.c
    LINK test_support test_alloc golden_messages qvt_silo_encoder)

qvt_test(golden_read_test SOURCES read_test.c LINK test_support golden_messages)

# Every emitted header, as C++.
if(CMAKE_CXX_COMPILER)
    add_library(golden_headers OBJECT headers.cc)
    qvt_include_roots(golden_headers PRIVATE "${fixture}/protobuf-c" "${fixture}/nanopb"
        "${CMAKE_CURRENT_SOURCE_DIR}/expected")
    qvt_apply_warnings(golden_headers ON)
    target_link_libraries(golden_headers PRIVATE qvt_json_messages qvt_messages_nanopb)
    add_dependencies(golden_headers golden_fixture)
    add_dependencies(quick_tests golden_headers)
endif()

set(plugin "$<TARGET_FILE:protoc-gen-qvt>")
qvt_script_test(golden_output COMMAND tests/golden/compare.sh ${plugin} NEEDS protoc-gen-qvt)
foreach(name IN ITEMS descriptors fingerprints errors)
    qvt_script_test(generator_${name} COMMAND tests/golden/${name}.py ${plugin} NEEDS protoc-gen-qvt)
endforeach()
qvt_script_test(generator_names COMMAND tests/golden/names.py ${plugin} NEEDS protoc-gen-qvt SERIAL)

# HAProxy's configuration, as qvtctl writes it.
qvt_script_test(golden_haproxy COMMAND ${QVT_PYTHON} tests/golden/haproxy/compare.py "$<TARGET_FILE:qvtctl>" NEEDS qvtctl)

# The checked-in files are what `./dev generate` writes.
qvt_script_test(generated_by_qvt COMMAND tests/golden/generated.sh own ${plugin} NEEDS protoc-gen-qvt LABELS generated)
qvt_script_test(generated_by_others COMMAND tests/golden/generated.sh all ${plugin} LABELS generated long computing MAY_SKIP)
qvt_script_test(generated_chart_files COMMAND tools/chart_files.sh --check LABELS generated)
qvt_script_test(generated_libqvt_reference COMMAND ${QVT_PYTHON} tools/reference.py --check LABELS generated)
qvt_script_test(libqvt_reference_layout COMMAND ${QVT_PYTHON} tests/golden/libqvt_reference.py LABELS generated)
qvt_script_test(generated_qvtctl_reference COMMAND ${QVT_PYTHON} tools/qvtctl_reference.py --check "$<TARGET_FILE:qvtctl>"
    NEEDS qvtctl LABELS generated)
