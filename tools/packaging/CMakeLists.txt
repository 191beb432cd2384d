# pkg-config files and the CMake package of the two libraries; man pages and the systemd unit of the programs.
include(CMakePackageConfigHelpers)

# So that an installation works wherever --prefix put it.
file(RELATIVE_PATH QVT_PREFIX_FROM_PKGCONFIG "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
string(REGEX REPLACE "/$" "" QVT_PREFIX_FROM_PKGCONFIG "${QVT_PREFIX_FROM_PKGCONFIG}")

set(qvt_needs "gnutls;nghttp2;uv;z;pthread")
set(qvtrpc_needs "protobuf-c;${qvt_needs}")
foreach(name IN ITEMS qvtrpc qvt)
    set(archive_needs "${${name}_needs}")
    if(TARGET ${name}_shared)
        target_link_libraries(${name}_static INTERFACE ${archive_needs})
        configure_file(${name}.pc.in ${name}.pc @ONLY)
        install(FILES "${CMAKE_CURRENT_BINARY_DIR}/${name}.pc" DESTINATION "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
        configure_package_config_file(package.cmake.in ${name}-config.cmake
            INSTALL_DESTINATION "${CMAKE_INSTALL_LIBDIR}/cmake/${name}"
            PATH_VARS CMAKE_INSTALL_LIBDIR CMAKE_INSTALL_INCLUDEDIR)
        write_basic_package_version_file(${name}-config-version.cmake COMPATIBILITY SameMajorVersion)
        install(
            FILES "${CMAKE_CURRENT_BINARY_DIR}/${name}-config.cmake" "${CMAKE_CURRENT_BINARY_DIR}/${name}-config-version.cmake"
            DESTINATION "${CMAKE_INSTALL_LIBDIR}/cmake/${name}")
    endif()
endforeach()

if(TARGET qvt_shared)
    install(FILES QvtSilo.cmake QvtSiloCheck.cmake DESTINATION "${CMAKE_INSTALL_LIBDIR}/cmake/qvt")
    # For the project around this one.
    include(QvtSilo.cmake)
endif()

install(DIRECTORY "${PROJECT_SOURCE_DIR}/proto" DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt" FILES_MATCHING PATTERN "*.proto"
    PATTERN tracker EXCLUDE)

if(NOT QVT_PROGRAMS)
    return()
endif()

set(pages)
foreach(page IN ITEMS qvtd.8 qvtctl.1)
    cmake_path(GET page STEM program)
    cmake_path(GET page EXTENSION section)
    string(REPLACE "." "man" section "${section}")
    add_custom_command(OUTPUT ${page}
        COMMAND man/make.sh "$<TARGET_FILE:${program}>" > "${CMAKE_CURRENT_BINARY_DIR}/${page}"
        WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
        DEPENDS ${program} man/make.sh man/flags.awk man/${program}.mdoc
        VERBATIM)
    list(APPEND pages "${CMAKE_CURRENT_BINARY_DIR}/${page}")
    install(FILES "${CMAKE_CURRENT_BINARY_DIR}/${page}" DESTINATION "${CMAKE_INSTALL_MANDIR}/${section}")
endforeach()
add_custom_target(manual ALL DEPENDS ${pages})

# Where each shell looks for them.
set(bash_completion bash-completion/completions/qvtctl)
set(zsh_completion zsh/site-functions/_qvtctl)
set(fish_completion fish/vendor_completions.d/qvtctl.fish)
set(completions)
foreach(shell IN ITEMS bash zsh fish)
    set(file "${CMAKE_CURRENT_BINARY_DIR}/completion.${shell}")
    add_custom_command(OUTPUT "${file}" COMMAND qvtctl completion ${shell} > "${file}" DEPENDS qvtctl VERBATIM)
    list(APPEND completions "${file}")
    cmake_path(GET ${shell}_completion PARENT_PATH folder)
    cmake_path(GET ${shell}_completion FILENAME name)
    install(FILES "${file}" DESTINATION "${CMAKE_INSTALL_DATADIR}/${folder}" RENAME "${name}")
endforeach()
add_custom_target(completions ALL DEPENDS ${completions})

# The unit names the program, whose place is known when --prefix is.
install(CODE "
    cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_PREFIX NORMALIZE OUTPUT_VARIABLE prefix)
    cmake_path(APPEND prefix [[${CMAKE_INSTALL_BINDIR}]] OUTPUT_VARIABLE QVT_BINDIR)
    set(unit \"\$ENV{DESTDIR}\${prefix}/lib/systemd/system/qvtd.service\")
    configure_file([[${CMAKE_CURRENT_SOURCE_DIR}/systemd/qvtd.service.in]] \"\${unit}\" @ONLY)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${prefix}/lib/systemd/system/qvtd.service\")
    message(STATUS \"Installing: \${unit}\")")
install(FILES systemd/qvtd.sysusers DESTINATION lib/sysusers.d RENAME qvtd.conf)

if(QVT_TESTS)
    qvt_script_test(packaging_run_packages
        COMMAND tests/packaging/run_packages.sh "$<TARGET_FILE:qvtd>" "$<TARGET_FILE:qvtctl>")
    qvt_script_test(packaging_cmake COMMAND /usr/bin/python3 -B tests/packaging/test_cmake.py LABELS slow)
    qvt_script_test(packaging_dev_failures COMMAND tests/packaging/dev_failures.sh)
    qvt_script_test(packaging_docker_skip COMMAND tests/packaging/docker_skip.sh)
    qvt_script_test(packaging_manual COMMAND tests/packaging/manual.sh ${pages})
    qvt_script_test(packaging_systemd
        COMMAND tests/packaging/systemd.sh tools/packaging/systemd/qvtd.service.in tools/packaging/systemd/qvtd.sysusers)
endif()
