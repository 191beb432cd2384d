qvt_test(json_time_text_test SOURCES time_text_test.c LINK test_support qvt_json)

# The rest reads and writes the messages of the golden fixtures.
foreach(module IN ITEMS field reader route writer)
    qvt_test(json_${module}_test
        SOURCES ${module}_test.c harness.c
        LINK test_support golden_messages qvt_json_messages qvt_json qvt_base)
endforeach()
foreach(module IN ITEMS reader route writer)
    target_link_libraries(json_${module}_test PRIVATE test_alloc)
endforeach()
qvt_repeat_without_memory(json_reader_test)
qvt_repeat_without_memory(json_route_test)

qvt_program(json_driver SOURCES driver.c LINK golden_messages qvt_json_messages qvt_json qvt_base)
set_target_properties(json_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
qvt_script_test(json_differential NEEDS json_driver LABELS integration computing
    COMMAND ${QVT_PYTHON} tests/unit/json/differential.py "$<TARGET_FILE:json_driver>")
