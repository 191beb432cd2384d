/* The kept changes of a cluster: a ring bounded by count, age and bytes. */
#ifndef QVT_SERVER_RECORD_HISTORY_H
#define QVT_SERVER_RECORD_HISTORY_H

#include "rules/limits.h"
#include "server/record/change.h"

/* The received_us of a change that was loaded from a store. The change's age counts from the next history_trim. */
#define HISTORY_UNDATED INT64_MIN

struct kept_change {
    struct change *change;
    int64_t received_us; /* monotonic, because change.time_us comes from a wall clock, which may step */
};

/* Invariants: the revisions are first_revision … first_revision + count - 1 without gap. Start from {0}. */
struct history {
    struct kept_change *ring;
    size_t capacity; /* 0 or a power of two */
    size_t start;
    size_t count;
    uint64_t first_revision;
    uint64_t bytes;
    bool undated; /* some change has HISTORY_UNDATED */
};

void history_deinit(struct history *history);

/* Makes room for `extra` more changes. NO_MEMORY. */
QVT_MUST_CHECK qvt_status history_reserve(struct history *history, size_t extra);

/* Adds a change and takes a reference to it. There must be room, and the change must follow the last one.
 * received_us is a monotonic time, or HISTORY_UNDATED. */
void history_push(struct history *history, struct change *change, int64_t received_us);

/* Drops the oldest changes that the limits do not allow at the monotonic time now_us; the newest stays. */
void history_trim(struct history *history, const struct cluster_limits *limits, int64_t now_us);

/* Drops the changes below the revision; the newest stays. */
void history_drop_below(struct history *history, uint64_t revision);

/* The history must not be empty. */
void history_drop_oldest(struct history *history);

/* The change with this revision, or NULL. Borrowed. */
struct change *history_at(const struct history *history, uint64_t revision);

#endif
