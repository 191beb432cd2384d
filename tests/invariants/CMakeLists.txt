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
