/* Delivers every change of a cluster, in order and without a gap, across connections and trackers. */
#ifndef QVT_WATCH_H
#define QVT_WATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "qvt/answer.h"
#include "qvt/client.h"
#include "qvt/record.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A watch. Unless it resumes, it begins with a walk through all records that match: on_reset, on_record for each of
 * them, on_walk_end. Then on_change delivers the changes as they happen. What you knew before a walk is gone if it does
 * not come in the walk. During the walk, a record may come twice; the last one is the newest. If a record is deleted
 * meanwhile, on_removed says so.
 *
 * If the connection is lost or the tracker falls silent, the library connects again, to the next endpoint if necessary.
 * It goes on after the last position: the application gets on_interrupted and then the next change. A new walk begins
 * only if the tracker's history is another one, or no longer has the next change. */
typedef struct qvt_watch qvt_watch;

/* The beginning of a walk. Made by the library; later versions may append members. */
typedef struct qvt_watch_reset {
    qvt_position position; /* the records of the walk are at least as new as this */
    /* The tracker has a new store: its records were lost or replaced. Living silos register again within their lease
     * time. Until then, your old records may be better than the new ones. */
    bool is_new_store;
} qvt_watch_reset;

/* The callbacks may be NULL. They run on the background thread, and borrow what they get. */
typedef struct qvt_watch_options {
    uint32_t size; /* sizeof this struct */
    /* The filter. The watch delivers records that match at least one of the four lists, or everything if all are empty.
     * A filter by type also delivers the policies of these types. Every watch delivers the settings of the cluster. */
    const char *const *actor_types;
    size_t actor_type_count;
    const char *const *silo_ids;
    size_t silo_id_count;
    const char *const *actor_type_prefixes;
    size_t actor_type_prefix_count;
    const char *const *silo_id_prefixes;
    size_t silo_id_prefix_count;
    const qvt_position *resume_after; /* go on after this position; NULL: begin with a walk */
    /* If no message comes for this time, the library makes a new connection. Default 15000; should be above 4000,
     * because the tracker sends a message at least every 4 s. 0: never. */
    uint32_t silence_ms;
    bool acknowledges_by_hand; /* true: only qvt_watch_acknowledge acknowledges; false: the library acknowledges a
                                * message when its callback has returned */

    void (*on_reset)(void *data, const qvt_watch_reset *reset);
    void (*on_record)(void *data, const qvt_record *record);
    void (*on_removed)(void *data, const qvt_record_key *key);
    void (*on_walk_end)(void *data, const qvt_position *position);
    void (*on_change)(void *data, const qvt_change *change);
    /* Nothing else happened up to this position. */
    void (*on_progress)(void *data, const qvt_position *position);
    /* The stream ended, or could not begin. The library tries again by itself, with growing pauses. It does so even if
     * the tracker does not accept the caller, because credentials change, and if a proxy has no tracker behind it. */
    void (*on_interrupted)(void *data, const qvt_error *why);
    /* The last callback, called once.
     *   OK: qvt_watch_close was called.
     *   CANCELLED: the client was freed, and the watch with it.
     *   INVALID_ARGUMENT: the tracker does not accept the filter. You must still call qvt_watch_close, which then calls
     *   nothing. */
    void (*on_closed)(void *data, const qvt_error *error);
    void *data;
} qvt_watch_options;

/* clang-format off */
#define QVT_WATCH_OPTIONS_INIT                                   \
    {                                                            \
        /* size */                    sizeof(qvt_watch_options), \
        /* actor_types */             NULL,                      \
        /* actor_type_count */        0,                         \
        /* silo_ids */                NULL,                      \
        /* silo_id_count */           0,                         \
        /* actor_type_prefixes */     NULL,                      \
        /* actor_type_prefix_count */ 0,                         \
        /* silo_id_prefixes */        NULL,                      \
        /* silo_id_prefix_count */    0,                         \
        /* resume_after */            NULL,                      \
        /* silence_ms */              15000,                     \
        /* acknowledges_by_hand */    false,                     \
        /* on_reset */                NULL,                      \
        /* on_record */               NULL,                      \
        /* on_removed */              NULL,                      \
        /* on_walk_end */             NULL,                      \
        /* on_change */               NULL,                      \
        /* on_progress */             NULL,                      \
        /* on_interrupted */          NULL,                      \
        /* on_closed */               NULL,                      \
        /* data */                    NULL                       \
    }
/* clang-format on */

/* Begins a watch, and does not wait for the tracker. Options are copied. *out is set before the first callback, and is
 * closed by the caller. error may be NULL. INVALID_ARGUMENT for the size, NO_MEMORY, CANCELLED if the client is being
 * freed. */
QVT_API QVT_MUST_CHECK qvt_status qvt_client_watch(qvt_watch **out, qvt_client *client,
                                                   const qvt_watch_options *options, qvt_error *error);

/* Tells the tracker that you have applied every change up to the position. Later finds in this process use no older
 * state. NO_MEMORY, FAILED_PRECONDITION in a process that was forked after the client was made. */
QVT_API QVT_MUST_CHECK qvt_status qvt_watch_acknowledge(qvt_watch *watch, const qvt_position *position);

/* Ends the watch and frees it, without waiting. NULL is fine. In a callback: only on_closed follows. On another thread:
 * one callback may still be running. In a process that was forked after the client was made: does nothing. */
QVT_API void qvt_watch_close(qvt_watch *watch);

#ifdef __cplusplus
}
#endif

#endif
