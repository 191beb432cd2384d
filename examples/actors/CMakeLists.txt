# The proofs in tests/integration/homes link the same objects.
qvt_library(actors_host_parts SOURCES callers.c counter.c storage.c LINK qvt_shared dep::sqlite3
    INCLUDE "${CMAKE_SOURCE_DIR}/client/include")
qvt_program(actors_host SOURCES host.c LINK actors_host_parts)

qvt_program(actors_sender SOURCES sender.c LINK qvt_shared)
target_include_directories(actors_sender PRIVATE "${CMAKE_SOURCE_DIR}/client/include")
