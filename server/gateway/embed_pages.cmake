# Writes C files with generated/openapi.json and the files of server/console, and lists them in `embedded`.
set(embedded "")

function(embed_file path symbol)
    set(output "${CMAKE_CURRENT_BINARY_DIR}/${symbol}.c")
    add_custom_command(OUTPUT "${output}"
        COMMAND "${CMAKE_COMMAND}" "-DINPUT=${path}" "-DOUTPUT=${output}" -DHEADER=server/gateway/pages.h
                "-DNAME=${symbol}" -P "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        DEPENDS "${path}" "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        VERBATIM)
    set(embedded ${embedded} "${output}" PARENT_SCOPE)
endfunction()

embed_file("${PROJECT_SOURCE_DIR}/generated/openapi.json" openapi_json)

set(extensions html css js svg)
set(content_types text/html text/css text/javascript image/svg+xml)
set(declarations "")
set(entries "")
foreach(extension content_type IN ZIP_LISTS extensions content_types)
    file(GLOB paths CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/server/console/*.${extension}")
    foreach(path IN LISTS paths)
        get_filename_component(name "${path}" NAME)
        string(MAKE_C_IDENTIFIER "console_${name}" symbol)
        string(REPLACE "/console/index.html" "/" target "/console/${name}")
        if(extension MATCHES "js|css")
            set(stripped "${CMAKE_CURRENT_BINARY_DIR}/${name}")
            add_custom_command(OUTPUT "${stripped}"
                COMMAND "${CMAKE_COMMAND}" "-DINPUT=${path}" "-DOUTPUT=${stripped}" -P "${CMAKE_CURRENT_LIST_DIR}/strip_comments.cmake"
                DEPENDS "${path}" strip_comments.cmake
                VERBATIM)
            set(path "${stripped}")
        endif()
        embed_file("${path}" ${symbol})
        string(APPEND declarations "extern const uint8_t ${symbol}[];\nextern const size_t ${symbol}_len;\n")
        string(APPEND entries "    {\"${target}\", \"${content_type}; charset=utf-8\", ${symbol}, &${symbol}_len},\n")
    endforeach()
endforeach()

file(CONFIGURE OUTPUT console_files.c @ONLY CONTENT [[
#include "server/gateway/console.h"

@declarations@
const struct console_file console_files[] = {
@entries@    {NULL, NULL, NULL, NULL}};
]])
list(APPEND embedded "${CMAKE_CURRENT_BINARY_DIR}/console_files.c")
