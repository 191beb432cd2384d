# How modules, programs and tests are declared.
#
#   qvt_library(<name> SOURCES <file>... [LINK <target>...] [INCLUDE <dir>...] [GENERATED])
#       A static library of position-independent, hidden-by-default code. Everyone who links it sees the source
#       root, common/, common/base/include, common/rpc/include, generated/ and INCLUDE. GENERATED compiles with the relaxed warnings.
#       Only what the sources need goes to LINK; other qvt_ libraries and dep:: targets both work there.
#
#   qvt_program(<name> SOURCES <file>... [LINK <target>...] [GENERATED] [INSTALL])
#       An executable in bin/. INSTALL adds it to `cmake --install`.
#
#   qvt_test(<name> SOURCES <file>... [LINK <target>...] [ARGS <arg>...] [LABELS <label>...])
#       A CUnit executable, linked to dep::cunit and registered with ctest under <name>.
#
#   qvt_script_test(<name> COMMAND <word>... [NEEDS <target>...] [LABELS <label>...] [TIMEOUT <seconds>] [SERIAL] [MAY_SKIP])
#       A test that is no CUnit executable. It runs at the source root with QVT_BIN_DIR (this build's bin/),
#       QVT_LIB_DIR (lib/), QVT_TEST_BIN_DIR and QVT_SOURCE_DIR in its environment.
#       A quick test lists the programs that it runs in NEEDS. With MAY_SKIP, the exit code 77 means that it cannot run here.
#
#   qvt_test_cost(<test> <seconds> [BUSY | PROCESSORS <count>])
#       For a slow or heavy test of the current folder. CTest starts the tests with the most seconds first.
#       An ordinary test uses a quarter of a core on average. A BUSY test uses half a core or more, so only one such test runs
#       at a time, beside the ordinary ones. With PROCESSORS, the test takes the places of <count> ordinary tests. Use that
#       only in the soak, because CTest leaves such tests to the end of a run, where they find enough free places.
#
#   qvt_fuzz(<name> SOURCES <file>... [LINK <target>...])
#       A target that defines LLVMFuzzerTestOneInput. The fuzz preset makes fuzz_<name> of it; every other build a
#       test that replays tests/fuzz/corpus/<name>/*.
#
# These labels say when a test runs:
#
#   quick      in `./dev test`. This is the default. The target quick_tests builds what these tests need.
#   long       in CI and `./dev test --all`. This is the default for a test with the label `integration`, `conformance` or `slow`.
#   optimised  as `long`, but the test needs other builds: see tests/optimised.
#   soak       in `./dev soak`, and not in CI. If the test also has the label `long`, `./dev test --all` runs it too.
#   lint       in `./dev lint`
#
# The target long_tests builds the CUnit programs and the NEEDS of all tests that are not quick.
# docs/internals/testing.md lists the other labels. The tests of a folder also get the labels in QVT_FOLDER_LABELS.

if(QVT_TESTS)
    add_custom_target(quick_tests)
    add_custom_target(long_tests)
endif()

# Debian's own Python, because it has the modules of Debian's packages.
set(QVT_PYTHON /usr/bin/python3 -B)

set(QVT_TEST_ENVIRONMENT
    "QVT_SOURCE_DIR=${PROJECT_SOURCE_DIR}"
    "QVT_BIN_DIR=${PROJECT_BINARY_DIR}/bin"
    "QVT_LIB_DIR=${PROJECT_BINARY_DIR}/lib"
    "QVT_TEST_BIN_DIR=${QVT_TEST_DIR}"
    "PYTHONDONTWRITEBYTECODE=1"
    "ASAN_OPTIONS=detect_leaks=1:abort_on_error=0:detect_stack_use_after_return=1:strict_string_checks=1"
    "UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1"
    "TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1:suppressions=${PROJECT_SOURCE_DIR}/tests/support/tsan.supp"
)

function(qvt_apply_warnings name generated)
    if(generated)
        target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:qvt_generated_warnings>)
    else()
        target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:qvt_warnings>)
    endif()
endfunction()

function(qvt_include_roots name scope)
    target_include_directories(${name} ${scope}
        "${PROJECT_SOURCE_DIR}"
        "${PROJECT_SOURCE_DIR}/common"
        "${PROJECT_SOURCE_DIR}/common/base/include"
        "${PROJECT_SOURCE_DIR}/common/rpc/include"
        "${PROJECT_SOURCE_DIR}/generated"
        ${ARGN})
endfunction()

function(qvt_library name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "GENERATED" "" "SOURCES;LINK;INCLUDE")
    add_library(${name} STATIC ${arg_SOURCES})
    set_target_properties(${name} PROPERTIES ARCHIVE_OUTPUT_DIRECTORY "${QVT_MODULE_DIR}")
    qvt_include_roots(${name} PUBLIC ${arg_INCLUDE})
    qvt_apply_warnings(${name} "${arg_GENERATED}")
    target_link_libraries(${name} PUBLIC ${arg_LINK})
    # So that a product leaves out, function by function, what nothing in it calls.
    target_compile_options(${name} PRIVATE "$<$<CONFIG:RelWithDebInfo>:-ffunction-sections;-fdata-sections>")
endfunction()

function(qvt_program name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "GENERATED;INSTALL" "" "SOURCES;LINK")
    add_executable(${name} ${arg_SOURCES})
    qvt_include_roots(${name} PRIVATE)
    qvt_apply_warnings(${name} "${arg_GENERATED}")
    target_link_libraries(${name} PRIVATE ${arg_LINK})
    if(arg_INSTALL)
        install(TARGETS ${name} RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}")
    endif()

    # The tests start the installed programs thousands of times. With these flags, a start takes a third less CPU time.
    if(arg_INSTALL AND QVT_SANITIZE STREQUAL "address,undefined" AND CMAKE_C_COMPILER_ID STREQUAL GNU)
        target_link_options(${name} PRIVATE -no-pie -static-libasan -static-libubsan)
    endif()
endfunction()

# ARGN has the targets that the test needs.
function(qvt_set_test_properties name labels timeout)
    list(APPEND labels ${QVT_FOLDER_LABELS})
    if(NOT labels MATCHES "(^|;)(quick|long|optimised|soak|lint)(;|$)")
        if(labels MATCHES "(^|;)(integration|conformance|slow)(;|$)")
            list(APPEND labels long)
        else()
            list(APPEND labels quick)
        endif()
    endif()
    if(labels MATCHES "(^|;)(long|optimised|soak)(;|$)" AND NOT "computing" IN_LIST labels)
        list(APPEND labels waiting)
    endif()

    if(ARGN AND "quick" IN_LIST labels)
        add_dependencies(quick_tests ${ARGN})
    elseif(ARGN)
        add_dependencies(long_tests ${ARGN})
    endif()

    # Ends what hangs. A machine that is busy with something else takes several times as long as one that is not.
    if(NOT timeout)
        set(timeout 600)
    endif()
    set_tests_properties(${name} PROPERTIES
        ENVIRONMENT "${QVT_TEST_ENVIRONMENT}" TIMEOUT ${timeout} LABELS "${labels}")
endfunction()

function(qvt_test name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINK;ARGS;LABELS")
    qvt_require(cunit)
    add_executable(${name} ${arg_SOURCES})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    qvt_include_roots(${name} PRIVATE)
    qvt_apply_warnings(${name} OFF)
    target_link_libraries(${name} PRIVATE ${arg_LINK} dep::cunit)
    add_test(NAME ${name} COMMAND ${name} ${arg_ARGS} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    qvt_set_test_properties(${name} "${arg_LABELS}" "" ${name})
endfunction()

# Runs a test that links test_alloc once more, with its allocations failing for good: see tests/support/alloc.h. Only the
# cases whose names contain the text, if one is given.
function(qvt_repeat_without_memory name)
    add_test(NAME ${name}_without_memory COMMAND ${name} ${ARGN} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    qvt_set_test_properties(${name}_without_memory "" "" ${name})
    set_property(TEST ${name}_without_memory APPEND PROPERTY ENVIRONMENT QVT_ALLOC_STAY_OUT=1)
endfunction()

function(qvt_script_test name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "SERIAL;MAY_SKIP" "TIMEOUT" "COMMAND;NEEDS;LABELS")
    add_test(NAME ${name} COMMAND ${arg_COMMAND} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
    qvt_set_test_properties(${name} "${arg_LABELS}" "${arg_TIMEOUT}" ${arg_NEEDS})
    if(arg_SERIAL)
        set_tests_properties(${name} PROPERTIES RUN_SERIAL ON)
    endif()
    if(arg_MAY_SKIP)
        set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
endfunction()

function(qvt_test_cost name seconds)
    cmake_parse_arguments(PARSE_ARGV 2 arg "BUSY" "" "")
    set_tests_properties(${name} PROPERTIES COST ${seconds} ${arg_UNPARSED_ARGUMENTS})
    if(arg_BUSY)
        set_tests_properties(${name} PROPERTIES RESOURCE_LOCK busy_core)
    endif()
endfunction()

# Adds a label to tests of the current folder that exist already.
function(qvt_label_tests label)
    set_property(TEST ${ARGN} APPEND PROPERTY LABELS ${label})
endfunction()

function(qvt_fuzz name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINK")
    set(target fuzz_${name})
    add_executable(${target} ${arg_SOURCES})
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${QVT_TEST_DIR}")
    qvt_include_roots(${target} PRIVATE)
    qvt_apply_warnings(${target} OFF)
    target_link_libraries(${target} PRIVATE ${arg_LINK})
    if(QVT_FUZZ)
        target_link_options(${target} PRIVATE -fsanitize=fuzzer)
    else()
        target_sources(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests/fuzz/replay.c")
        qvt_script_test(${target} COMMAND ${target} "${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name}" NEEDS ${target})
    endif()
endfunction()
