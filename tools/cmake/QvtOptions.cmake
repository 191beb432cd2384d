# Language level, build types, sanitizers and output folders, for every target of the project.

option(QVT_PROGRAMS "Build the programs and examples too, not only the libraries" ${PROJECT_IS_TOP_LEVEL})
option(QVT_WERROR "Warnings are errors" OFF)
set(QVT_SANITIZE "" CACHE STRING "Sanitizers, as -fsanitize= takes them: address,undefined or thread")
option(QVT_TESTS "Build the tests" OFF)
option(QVT_COVERAGE "Instrument for gcov" OFF)
option(QVT_FUZZ "Build the libFuzzer targets (clang only)" OFF)

if(QVT_TESTS)
    # Some tests compile the headers as C++.
    include(CheckLanguage)
    check_language(CXX)
    if(CMAKE_CXX_COMPILER)
        enable_language(CXX)
    endif()
endif()

get_property(QVT_MULTI_CONFIG GLOBAL PROPERTY GENERATOR_IS_MULTI_CONFIG)
if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    if(NOT CMAKE_BUILD_TYPE AND NOT QVT_MULTI_CONFIG)
        set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
    endif()
else()
    option(QVT_INSTALL "Build all of qvt with the project around it, and install it with that project" OFF)
    if(NOT QVT_INSTALL)
        # Only what the project around it links is built, and nothing is installed.
        set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
    endif()
endif()

set(CMAKE_C_STANDARD 17)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)

# QVT_ASSERT stays on in every build, so NDEBUG is never defined.
foreach(config IN ITEMS RELEASE RELWITHDEBINFO MINSIZEREL)
    foreach(language IN ITEMS C CXX)
        string(REGEX REPLACE " *-DNDEBUG" "" CMAKE_${language}_FLAGS_${config} "${CMAKE_${language}_FLAGS_${config}}")
    endforeach()
endforeach()

# uv.h needs pthread_rwlock_t, which strict C17 hides without it.
add_compile_definitions(_POSIX_C_SOURCE=200809L)
add_compile_options(
    "-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/="
    "$<$<CONFIG:Debug>:-fno-omit-frame-pointer>"
    -fstack-protector-strong
)

if(QVT_SANITIZE)
    add_compile_options("-fsanitize=${QVT_SANITIZE}" -fno-sanitize-recover=all)
    add_link_options("-fsanitize=${QVT_SANITIZE}")
endif()
if(QVT_FUZZ)
    add_compile_options(-fsanitize=fuzzer-no-link)
endif()
if(QVT_COVERAGE)
    add_compile_options(--coverage)
    add_link_options(--coverage)
endif()

# Generators that build several configurations in one folder give each a folder of its own in bin/ and lib/.
set(QVT_CONFIG_DIR "$<$<BOOL:${QVT_MULTI_CONFIG}>:/$<CONFIG>>")
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin${QVT_CONFIG_DIR}")
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/lib${QVT_CONFIG_DIR}")
set(QVT_MODULE_DIR "${PROJECT_BINARY_DIR}/modules")
set(QVT_TEST_DIR "${PROJECT_BINARY_DIR}/tests/bin")
