# Requests, questions and rules for whatever keeps a registry; the scene keeps one alone.
qvt_library(registry_rules SOURCES questions.c requests.c seed_rules.c LINK qvt_propose test_support dep::cunit)
qvt_library(registry_scene SOURCES rollout_scene.c scene.c LINK registry_rules)

set(modules
    build
    conflict
    decisions
    drain
    history
    homes
    image
    many
    memory
    readiness
    register
    rollout
    seed
    silo_encode
    silo_view
    table
    type_state
    upgrade_records
    validate
    walk
    write)
foreach(module IN LISTS modules)
    qvt_test(server_registry_${module}_test SOURCES ${module}_test.c LINK registry_scene test_support)
endforeach()

target_link_options(server_registry_image_test PRIVATE -Wl,--wrap=protobuf_c_message_unpack)
target_link_libraries(server_registry_memory_test PRIVATE test_alloc)
target_link_libraries(server_registry_decisions_test PRIVATE test_alloc)
target_link_libraries(server_registry_many_test PRIVATE test_alloc)
qvt_repeat_without_memory(server_registry_memory_test)
