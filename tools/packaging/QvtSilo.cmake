# qvt_silo(<target> VERSION <version> [NAME <assembly>] [BUILD_ID <id>] [ARCHIVES <target>...])
#     Links the program or library with libqvt, and sets the version of the actor types that its sources declare with
#     QVT_ACTOR_TYPE. NAME is the name of the assembly, by default that of the target. BUILD_ID is by default the commit of
#     the source tree, if it is in git.
#     ARCHIVES are static libraries with actor types of the same assembly. They get the same version and are linked whole,
#     because a linker leaves out objects that nothing refers to. The build fails if an actor type of a linked static
#     library is missing in the target. Shared libraries stay linked even if nothing refers to them.

# Links a library like target_link_libraries(<target> PRIVATE <library>), but beside calls with and without such keywords:
# CMake allows only one of the two forms for a target.
function(qvt_silo_link target library)
    set_property(TARGET ${target} APPEND PROPERTY LINK_LIBRARIES "${library}")
    get_target_property(type ${target} TYPE)
    if(type STREQUAL "STATIC_LIBRARY" OR type STREQUAL "OBJECT_LIBRARY")
        set_property(TARGET ${target} APPEND PROPERTY INTERFACE_LINK_LIBRARIES "$<LINK_ONLY:${library}>")
    endif()
endfunction()

function(qvt_silo target)
    cmake_parse_arguments(PARSE_ARGV 1 arg "" "VERSION;NAME;BUILD_ID" "ARCHIVES")
    if(NOT TARGET ${target})
        message(FATAL_ERROR "qvt_silo(${target}): no such target")
    endif()
    if(DEFINED arg_UNPARSED_ARGUMENTS)
        message(FATAL_ERROR "qvt_silo(${target}): \"${arg_UNPARSED_ARGUMENTS}\" is not a valid argument")
    endif()
    set(part "(0|[1-9][0-9]*)")
    if(NOT arg_VERSION MATCHES "^${part}(\\.${part})?(\\.${part})?(\\.${part})?(-[0-9A-Za-z.-]+)?(\\+[0-9A-Za-z.-]+)?$")
        message(FATAL_ERROR "qvt_silo(${target}): VERSION \"${arg_VERSION}\" is not a valid version; examples are 2.1.0 and 2.2.0-rc.1")
    endif()
    if(NOT arg_NAME)
        set(arg_NAME ${target})
    endif()
    if(NOT DEFINED arg_BUILD_ID)
        execute_process(COMMAND git rev-parse --short=12 HEAD WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
            OUTPUT_VARIABLE arg_BUILD_ID OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    endif()
    string(REGEX REPLACE "([\\\"])" "\\\\\\1" arg_NAME "${arg_NAME}")
    set(stamp
        "QVT_ASSEMBLY_VERSION=\"${arg_VERSION}\"" "QVT_ASSEMBLY_NAME=\"${arg_NAME}\""
        "QVT_ASSEMBLY_BUILD_ID=\"${arg_BUILD_ID}\"")
    foreach(each IN ITEMS ${target} ${arg_ARCHIVES})
        target_compile_definitions(${each} PRIVATE ${stamp})
        qvt_silo_link(${each} qvt::qvt)
    endforeach()
    foreach(archive IN LISTS arg_ARCHIVES)
        qvt_silo_link(${target} "$<LINK_LIBRARY:WHOLE_ARCHIVE,${archive}>")
    endforeach()
    get_target_property(type ${target} TYPE)
    target_link_options(${target} PRIVATE "LINKER:--no-as-needed")
    if(type STREQUAL "SHARED_LIBRARY")
        target_link_options(${target} INTERFACE "LINKER:--no-as-needed")
    endif()
    if(NOT type STREQUAL "STATIC_LIBRARY" AND NOT type STREQUAL "OBJECT_LIBRARY")
        cmake_language(EVAL CODE "cmake_language(DEFER CALL qvt_silo_check [[${target}]])")
    endif()
endfunction()

# Runs at the end of the folder, when all libraries of the target are known. Checks the static libraries that it links itself.
function(qvt_silo_check target)
    set(archives)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    foreach(library IN LISTS libraries)
        string(REGEX REPLACE "^\\$<LINK_LIBRARY:WHOLE_ARCHIVE,(.*)>$" "\\1" library "${library}")
        if(TARGET ${library})
            get_target_property(type ${library} TYPE)
            get_target_property(imported ${library} IMPORTED)
            if(type STREQUAL "STATIC_LIBRARY" AND NOT imported)
                # The check reads symbol tables, which slim LTO objects of gcc do not have.
                target_compile_options(${library} PRIVATE
                    "$<$<OR:$<C_COMPILER_ID:GNU>,$<CXX_COMPILER_ID:GNU>>:-ffat-lto-objects>")
                list(APPEND archives "$<TARGET_FILE:${library}>")
            endif()
        endif()
    endforeach()
    if(archives)
        add_custom_command(TARGET ${target} POST_BUILD
            COMMAND "${CMAKE_COMMAND}" "-DNM=${CMAKE_NM}" "-DREADELF=${CMAKE_READELF}" "-DPRODUCT=$<TARGET_FILE:${target}>" "-DTARGET=${target}"
                "-DARCHIVES=$<JOIN:${archives},|>" -P "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/QvtSiloCheck.cmake"
            VERBATIM)
    endif()
endfunction()
