# A test that links one of the libraries checked_* checks invariants after each step. The linker sends the calls of the
# functions in STEPS through wrappers, which run the checks. It does so for all calls between files, also within the
# product. So the product has no hook, and the released programs link no check.
qvt_library(invariants_report SOURCES report.c)

function(qvt_checked_library name)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "INVARIANTS;STEPS;LINK")
    list(TRANSFORM arg_INVARIANTS PREPEND "${CMAKE_SOURCE_DIR}/")
    qvt_library(${name} SOURCES ${name}.c ${arg_INVARIANTS} LINK invariants_report ${arg_LINK})

    # With --undefined, the linker takes a wrapper even if only later libraries call it.
    foreach(step IN LISTS arg_STEPS)
        target_link_options(${name} INTERFACE "LINKER:--wrap=${step},--undefined=__wrap_${step}")
    endforeach()
endfunction()

qvt_checked_library(checked_mirror
    INVARIANTS server/mirror/invariants.c server/mirror/homes/invariants.c
    STEPS mirror_load_end mirror_apply mirror_replace_with_empty mirror_put_record mirror_drop_record
    LINK qvt_mirror)

qvt_checked_library(checked_replica
    INVARIANTS server/replica/invariants.c
    STEPS replica_turn replica_leave
    LINK checked_mirror qvt_replica)

qvt_checked_library(checked_needs
    INVARIANTS server/control/callers/invariants.c
    STEPS needs_of_build needs_list_callers needs_caller_remains needs_caller_is_present
    LINK checked_replica qvt_control)

# These tests break each invariant, and expect its number.
qvt_library(invariants_expect SOURCES expect.c LINK test_support)
qvt_test(invariants_commit_test SOURCES commit_test.c LINK invariants_expect replica_world)
qvt_test(invariants_homes_test SOURCES homes_test.c LINK invariants_expect mirror_scene)
qvt_test(invariants_mirror_test SOURCES mirror_test.c LINK invariants_expect mirror_scene)
qvt_test(invariants_needs_test SOURCES needs_test.c ../unit/server/control/callers/asking.c
    LINK invariants_expect mirror_scene checked_needs)
