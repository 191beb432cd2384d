qvt_library(qvt_base
    SOURCES
        advice.c
        amount.c
        arena.c
        base64.c
        blob.c
        buf.c
        check.c
        clock.c
        deadlines.c
        descriptors.c
        encode.c
        entropy.c
        environment.c
        error.c
        file_lock.c
        file_stamp.c
        folders.c
        hex.c
        histogram.c
        log.c
        message.c
        mistyped_variables.c
        percent.c
        portable.c
        secret_file.c
        secrets.c
        status.c
        stderr_queue.c
        table.c
        text_source.c
        thread.c
        trace.c
        trim.c
        typos.c
        utf8.c
        wire.c
        wire_list.c
    # For the generated field numbers and enums. These headers need no library.
    INCLUDE "${PROJECT_SOURCE_DIR}/generated/qvt"
    LINK dep::protobuf_c_headers Threads::Threads)
set_source_files_properties(portable.c PROPERTIES COMPILE_DEFINITIONS "${QVT_LIBC_DEFINITIONS}")

# Small, because these run when a process starts, or only seldom.
set_source_files_properties(amount.c secret_file.c stderr_queue.c text_source.c thread.c trim.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-Os>")
