qvt_require(gnutls nanopb uv zlib)

qvt_library(qvt_client
    SOURCES
        cache/answers.c
        cache/cache.c
        cache/cached_cluster.c
        cache/cached_query.c
        cache/cached_service.c
        cache/cached_silo.c
        cache/demand.c
        cache/feed.c
        cache/find.c
        cache/found.c
        cache/host_list.c
        cache/lookup.c
        cache/own_calls.c
        cache/pick.c
        cache/readers.c
        cache/relay.c
        cache/remembered.c
        cache/remote_find.c
        cache/repeated_find.c
        cache/result.c
        cache/routes.c
        cache/same_routes.c
        cache/silence.c
        cache/spares.c
        cache/type_members.c
        cache/type_table.c
        client_new.c
        codec/binder.c
        codec/decode.c
        codec/pack.c
        codec/enum_checks.c
        codec/field_tables.c
        codec/silo_copy.c
        codec/silo_messages.c
        codec/watch_message.c
        core/actor_calls.c
        core/actor_census.c
        core/call.c
        core/call_counts.c
        core/call_report.c
        core/capabilities.c
        core/channel.c
        core/client.c
        core/error_log.c
        core/facts.c
        core/fork_count.c
        core/fork_log.c
        core/headers.c
        core/id_owner.c
        core/lease.c
        core/link.c
        core/log.c
        core/loop.c
        core/method_counts.c
        core/options.c
        core/plain_token.c
        core/query.c
        core/reconnect.c
        core/registration.c
        core/remote_call.c
        core/silo.c
        core/tracker_error.c
        core/watch.c
        core/write_queue.c
        host/activity.c
        host/homes/actor.c
        host/homes/chunks.c
        host/homes/homes.c
        host/homes/host.c
        host/homes/identity.c
        host/homes/lock_file.c
        host/homes/load.c
        host/homes/packet.c
        host/homes/peers.c
        host/homes/slot.c
        host/homes/survey.c
        host/homes/targets.c
        host/life/callback_thread.c
        host/life/life.c
        host/life/signals.c
        host/life/silo_thread.c
        host/mailbox.c
        host/modules.c
        local/call.c
        local/cluster.c
        local/homes.c
        local/read.c
        local/transport.c
        local/watch.c
        local/write.c
    INCLUDE "${PROJECT_SOURCE_DIR}/client/include"
    LINK qvt_base qvt_rules qvt_messages_nanopb qvt_tables dep::gnutls dep::nanopb dep::uv dep::zlib)

# The library is optimised for size. The files that each find or each call of an actor runs through are optimised for speed.
target_compile_options(qvt_client PRIVATE "$<$<CONFIG:RelWithDebInfo>:-Os>")
set_source_files_properties(host/activity.c cache/lookup.c core/call_counts.c cache/find.c host/mailbox.c
    cache/cached_query.c cache/pick.c cache/readers.c cache/result.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-O2>")

# The runtime inside stays inside, so that a program may link libqvtrpc too.
set(exports qvt_activity_* qvt_actor_* qvt_call_options_* qvt_capabilities_* qvt_client_* qvt_deactivation_* qvt_declared_* qvt_drop_* qvt_empty_* qvt_error_* qvt_find_* qvt_homed_* qvt_homes_* qvt_life_* qvt_mailbox_* qvt_module_* qvt_registration_* qvt_routes_* qvt_silo_* qvt_slice_* qvt_status_* qvt_watch_*)
set(parts qvt_client qvt_rules qvt_messages_nanopb qvt_tables qvt_rpc qvt_base)
qvt_shared(qvt PARTS ${parts} LINK dep::gnutls dep::nghttp2 dep::uv dep::zlib dep::nanopb HEADERS ../include EXPORTS ${exports})
if(QVT_NANOPB_IS_ARCHIVE)
    qvt_archive(qvt PARTS ${parts} ABSORB dep::nanopb EXPORTS ${exports})
else()
    qvt_archive(qvt PARTS ${parts} EXPORTS ${exports})
    target_link_libraries(qvt_static INTERFACE "${QVT_NANOPB_LIBRARY}")
endif()
