# These tests use the programs of build/release, and not those of this build. They are here so that CTest runs them
# beside the other tests that mostly wait. Before that, build_optimised_beside in tests/suites.sh builds all that they need.

#   optimised_test(<name> <word>...)
function(optimised_test name)
    qvt_script_test(${name}
        COMMAND "${CMAKE_COMMAND}" -E env "QVT_BIN_DIR=${PROJECT_SOURCE_DIR}/build/release/bin" ${ARGN}
        LABELS optimised TIMEOUT 1800 MAY_SKIP)
endfunction()

optimised_test(last_release_trackers ${QVT_PYTHON} tests/integration/before/test_trackers.py)
optimised_test(last_release_clients ${QVT_PYTHON} tests/integration/before/test_clients.py)
optimised_test(dotnet_quick client/dotnet/run.sh test-built)
optimised_test(docker_recipes docker/daemon.sh docker/run.sh test-built)

qvt_test_cost(docker_recipes 155 BUSY)
qvt_test_cost(dotnet_quick 145 BUSY)
qvt_test_cost(last_release_trackers 70)
qvt_test_cost(last_release_clients 35)
