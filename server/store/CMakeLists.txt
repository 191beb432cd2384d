qvt_require(uv sqlite3 hiredis)

foreach(name IN ITEMS script try_append)
    set(script "${CMAKE_CURRENT_SOURCE_DIR}/redis/${name}.lua")
    set(embedded "${CMAKE_CURRENT_BINARY_DIR}/redis_${name}.c")
    add_custom_command(OUTPUT "${embedded}"
        COMMAND "${CMAKE_COMMAND}" "-DINPUT=${script}" "-DOUTPUT=${embedded}" -DHEADER=server/store/redis/script.h
                -DNAME=redis_${name} -P "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        DEPENDS "${script}" "${PROJECT_SOURCE_DIR}/tools/cmake/embed.cmake"
        VERBATIM)
    list(APPEND embedded_scripts "${embedded}")
endforeach()

qvt_library(qvt_store
    SOURCES
        changes.c
        leases.c
        local.c
        memory.c
        published.c
        redis/append.c
        redis/began.c
        redis/call.c
        redis/command.c
        redis/conn.c
        redis/credentials.c
        redis/durability.c
        redis/encoding.c
        redis/errors.c
        redis/follow.c
        redis/greeting.c
        redis/lease_views.c
        redis/leases.c
        redis/list.c
        redis/load.c
        redis/membership.c
        redis/nodes.c
        redis/operations.c
        redis/redis.c
        redis/replication.c
        redis/sentinels.c
        redis/stream.c
        redis/survey.c
        redis/url.c
        redis/values.c
        sqlite/check.c
        sqlite/checkpoint.c
        sqlite/file.c
        sqlite/log.c
        sqlite/monitor.c
        sqlite/reserve.c
        sqlite/saved.c
        sqlite/sqlite.c
        sqlite/stamp.c
        store.c
        ${embedded_scripts}
    LINK qvt_propose qvt_rpc qvt_base dep::uv dep::sqlite3 dep::hiredis)
