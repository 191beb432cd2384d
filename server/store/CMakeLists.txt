qvt_require(uv sqlite3 hiredis)

set(script "${CMAKE_CURRENT_SOURCE_DIR}/redis/script.lua")
set(embedded "${CMAKE_CURRENT_BINARY_DIR}/redis_script.c")
add_custom_command(OUTPUT "${embedded}"
    COMMAND "${CMAKE_COMMAND}" "-DINPUT=${script}" "-DOUTPUT=${embedded}" -DHEADER=server/store/redis/script.h
            -DNAME=redis_script -P "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
    DEPENDS "${script}" "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
    VERBATIM)

qvt_library(qvt_store
    SOURCES
        changes.c
        leases.c
        local.c
        memory.c
        redis/append.c
        redis/append_encode.c
        redis/call.c
        redis/command.c
        redis/conflict.c
        redis/conn.c
        redis/connect.c
        redis/credentials.c
        redis/follow.c
        redis/forget.c
        redis/greet.c
        redis/head.c
        redis/lease_views.c
        redis/leases.c
        redis/list.c
        redis/load.c
        redis/redis.c
        redis/sentinels.c
        redis/soft.c
        redis/stream.c
        redis/encoding.c
        redis/url.c
        soft.c
        sqlite/sqlite.c
        sqlite/append.c
        sqlite/file.c
        sqlite/forget.c
        sqlite/load.c
        sqlite/open.c
        sqlite/read.c
        store.c
        "${embedded}"
    LINK qvt_propose qvt_rpc qvt_base dep::uv dep::sqlite3 dep::hiredis)
