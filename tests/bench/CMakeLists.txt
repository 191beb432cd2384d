# The load generators of tests/bench/run. They are no product: bench/bin of the build folder holds them, nothing installs them.
qvt_library(qvt_bench_load
    SOURCES load/load.c load/fleet.c load/marks.c load/plain.c
    LINK qvt_base qvt_rpc dep::uv)

function(qvt_load name)
    qvt_program(bench_${name} SOURCES load/${name}.c LINK qvt_bench_load ${ARGN})
    set_target_properties(bench_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bench/bin")
endfunction()

qvt_load(calls)
qvt_load(pace)
qvt_load(pages)
qvt_load(plain_calls)
qvt_load(plain_watch)
qvt_load(streams)
qvt_load(watch)
if(TARGET dep::hiredis)
    qvt_load(redis_list dep::hiredis)
endif()

foreach(name IN ITEMS balance caller homes move_waits reach silo)
    qvt_program(bench_${name} SOURCES load/${name}.c LINK qvt_shared m)
    target_include_directories(bench_${name} PRIVATE "${CMAKE_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}/client/include")
    set_target_properties(bench_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bench/bin")
endforeach()

qvt_library(qvt_bench_player SOURCES guard/player.c guard/site.c LINK qvt_guard_rules)
qvt_program(bench_guard SOURCES guard/main.c LINK qvt_bench_player)
set_target_properties(bench_guard PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bench/bin")
