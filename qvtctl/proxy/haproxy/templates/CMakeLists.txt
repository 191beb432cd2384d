# HAProxy's rules and Lua actions, as the two arrays of embedded.h.
function(embed_templates symbol)
    list(TRANSFORM ARGN PREPEND "${CMAKE_CURRENT_SOURCE_DIR}/" OUTPUT_VARIABLE paths)
    add_custom_command(OUTPUT ${symbol}.c
        COMMAND "${CMAKE_COMMAND}" "-DINPUT=${paths}" -DOUTPUT=${symbol}.c -DNAME=${symbol}
                -DHEADER=qvtctl/proxy/haproxy/templates/embedded.h -P "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        DEPENDS ${paths} "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        VERBATIM)
endfunction()

embed_templates(haproxy_actions actions.lua)
embed_templates(haproxy_rules
    global.cfg.in
    frontends.cfg.in
    backends.cfg.in
    slot.cfg.in
    purpose.cfg.in
    routing.cfg.in
    answer.cfg.in
    servers.cfg.in
    expressions.cfg.in)

qvt_library(qvtctl_haproxy_templates SOURCES haproxy_actions.c haproxy_rules.c)
