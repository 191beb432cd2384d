# pkg-config files and the CMake package of the two libraries; man pages and the systemd unit of the programs.
include(CMakePackageConfigHelpers)

# So that an installation works wherever --prefix put it.
file(RELATIVE_PATH QVT_PREFIX_FROM_PKGCONFIG "/${CMAKE_INSTALL_LIBDIR}/pkgconfig" "/")
string(REGEX REPLACE "/$" "" QVT_PREFIX_FROM_PKGCONFIG "${QVT_PREFIX_FROM_PKGCONFIG}")

set(qvt_needs gnutls nghttp2 uv z)
set(qvtrpc_needs protobuf-c ${qvt_needs})
if(NOT QVT_NANOPB_IS_ARCHIVE)
    list(APPEND qvt_needs protobuf-nanopb)
    set(QVT_NANOPB_FLAG " -lprotobuf-nanopb")
endif()
foreach(name IN ITEMS qvtrpc qvt)
    list(JOIN ${name}_needs " " archive_needs)
    if(TARGET ${name}_shared)
        target_link_libraries(${name}_static INTERFACE dep::gnutls dep::nghttp2 dep::uv dep::zlib Threads::Threads)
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

target_link_libraries(qvtrpc_static INTERFACE dep::protobuf_c)
target_link_libraries(qvtrpc_shared INTERFACE dep::protobuf_c_headers)

if(TARGET qvt_shared)
    install(FILES QvtSilo.cmake QvtSiloCheck.cmake DESTINATION "${CMAKE_INSTALL_LIBDIR}/cmake/qvt")
    # For the project around this one.
    include(QvtSilo.cmake)

    # For programs that link libqvt without installing it. pkg-config needs a backslash before each space in a path.
    string(REPLACE " " "\\ " build_libdir "${CMAKE_LIBRARY_OUTPUT_DIRECTORY}")
    string(REPLACE " " "\\ " build_sourcedir "${PROJECT_SOURCE_DIR}")
    configure_file(qvt-build.pc.in qvt-build.pc @ONLY)
    file(GENERATE OUTPUT "${CMAKE_LIBRARY_OUTPUT_DIRECTORY}/pkgconfig/qvt.pc" INPUT "${CMAKE_CURRENT_BINARY_DIR}/qvt-build.pc")
endif()

install(DIRECTORY "${PROJECT_SOURCE_DIR}/proto" DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt" FILES_MATCHING PATTERN "*.proto"
    PATTERN tracker EXCLUDE)

if(NOT QVT_PROGRAMS)
    return()
endif()

include(static.cmake)

if(CMAKE_CROSSCOMPILING AND NOT CMAKE_CROSSCOMPILING_EMULATOR)
    set(QVT_PROGRAMS_RUN_HERE OFF)
else()
    # CMake does not know of a cross build if it was only given another compiler.
    include(CheckCSourceRuns)
    check_c_source_runs("int main(void) { return 0; }" QVT_PROGRAMS_RUN_HERE)
endif()
if(QVT_PROGRAMS_RUN_HERE)
    include(manual.cmake)
else()
    message(STATUS "The man pages and completions are left out, because this machine cannot run the new programs. "
        "Set CMAKE_CROSSCOMPILING_EMULATOR to get them.")
endif()

install(FILES "${PROJECT_SOURCE_DIR}/docker/compose.qvt.yaml" DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt")
install(FILES "${PROJECT_SOURCE_DIR}/docker/prometheus/alerts.yaml" DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt/prometheus")
install(FILES "${PROJECT_SOURCE_DIR}/docker/grafana/dashboards/qvt.json" DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt/grafana")
install(FILES "${PROJECT_SOURCE_DIR}/examples/silo/silo.c" "${PROJECT_SOURCE_DIR}/examples/silo/CMakeLists.txt"
    DESTINATION "${CMAKE_INSTALL_DATADIR}/qvt/examples/silo")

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
        COMMAND tests/packaging/run_packages.sh "$<TARGET_FILE:qvtd>" "$<TARGET_FILE:qvtctl>" LABELS slow computing)
    qvt_script_test(packaging_cmake COMMAND ${QVT_PYTHON} tests/packaging/test_cmake.py --except Slow
        LABELS long soak computing SERIAL)
    qvt_script_test(packaging_cmake_slow COMMAND ${QVT_PYTHON} tests/packaging/test_cmake.py Slow LABELS soak computing SERIAL)
    qvt_script_test(packaging_dev_failures COMMAND tests/packaging/dev_failures.sh)
    qvt_script_test(packaging_dev_versions COMMAND tests/packaging/dev_versions.sh)
    qvt_script_test(packaging_dev_without_dpkg COMMAND tests/packaging/dev_without_dpkg.sh SERIAL)
    qvt_script_test(packaging_docker_report COMMAND tests/packaging/docker_report.sh)
    qvt_script_test(packaging_docker_skip COMMAND tests/packaging/docker_skip.sh)
    qvt_script_test(packaging_systemd
        COMMAND tests/packaging/systemd.sh tools/packaging/systemd/qvtd.service.in tools/packaging/systemd/qvtd.sysusers
        LABELS integration)
endif()
