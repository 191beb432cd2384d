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
        int64_t remind_at_ms;      /* by the wall clock; 0: no reminder is set */
        int64_t reminded;          /* how many reminders have fired */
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

/* Calls wake for each actor of the slot that has a reminder, until one call fails. wake must not use the storage. */
qvt_status storage_list_reminders(const char *actor_type, uint32_t slot,
                                  qvt_status (*wake)(void *data, const char *actor_type, const char *actor_id),
                                  void *data);

/* Adds the request to the journal as "ignored". */
qvt_status storage_record_ignored(const qvt_homed_actor *actor, const struct request *request);

#endif
