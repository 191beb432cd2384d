foreach(program IN ITEMS caller silo)
    qvt_program(versions_${program} SOURCES ${program}.c calls.c options.c LINK qvt_shared)
    set_target_properties(versions_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    target_include_directories(versions_${program} PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
endforeach()

set(play ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/play.py")

# Two files have no class MainOnRedis. CI plays their class Main.
qvt_script_test(integration_versions_main COMMAND ${play} "[.]MainOnRedis|story_(at_random|manual)[.]Main"
    LABELS integration slow TIMEOUT 1200)
qvt_script_test(integration_versions_all COMMAND ${play} "[.](?!Drawn)[A-Z]" LABELS integration soak versions TIMEOUT 2400)
qvt_script_test(integration_versions_drawn COMMAND ${play} "[.]Drawn" LABELS integration soak versions TIMEOUT 5400)

# play.py runs twelve stories at once.
qvt_test_cost(integration_versions_main 80 BUSY)
qvt_test_cost(integration_versions_all 900 PROCESSORS 5)
qvt_test_cost(integration_versions_drawn 1800 PROCESSORS 5)

qvt_script_test(integration_incidents COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_incidents.py"
    LABELS integration soak incidents TIMEOUT 1500)
qvt_test_cost(integration_incidents 330 PROCESSORS 5)

set(play_language ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_languages.py")
qvt_script_test(integration_languages_python COMMAND ${play_language} python LABELS integration slow TIMEOUT 900)
qvt_test_cost(integration_languages_python 50)
qvt_script_test(integration_languages_node COMMAND ${play_language} node LABELS integration long soak TIMEOUT 900)

# These two compile their examples first.
qvt_script_test(integration_languages_go COMMAND ${play_language} go LABELS integration long soak TIMEOUT 900 SERIAL)
qvt_script_test(integration_languages_dotnet COMMAND ${play_language} dotnet
    LABELS integration long soak TIMEOUT 900 SERIAL MAY_SKIP)
