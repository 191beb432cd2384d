qvt_library(test_store_scene SOURCES redis_child.c scene.c LINK qvt_store test_support)

# One suite for every store.
foreach(kind IN ITEMS memory sqlite redis)
    qvt_test(store_${kind}_test
        SOURCES conformance_test.c conformance_leases.c conformance_log.c
        LINK test_store_scene test_support test_alloc)
    target_compile_definitions(store_${kind}_test PRIVATE STORE_KIND=SCENE_${kind})
endforeach()
qvt_repeat_without_memory(store_memory_test running_out_of_memory)
qvt_repeat_without_memory(store_sqlite_test running_out_of_memory)

# The file of the sqlite store: who may open it, and what becomes of it when disk or process fail.
foreach(name IN ITEMS identity durability)
    qvt_test(store_sqlite_${name}_test
        SOURCES sqlite_${name}_test.c sqlite_child.c faulty_disk.c
        LINK test_store_scene test_support)
endforeach()

qvt_test(store_leases_test SOURCES leases_test.c LINK qvt_store test_support)

qvt_test(store_redis_errors_test SOURCES redis_errors_test.c LINK qvt_store test_support)

qvt_test(store_redis_time_test SOURCES redis_time_test.c LINK test_store_scene test_support)

qvt_test(store_redis_addresses_test SOURCES redis_addresses_test.c LINK test_store_scene test_support)

qvt_label_tests(redis store_redis_test store_redis_time_test store_redis_addresses_test)
