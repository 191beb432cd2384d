# Checks that each mutant of the simulation matches exactly one place in its file.
# usage: cmake -P tools/lint/mutants.cmake    in the top folder of the sources
cmake_minimum_required(VERSION 3.25)
include("${CMAKE_CURRENT_LIST_DIR}/../../tests/simulation/check_mutant.cmake")

set(mutants tests/simulation/mutants.cmake)
set(has_failed OFF)

function(qvt_mutant name file from)
    qvt_check_mutant(reason "${CMAKE_SOURCE_DIR}" "${file}" "${from}")
    if(reason)
        message("${mutants}: mutant ${name}: ${reason}. The mutant quotes:\n    ${from}")
        set(has_failed ON PARENT_SCOPE)
    endif()
endfunction()

include("${CMAKE_SOURCE_DIR}/${mutants}")
if(has_failed)
    message(FATAL_ERROR "Correct these mutants in ${mutants}, and then run `./dev soak mutants`.")
endif()
message("mutants: each matches one place")
