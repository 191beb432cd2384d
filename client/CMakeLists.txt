qvt_require(gnutls nanopb uv zlib)

file(GLOB_RECURSE client_sources CONFIGURE_DEPENDS client_new.c core/*.c codec/*.c cache/*.c local/*.c host/*.c)
qvt_library(qvt_client
    SOURCES ${client_sources}
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/include"
    LINK qvt_base qvt_rules qvt_messages_nanopb qvt_tables dep::gnutls dep::nanopb dep::uv dep::zlib)

# The library is optimised for size. The files that each find or each call of an actor runs through are optimised for speed.
target_compile_options(qvt_client PRIVATE "$<$<CONFIG:RelWithDebInfo>:-Os>")
set_source_files_properties(host/activity.c cache/lookup.c core/call_counts.c cache/find.c host/mailbox.c cache/prepared.c
    cache/question.c cache/readers.c cache/result.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-O2>")

# The runtime inside stays inside, so that a program may link libqvtrpc too.
set(exports qvt_activity_* qvt_actor_* qvt_call_options_* qvt_capabilities_* qvt_client_* qvt_deactivation_* qvt_declared_* qvt_drop_* qvt_empty_* qvt_error_* qvt_find_* qvt_homed_* qvt_homes_* qvt_life_* qvt_mailbox_* qvt_module_* qvt_registration_* qvt_silo_* qvt_slice_* qvt_status_* qvt_watch_*)
set(parts qvt_client qvt_rules qvt_messages_nanopb qvt_tables qvt_rpc qvt_base)
qvt_shared(qvt PARTS ${parts} LINK dep::gnutls dep::nghttp2 dep::uv dep::zlib dep::nanopb HEADERS include EXPORTS ${exports})
qvt_archive(qvt PARTS ${parts} ABSORB dep::nanopb EXPORTS ${exports})

if(QVT_PROGRAMS)
    add_subdirectory(cli)
endif()
