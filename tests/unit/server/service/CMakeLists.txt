qvt_library(test_service_fixture SOURCES fixture.c LINK test_support qvt_service)

foreach(module IN ITEMS answer answer_cache list oom rollouts routes service slow_read turns watch)
    qvt_test(server_service_${module}_test SOURCES ${module}_test.c LINK test_service_fixture)
endforeach()
target_link_libraries(server_service_answer_test PRIVATE qvt_json_messages)
target_sources(server_service_slow_read_test PRIVATE ../../rpc/call/raw_client.c)
target_link_libraries(server_service_oom_test PRIVATE test_alloc)
qvt_repeat_without_memory(server_service_oom_test)
