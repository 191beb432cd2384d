foreach(path IN ITEMS
        conflict history labels many memory rejections version_set walk
        rollouts/type_state)
    cmake_path(GET path FILENAME module)
    qvt_test(server_mirror_${module}_test SOURCES ${path}_test.c LINK mirror_scene test_support)
endforeach()

foreach(module IN ITEMS decisions writes)
    qvt_test(server_mirror_${module}_test SOURCES recovery/${module}_test.c recovery/loss_scene.c
        LINK mirror_scene test_alloc test_support)
endforeach()

target_link_libraries(server_mirror_many_test PRIVATE test_alloc)
target_link_libraries(server_mirror_memory_test PRIVATE test_alloc)
qvt_repeat_without_memory(server_mirror_memory_test)
