# Third-party libraries as imported SYSTEM targets dep::<name>, each created only where the library is installed.
# qvt_require(<name>...) stops the configuration with the names that are missing.
# QVT_LIBC_DEFINITIONS has QVT_HAVE_<FUNCTION> for each function that glibc has and musl may lack.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

function(qvt_find_dependency name module)
    set(QVT_MODULE_OF_${name} ${module} PARENT_SCOPE)
    pkg_check_modules(DEP_${name} QUIET IMPORTED_TARGET GLOBAL ${module})
    if(TARGET PkgConfig::DEP_${name})
        add_library(dep::${name} ALIAS PkgConfig::DEP_${name})
        # A program with the property QVT_STATIC gets no shared libraries. It names the static ones itself.
        set_property(TARGET PkgConfig::DEP_${name} PROPERTY INTERFACE_LINK_LIBRARIES
            "$<$<NOT:$<BOOL:$<TARGET_PROPERTY:QVT_STATIC>>>:${DEP_${name}_LINK_LIBRARIES}>")
    endif()
endfunction()

qvt_find_dependency(nghttp2 libnghttp2)
qvt_find_dependency(uv libuv)
qvt_find_dependency(microhttpd libmicrohttpd)
qvt_find_dependency(hiredis hiredis)
qvt_find_dependency(sqlite3 sqlite3)
qvt_find_dependency(gnutls gnutls)
qvt_find_dependency(gumbo gumbo)
qvt_find_dependency(protobuf_c libprotobuf-c)
qvt_find_dependency(cunit cunit)
qvt_find_dependency(xxhash libxxhash)
qvt_find_dependency(yaml yaml-0.1)
qvt_find_dependency(zlib zlib)

# xxHash 0.8.2 and later insist on inlining that gcc refuses with -Og.
if(TARGET dep::xxhash)
    target_compile_definitions(PkgConfig::DEP_xxhash INTERFACE "$<$<CONFIG:Debug>:XXH_NO_INLINE_HINTS=1>")
endif()

# For code that knows the structs of protobuf-c and calls none of its functions.
add_library(dep::protobuf_c_headers INTERFACE IMPORTED GLOBAL)
target_include_directories(dep::protobuf_c_headers INTERFACE ${DEP_protobuf_c_INCLUDE_DIRS})

# nanopb has no pkg-config file. Its archive is preferred, because libqvt then contains it and needs no further library.
set(QVT_MODULE_OF_nanopb nanopb)
find_path(QVT_NANOPB_INCLUDE pb_decode.h PATH_SUFFIXES nanopb)
find_library(QVT_NANOPB_LIBRARY NAMES libprotobuf-nanopb.a protobuf-nanopb NAMES_PER_DIR)
mark_as_advanced(QVT_NANOPB_INCLUDE QVT_NANOPB_LIBRARY)
if(QVT_NANOPB_INCLUDE AND QVT_NANOPB_LIBRARY)
    add_library(dep::nanopb UNKNOWN IMPORTED GLOBAL)
    set_target_properties(dep::nanopb PROPERTIES
        IMPORTED_LOCATION "${QVT_NANOPB_LIBRARY}"
        INTERFACE_INCLUDE_DIRECTORIES "${QVT_NANOPB_INCLUDE}")
    string(REGEX MATCH "\\.a$" QVT_NANOPB_IS_ARCHIVE "${QVT_NANOPB_LIBRARY}")
endif()

function(qvt_require)
    set(missing)
    foreach(name IN LISTS ARGN)
        if(NOT TARGET dep::${name})
            list(APPEND missing ${QVT_MODULE_OF_${name}})
        endif()
    endforeach()
    if(missing)
        list(JOIN missing ", " missing)
        message(FATAL_ERROR "missing libraries: ${missing}\n"
            "Install them with their headers. On Debian and Ubuntu, ./dev build does this. "
            "If they are in a folder of your own, name it in CMAKE_PREFIX_PATH.")
    endif()
endfunction()

# All at once, so that the user gets one list.
set(needed gnutls nanopb nghttp2 protobuf_c uv xxhash zlib)
if(QVT_PROGRAMS)
    list(APPEND needed gumbo hiredis microhttpd sqlite3 yaml)
endif()
qvt_require(${needed})

include(CheckSymbolExists)
block(PROPAGATE QVT_LIBC_DEFINITIONS)
    set(CMAKE_REQUIRED_DEFINITIONS -D_GNU_SOURCE)
    set(CMAKE_REQUIRED_LIBRARIES Threads::Threads)
    foreach(function IN ITEMS malloc_trim mallopt sem_clockwait)
        string(TOUPPER "QVT_HAVE_${function}" has_it)
        check_symbol_exists(${function} "malloc.h;semaphore.h" ${has_it})
        if(${has_it})
            list(APPEND QVT_LIBC_DEFINITIONS ${has_it})
        endif()
    endforeach()
endblock()
