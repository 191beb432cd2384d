# The target qvtctl_static links the objects of qvtctl with Debian's static libraries, as bin/qvtctl_static.
# It is built only on request. The linker warns that getaddrinfo and others need glibc's modules; static.c prevents that.

set(gnutls "${DEP_gnutls_LIBDIR}/libgnutls.a")
if(QVT_SANITIZE OR NOT EXISTS "${gnutls}")
    add_custom_target(qvtctl_static
        COMMAND "${CMAKE_COMMAND}" -E echo "qvtctl_static needs ${gnutls}, and a build without sanitizers"
        COMMAND "${CMAKE_COMMAND}" -E false VERBATIM)
    return()
endif()

# Debian 12 has the first name, and Debian 13 the second.
if(EXISTS "${DEP_uv_LIBDIR}/libuv_a.a")
    set(uv uv_a)
else()
    set(uv uv)
endif()
# CMake puts these at the end of the link, behind all modules of qvt. This folder has no other program.
string(APPEND CMAKE_C_STANDARD_LIBRARIES " -lgumbo -lhiredis -lnghttp2 -lprotobuf-c -l${uv} -lxxhash -lyaml"
    " -lgnutls -lhogweed -lnettle -lgmp -ltasn1 -lidn2 -lunistring -lz -lm")

qvt_program(qvtctl_static SOURCES "${PROJECT_SOURCE_DIR}/qvtctl/commands/static.c" $<TARGET_OBJECTS:qvtctl> LINK qvtctl_parts)
set_target_properties(qvtctl_static PROPERTIES QVT_STATIC ON EXCLUDE_FROM_ALL ON)
# static.sh reads the map to learn whose licences apply.
target_link_options(qvtctl_static PRIVATE -static-pie "LINKER:--gc-sections,-Map=${PROJECT_BINARY_DIR}/qvtctl_static.map")

# p11-kit has no static library. Each of its functions that GnuTLS names becomes refuse_pkcs11().
execute_process(COMMAND "${CMAKE_NM}" --undefined-only "${gnutls}" OUTPUT_VARIABLE undefined ERROR_QUIET)
string(REGEX MATCHALL "p11_kit_[a-z0-9_]+" functions "${undefined}")
foreach(function IN LISTS functions)
    target_link_options(qvtctl_static PRIVATE "LINKER:--defsym=${function}=refuse_pkcs11")
endforeach()
