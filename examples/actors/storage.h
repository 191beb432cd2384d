/* The counters in a SQLite file that all silos share, and a journal of every message that an actor got.
 * Any thread. If SQLite fails, the functions print why and return UNAVAILABLE or false. */
#ifndef ACTORS_STORAGE_H
#define ACTORS_STORAGE_H

#include "callers.h"
#include "qvt/homes.h"

struct counter {
    struct {
        int64_t count;
        int64_t last[SENDERS_MAX]; /* for each sender, the number of its last message that counted */
    } state;
    int64_t etag; /* how often the state was written */
};

/* Opens or makes the file. silo_id is for the journal, and is borrowed until storage_close. */
bool storage_open(const char *path, const char *silo_id);
void storage_close(void);

/* Leaves *counter as it is if the actor was never written. DATA_LOSS if the state has another size. */
qvt_status storage_read(const qvt_homed_actor *actor, struct counter *counter);

/* Writes the state and raises counter->etag. ABORTED if storage has another etag, or a higher term than the actor.
 * Unless cause is NULL, the same transaction adds it to the journal as "counted" or "refused". */
qvt_status storage_write(const qvt_homed_actor *actor, struct counter *counter, const struct request *cause);

/* Adds the request to the journal as "ignored". */
qvt_status storage_note_ignored(const qvt_homed_actor *actor, const struct request *request);

#endif
