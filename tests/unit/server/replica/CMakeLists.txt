qvt_library(replica_world SOURCES held_store.c world.c LINK mirror_scene checked_replica test_support dep::cunit)

foreach(module IN ITEMS append_delay commit deletion expiry_delay live_silo liveness memory restore)
    qvt_test(server_replica_${module}_test SOURCES ${module}_test.c LINK replica_world test_support)
endforeach()

target_link_libraries(server_replica_restore_test PRIVATE qvt_control)
target_link_libraries(server_replica_memory_test PRIVATE test_alloc)
qvt_repeat_without_memory(server_replica_memory_test)

# On the durable store, whose scene takes the place of the memory world.
qvt_test(server_replica_basic_rules_test SOURCES basic_rules_test.c LINK mirror_rules test_store_scene checked_replica test_support)
