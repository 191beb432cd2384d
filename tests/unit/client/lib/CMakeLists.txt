set(QVT_FOLDER_LABELS threads)

add_library(client_headers OBJECT headers_c99.c)
set_target_properties(client_headers PROPERTIES C_STANDARD 99)
target_compile_options(client_headers PRIVATE "$<$<COMPILE_LANGUAGE:C>:-pedantic-errors>")
if(CMAKE_CXX_COMPILER)
    target_sources(client_headers PRIVATE headers_cxx.cc)
endif()
target_include_directories(client_headers PRIVATE
    "${CMAKE_SOURCE_DIR}/client/include" "${CMAKE_SOURCE_DIR}/common/base/include")
target_link_libraries(client_headers PRIVATE qvt_warnings)
add_dependencies(quick_tests client_headers)

qvt_library(client_answers SOURCES answers.c watch_answers.c LINK qvt_client)
qvt_test(client_options_test SOURCES options_test.c LINK test_support qvt_client)
# An object library, because the linker would not search an archive for functions that a sanitizer or libc has too.
add_library(client_virtual_time OBJECT virtual_time.c)
qvt_include_roots(client_virtual_time PRIVATE)
qvt_apply_warnings(client_virtual_time OFF)

# It replaces the rpc module, except for the two files with which a client reads its endpoints.
add_library(client_fake_rpc OBJECT fake_rpc.c
    "${PROJECT_SOURCE_DIR}/common/rpc/call/endpoint.c" "${PROJECT_SOURCE_DIR}/common/rpc/net/address.c")
target_link_libraries(client_fake_rpc PRIVATE qvt_client)
qvt_apply_warnings(client_fake_rpc OFF)

qvt_library(client_fake_tracker SOURCES tracker.c LINK test_support client_answers)
foreach(test IN ITEMS client async cache demand drain concurrent_free free lease life overflow pause pool report watch)
    set(name client_${test}_test)
    string(REPLACE client_client client name ${name})
    qvt_test(${name} SOURCES ${test}_test.c LINK client_fake_tracker client_virtual_time client_fake_rpc)
endforeach()
# On real time: the first one waits for other processes, and the second one sets the wall clock.
qvt_test(client_fork_test SOURCES fork_test.c LINK client_fake_tracker client_fake_rpc)
qvt_test(client_refusal_test SOURCES refusal_test.c LINK client_fake_tracker client_fake_rpc)
qvt_test(client_local_test SOURCES local_test.c LINK test_support qvt_client client_virtual_time client_fake_rpc)
qvt_test(client_local_register_test SOURCES local_register_test.c LINK test_support qvt_client client_fake_rpc)
qvt_test(client_plain_token_test SOURCES plain_token_test.c LINK test_support qvt_client client_fake_rpc)
qvt_test(client_routes_test SOURCES routes_test.c LINK test_support qvt_client client_fake_rpc)
qvt_test(client_local_memory_test SOURCES local_memory_test.c LINK test_support qvt_client test_alloc client_fake_rpc)
target_compile_definitions(client_local_test PRIVATE QVT_ASSEMBLY_VERSION="7.1.0")
qvt_test(client_facts_test SOURCES facts_test.c LINK test_support qvt_client m)
qvt_test(client_readers_test SOURCES readers_test.c LINK test_support qvt_client)
qvt_test(client_remembered_test SOURCES remembered_test.c LINK test_support qvt_client)
qvt_test(client_reasons_test SOURCES reasons_test.c LINK test_support qvt_client)
qvt_test(client_init_test SOURCES init_test.c LINK test_support qvt_client qvt_rpc)
qvt_test(client_silence_test SOURCES silence_test.c LINK test_support qvt_client qvt_rpc)
qvt_test(client_same_routes_test SOURCES same_routes_test.c LINK test_support qvt_client)
qvt_test(client_spares_test SOURCES spares_test.c LINK test_support qvt_client)
qvt_test(client_pick_test SOURCES pick_test.c LINK test_support qvt_client qvt_rpc)
target_link_options(client_pick_test PRIVATE
    -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=pthread_mutex_lock -Wl,--wrap=uv_mutex_lock)
qvt_test(client_host_test SOURCES host_test.c host_scene.c LINK test_support qvt_client test_alloc)
qvt_test(client_host_calls_test SOURCES host_calls_test.c host_scene.c LINK test_support qvt_client)
qvt_test(client_host_load_test SOURCES host_load_test.c host_scene.c LINK test_support qvt_client)
qvt_test(client_host_waking_test SOURCES host_waking_test.c host_scene.c LINK test_support qvt_client)
qvt_test(client_lock_file_test SOURCES lock_file_test.c LINK test_support qvt_client)
qvt_test(client_host_threads_test SOURCES host_threads_test.c LINK test_support qvt_client)
qvt_test(client_homes_test SOURCES homes_test.c LINK test_support qvt_client qvt_rpc)
target_compile_definitions(client_homes_test PRIVATE QVT_ASSEMBLY_VERSION="7.1.0")
qvt_test(client_cached_silo_test SOURCES cached_silo_test.c LINK test_support qvt_client)
qvt_test(client_unreachable_test SOURCES unreachable_test.c LINK test_support qvt_client qvt_rpc)
foreach(test IN ITEMS host local_memory)
    qvt_repeat_without_memory(client_${test}_test)
endforeach()
qvt_test(client_same_answer_test SOURCES same_answer_test.c LINK test_support qvt_client mirror_scene)

# 16 threads on 100 000 actors: the same program as the fast test, told so.
qvt_test(client_activity_test SOURCES activity_test.c LINK test_support qvt_client m)
qvt_script_test(client_activity_storm NEEDS client_activity_test LABELS slow computing
    COMMAND "${CMAKE_COMMAND}" -E env QVT_STORM=1 "$<TARGET_FILE:client_activity_test>" many_concurrent_events)
qvt_test(client_activity_end_test SOURCES activity_end_test.c LINK test_support qvt_client)
qvt_test(client_call_counts_test SOURCES call_counts_test.c LINK test_support qvt_client)
qvt_test(client_method_counts_test SOURCES method_counts_test.c LINK test_support qvt_client qvt_messages)
qvt_test(client_actor_calls_test SOURCES actor_calls_test.c LINK test_support qvt_client qvt_messages)
qvt_test(client_mailbox_test SOURCES mailbox_test.c LINK test_support qvt_client)
target_compile_definitions(client_life_test PRIVATE QVT_ASSEMBLY_VERSION="7.1.0" QVT_ASSEMBLY_NAME="test")

# What it takes the place of must be seen by libuv.
qvt_test(client_outage_test SOURCES outage_test.c LINK test_support test_virtual_loops qvt_shared qvt_app)
target_include_directories(client_outage_test PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
set_target_properties(client_outage_test PROPERTIES ENABLE_EXPORTS ON)

add_subdirectory(codec)
