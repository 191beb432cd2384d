# qvt_silo(<target> VERSION <version> [NAME <assembly>] [BUILD_ID <id>] [STATIC] [ARCHIVES <target>...])
#     Links the program or library with libqvt, and sets the version of the actor types that its sources declare with
#     QVT_ACTOR_TYPE. NAME is the name of the assembly, by default that of the target. BUILD_ID is by default the commit of
#     the source tree, if it is in git.
#     STATIC links libqvt.a instead of libqvt.so. It is an error if the target then also gets libqvt.so, or a shared library
#     with its own copy of libqvt.a. Without STATIC, CMake warns if the target also links qvt::qvt_static.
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
    cmake_parse_arguments(PARSE_ARGV 1 arg "STATIC" "VERSION;NAME;BUILD_ID" "ARCHIVES")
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
    endforeach()

    if(arg_STATIC)
        set(libqvt qvt::qvt_static)
        set(other_libqvt qvt::qvt)
    else()
        set(libqvt qvt::qvt)
        set(other_libqvt qvt::qvt_static)
    endif()
    set_property(TARGET ${target} PROPERTY QVT_SILO_LIBRARY ${libqvt})
    qvt_silo_link(${target} ${libqvt})
    foreach(archive IN LISTS arg_ARCHIVES)
        # Silos with and without STATIC may share an archive, so it passes no libqvt on to a silo that has chosen the other.
        qvt_silo_link(${archive} "$<$<NOT:$<STREQUAL:$<TARGET_PROPERTY:QVT_SILO_LIBRARY>,${other_libqvt}>>:${libqvt}>")
        qvt_silo_link(${target} "$<LINK_LIBRARY:WHOLE_ARCHIVE,${archive}>")
    endforeach()

    get_target_property(type ${target} TYPE)
    target_link_options(${target} PRIVATE "LINKER:--no-as-needed")
    if(type STREQUAL "SHARED_LIBRARY")
        target_link_options(${target} INTERFACE "LINKER:--no-as-needed")
    endif()
    # dlclose must not unmap a plug-in that contains libqvt.a, because a thread of libqvt may outlive its client.
    # A static library passes the option on, because it may become part of a plug-in.
    if(arg_STATIC AND type MATCHES "^(SHARED|MODULE)_LIBRARY$")
        target_link_options(${target} PRIVATE "LINKER:-z,nodelete")
    elseif(arg_STATIC AND type MATCHES "^(STATIC|OBJECT)_LIBRARY$")
        target_link_options(${target} INTERFACE "LINKER:-z,nodelete")
    endif()

    if(NOT type STREQUAL "STATIC_LIBRARY" AND NOT type STREQUAL "OBJECT_LIBRARY")
        cmake_language(EVAL CODE "cmake_language(DEFER CALL qvt_silo_check [[${target}]])")
    endif()
    # Only this folder sees its imported targets, and only the top folder sees the libraries that later folders define.
    foreach(folder IN ITEMS "${CMAKE_CURRENT_SOURCE_DIR}" "${CMAKE_SOURCE_DIR}")
        cmake_language(EVAL CODE "cmake_language(DEFER DIRECTORY [[${folder}]] CALL qvt_silo_check_copies [[${target}]])")
    endforeach()
endfunction()

# Sets <out> to all that the target links, directly or through other libraries, with aliases resolved.
# This does not look into generator expressions with a condition, because CMake evaluates them only later.
function(qvt_silo_collect_libraries out target)
    set(found)
    get_property(pending TARGET ${target} PROPERTY LINK_LIBRARIES)
    while(NOT "${pending}" STREQUAL "")
        list(POP_FRONT pending library)
        while(library MATCHES "^\\$<(LINK_ONLY:|BUILD_INTERFACE:|LINK_LIBRARY:[A-Z_]+,)(.*)>$")
            set(library "${CMAKE_MATCH_2}")
        endwhile()

        set(type)
        if(TARGET "${library}")
            get_target_property(type ${library} TYPE)
            get_target_property(real_name ${library} ALIASED_TARGET)
            if(real_name)
                set(library ${real_name})
            endif()
        endif()

        list(FIND found "${library}" index)
        if(index EQUAL -1)
            list(APPEND found "${library}")
            if(type MATCHES "_LIBRARY$")
                get_property(private TARGET ${library} PROPERTY LINK_LIBRARIES)
                get_property(public TARGET ${library} PROPERTY INTERFACE_LINK_LIBRARIES)
                list(APPEND pending ${private} ${public})
            endif()
        endif()
    endwhile()
    set(${out} "${found}" PARENT_SCOPE)
endfunction()

# Reports once if the target gets a second libqvt, beside the one that qvt_silo has linked.
function(qvt_silo_check_copies target)
    get_target_property(has_warned ${target} QVT_SILO_HAS_WARNED)
    get_target_property(libqvt ${target} QVT_SILO_LIBRARY)
    # The second names are the real ones, if qvt is built as a part of the project.
    set(has_archive "(^|;)(qvt::qvt_static|qvt_static)(;|$)")
    set(has_shared "(^|;)(qvt::qvt|qvt_shared)(;|$)")
    qvt_silo_collect_libraries(libraries ${target})

    if(libqvt STREQUAL "qvt::qvt")
        if(libraries MATCHES "${has_archive}" AND NOT has_warned)
            message(WARNING "qvt_silo(${target}) links libqvt.so, but ${target} also links qvt::qvt_static, directly or "
                "through a library. To link only libqvt.a, add STATIC to qvt_silo(${target} ...).")
            set_property(TARGET ${target} PROPERTY QVT_SILO_HAS_WARNED TRUE)
        endif()
        return()
    endif()

    foreach(library IN LISTS libraries)
        if(TARGET "${library}")
            get_target_property(type ${library} TYPE)
            qvt_silo_collect_libraries(inner ${library})
            if(inner MATCHES "${has_shared}" OR (type STREQUAL "SHARED_LIBRARY" AND inner MATCHES "${has_archive}"))
                message(FATAL_ERROR "qvt_silo(${target} STATIC): the library ${library} brings a second copy of libqvt. "
                    "Make it a static library that links no qvt::qvt, and list it after ARCHIVES. Or remove STATIC.")
            endif()
        endif()
    endforeach()
    if(libraries MATCHES "${has_shared}")
        message(FATAL_ERROR "qvt_silo(${target} STATIC): ${target} also links qvt::qvt, directly or through a library, "
            "so it would still need libqvt.so. Remove that link, or remove STATIC.")
    endif()
endfunction()

# Runs at the end of the folder, when all libraries of the target are known. Adds QvtSiloCheck.cmake to the build,
# for the static libraries that the target links itself, and for STATIC.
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
    get_target_property(libqvt ${target} QVT_SILO_LIBRARY)
    string(COMPARE EQUAL "${libqvt}" qvt::qvt_static is_static)
    if(archives OR is_static)
        add_custom_command(TARGET ${target} POST_BUILD
            COMMAND "${CMAKE_COMMAND}" "-DNM=${CMAKE_NM}" "-DREADELF=${CMAKE_READELF}" "-DPRODUCT=$<TARGET_FILE:${target}>" "-DTARGET=${target}"
                "-DIS_STATIC=${is_static}" "-DARCHIVES=$<JOIN:${archives},|>"
                -P "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/QvtSiloCheck.cmake"
            VERBATIM)
    endif()
endfunction()
