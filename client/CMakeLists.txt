qvt_require(gnutls nanopb uv zlib)

qvt_library(qvt_client
    SOURCES
        src/activity.c
        src/activity_clean.c
        src/activity_list.c
        src/actor_census.c
        src/cache.c
        src/cache_feed.c
        src/cache_find.c
        src/cache_publish.c
        src/call.c
        src/call_counts.c
        src/call_report.c
        src/capabilities.c
        src/client.c
        src/decode.c
        src/encode.c
        src/facts.c
        src/find.c
        src/fork_count.c
        src/found.c
        src/headers.c
        src/heartbeat.c
        src/holder.c
        src/homes/actor.c
        src/homes/chunks.c
        src/homes/homes.c
        src/homes/host.c
        src/homes/identity.c
        src/homes/move.c
        src/homes/packet.c
        src/homes/peers.c
        src/homes/slot.c
        src/homes/survey.c
        src/homes/timer.c
        src/homes/tracker.c
        src/homes/turn.c
        src/homes/types.c
        src/init.c
        src/last_reports.c
        src/lease.c
        src/link.c
        src/life.c
        src/life_drain.c
        src/life_follow.c
        src/life_hand.c
        src/life_homes.c
        src/life_predecessor.c
        src/life_run.c
        src/life_signals.c
        src/local/call.c
        src/local/cluster.c
        src/local/homes.c
        src/local/read.c
        src/local/silo.c
        src/local/stream.c
        src/local/watch.c
        src/local/write.c
        src/log.c
        src/loop.c
        src/mailbox.c
        src/mirror.c
        src/modules.c
        src/options.c
        src/prepared.c
        src/pursuit.c
        src/query.c
        src/question.c
        src/readers.c
        src/record_decode.c
        src/registration.c
        src/registration_encode.c
        src/result.c
        src/rollout_state.c
        src/silence.c
        src/silo.c
        src/silo_copy.c
        src/silo_messages.c
        src/stream.c
        src/text_map.c
        src/tracker_error.c
        src/type_table.c
        src/unary.c
        src/version_list.c
        src/watch.c
        src/watch_message.c
        src/watch_stream.c
        src/write_queue.c
    INCLUDE "${CMAKE_CURRENT_SOURCE_DIR}/include"
    LINK qvt_base qvt_rules qvt_messages_nanopb qvt_tables dep::gnutls dep::nanopb dep::uv dep::zlib)

# Small, but for what every call of an application runs through.
target_compile_options(qvt_client PRIVATE "$<$<CONFIG:RelWithDebInfo>:-Os>")
set_source_files_properties(src/activity.c src/cache_find.c src/call_counts.c src/find.c src/mailbox.c src/prepared.c
    src/question.c src/readers.c src/result.c
    PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:-O2>")

# The runtime inside stays inside, so that a program may link libqvtrpc too.
set(exports qvt_activity_* qvt_actor_* qvt_call_options_* qvt_capabilities_* qvt_client_* qvt_deactivation_* qvt_declared_* qvt_drop_* qvt_empty_* qvt_error_* qvt_find_* qvt_homed_* qvt_homes_* qvt_life_* qvt_mailbox_* qvt_module_* qvt_registration_* qvt_silo_* qvt_slice_* qvt_status_* qvt_watch_*)
set(parts qvt_client qvt_rules qvt_messages_nanopb qvt_tables qvt_rpc qvt_base)
qvt_shared(qvt PARTS ${parts} LINK dep::gnutls dep::nghttp2 dep::uv dep::zlib dep::nanopb HEADERS include EXPORTS ${exports})
qvt_archive(qvt PARTS ${parts} ABSORB dep::nanopb EXPORTS ${exports})

if(QVT_PROGRAMS)
    add_subdirectory(cli)
endif()
