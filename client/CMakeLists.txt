qvt_require(gnutls nanopb uv zlib)

qvt_library(qvt_client
    SOURCES
        host/activity.c
        host/activity_clean.c
        host/activity_list.c
        core/actor_census.c
        cache/cache.c
        cache/feed.c
        cache/lookup.c
        cache/publish.c
        core/call.c
        core/call_counts.c
        core/call_report.c
        core/capabilities.c
        core/client.c
        codec/decode.c
        codec/encode.c
        core/facts.c
        cache/find.c
        core/fork_count.c
        cache/found.c
        core/headers.c
        core/heartbeat.c
        core/holder.c
        host/homes/actor.c
        host/homes/chunks.c
        host/homes/homes.c
        host/homes/host.c
        host/homes/identity.c
        host/homes/move.c
        host/homes/packet.c
        host/homes/peers.c
        host/homes/slot.c
        host/homes/survey.c
        host/homes/timer.c
        host/homes/tracker.c
        host/homes/turn.c
        host/homes/types.c
        core/init.c
        core/last_reports.c
        core/lease.c
        core/link.c
        host/life/life.c
        host/life/drain.c
        host/life/follow.c
        host/life/hand.c
        host/life/homes.c
        host/life/predecessor.c
        host/life/run.c
        host/life/signals.c
        local/call.c
        local/cluster.c
        local/homes.c
        local/read.c
        local/silo.c
        local/stream.c
        local/watch.c
        local/write.c
        core/log.c
        core/loop.c
        host/mailbox.c
        cache/mirror.c
        host/life/modules.c
        core/options.c
        cache/prepared.c
        cache/pursuit.c
        core/query.c
        cache/question.c
        cache/readers.c
        codec/record_decode.c
        core/registration.c
        core/registration_encode.c
        cache/result.c
        codec/rollout_state.c
        cache/silence.c
        core/silo.c
        codec/silo_copy.c
        codec/silo_messages.c
        core/stream.c
        core/text_map.c
        core/tracker_error.c
        cache/type_table.c
        core/unary.c
        cache/version_list.c
        core/watch.c
        codec/watch_message.c
        core/watch_stream.c
        core/write_queue.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/include"
    LINK qvt_base qvt_rules qvt_messages_nanopb qvt_tables dep::gnutls dep::nanopb dep::uv dep::zlib)

# Small, but for what every call of an application runs through.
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
