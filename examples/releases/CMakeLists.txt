foreach(program IN ITEMS silo sender)
    qvt_program(releases_${program} SOURCES ${program}.c LINK qvt_shared)
    target_include_directories(releases_${program} PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
endforeach()
