foreach(program IN ITEMS caller silo)
    qvt_program(versions_${program} SOURCES ${program}.c calls.c options.c LINK qvt_shared)
    set_target_properties(versions_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    target_include_directories(versions_${program} PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
endforeach()

set(play ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/play.py")
qvt_script_test(integration_versions_main COMMAND ${play} "[.]Main" LABELS integration slow TIMEOUT 1200)
# It takes minutes, so it starts first.
set_tests_properties(integration_versions_main PROPERTIES COST 200)
qvt_script_test(integration_versions_all COMMAND ${play} "[.](?!Drawn)[A-Z]" LABELS integration soak versions TIMEOUT 2400)
qvt_script_test(integration_versions_drawn COMMAND ${play} "[.]Drawn" LABELS integration soak versions TIMEOUT 5400)
set_tests_properties(integration_versions_drawn PROPERTIES RUN_SERIAL TRUE)

set(play_language ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_languages.py")
foreach(language IN ITEMS python go node)
    qvt_script_test(integration_languages_${language} COMMAND ${play_language} ${language} LABELS integration slow TIMEOUT 900)
endforeach()
qvt_script_test(integration_languages_dotnet COMMAND ${play_language} dotnet LABELS integration slow TIMEOUT 900 MAY_SKIP)
