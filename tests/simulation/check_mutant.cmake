# Sets `result` to the reason why the text `from` does not name exactly one place in the file, or else to "".
function(qvt_check_mutant result root file from)
    if(NOT EXISTS "${root}/${file}")
        set(${result} "${file} does not exist. Name the file that has this code now" PARENT_SCOPE)
        return()
    endif()

    file(READ "${root}/${file}" code)
    string(FIND "${code}" "${from}" first)
    string(FIND "${code}" "${from}" last REVERSE)

    if(first EQUAL -1)
        set(${result} "${file} no longer has the quoted code. Quote today's code, and plant the same fault in it" PARENT_SCOPE)
    elseif(NOT first EQUAL last)
        set(${result} "${file} has the quoted code more than once. Quote more, so that only one place matches" PARENT_SCOPE)
    else()
        set(${result} "" PARENT_SCOPE)
    endif()
endfunction()
