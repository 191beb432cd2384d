foreach(program IN ITEMS alike fleet_silo follower guest hanging_silo naming_silo picker probe proxied snapshot upgrade_silo watcher)
    add_executable(libqvt_${program} ${program}.c)
    set_target_properties(libqvt_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    target_include_directories(libqvt_${program} PRIVATE
        "${CMAKE_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}/client/include" "${CMAKE_SOURCE_DIR}/common/base/include")
    qvt_apply_warnings(libqvt_${program} OFF)
    target_link_libraries(libqvt_${program} PRIVATE qvt_shared)
endforeach()
target_compile_definitions(libqvt_guest PRIVATE _GNU_SOURCE)
target_link_libraries(libqvt_guest PRIVATE Threads::Threads ${CMAKE_DL_LIBS})
target_sources(libqvt_alike PRIVATE told.c)
target_sources(libqvt_snapshot PRIVATE told.c)

qvt_script_test(integration_libqvt
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_libqvt.py"
    LABELS integration threads)
qvt_script_test(integration_libqvt_watch
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_watch.py"
    LABELS integration threads)
qvt_script_test(integration_libqvt_proxy
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_proxy.py"
    LABELS integration threads)
qvt_require(cunit)
foreach(program IN ITEMS lives quiet)
    add_executable(libqvt_${program} ${program}.c)
    set_target_properties(libqvt_${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    qvt_include_roots(libqvt_${program} PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
    qvt_apply_warnings(libqvt_${program} OFF)
    target_compile_definitions(libqvt_${program} PRIVATE _GNU_SOURCE)
    target_link_libraries(libqvt_${program} PRIVATE test_support qvt_shared dep::cunit)
endforeach()
qvt_script_test(integration_libqvt_lives
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_lives.py"
    NEEDS qvtd libqvt_lives libqvt_quiet
    LABELS integration quick threads)

qvt_script_test(integration_libqvt_sleep
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_sleep.py"
    LABELS integration slow threads)

foreach(test IN ITEMS hangs mailbox_example methods picks successor tracker_stops upgrades)
    qvt_script_test(integration_libqvt_${test}
        COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_${test}.py"
        LABELS integration threads)
endforeach()

# A small fleet, and the whole one: 20 silos on 3 replicas.
qvt_script_test(integration_libqvt_fleet
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_fleet.py"
    LABELS integration threads)
qvt_script_test(integration_libqvt_fleet_of_20
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_fleet.py" 20 3
    LABELS integration soak threads)
qvt_script_test(integration_libqvt_restart
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_restart.py"
    LABELS integration threads)
qvt_script_test(integration_libqvt_logs_and_environment
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_logs_and_environment.py"
    LABELS integration threads)
# Not with the label `threads`, because ThreadSanitizer adds a thread of its own, and delays signals.
qvt_script_test(integration_libqvt_guest
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_guest.py"
    LABELS integration)
qvt_script_test(integration_libqvt_symbols
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_symbols.py"
    LABELS integration)
qvt_script_test(integration_libqvt_alike
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_alike.py"
    LABELS integration)
qvt_script_test(integration_libqvt_snapshot
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_snapshot.py"
    LABELS integration threads)
qvt_script_test(integration_libqvt_snapshot_storm
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_snapshot.py" 5000
    LABELS integration soak
    TIMEOUT 900)
qvt_script_test(integration_libqvt_snapshot_storm_long
    COMMAND ${QVT_PYTHON} "${CMAKE_CURRENT_SOURCE_DIR}/test_snapshot.py" 200000
    LABELS integration soak caches
    TIMEOUT 3600)

qvt_test_cost(integration_libqvt_fleet 20 BUSY)
qvt_test_cost(integration_libqvt_snapshot 10 BUSY)
qvt_test_cost(integration_libqvt_fleet_of_20 60 PROCESSORS 5)
qvt_test_cost(integration_libqvt_snapshot_storm 60 PROCESSORS 3)
