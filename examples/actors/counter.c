/* The example's actor type, Counter. libqvt calls the four functions of counter_type, at the end of the file:
 * 1. restore_counter starts an actor. It takes the state that the previous silo has packed, or else reads it from
 *    storage.
 * 2. handle_message counts a message or sets a reminder. It writes the new state to storage before it answers the
 *    caller. It also handles the timers, which fire the reminder and retire an idle counter.
 * 3. save_counter writes the state, and packs it for the next silo.
 * 4. end_counter frees the counter.
 *
 * If a write fails, the counter keeps its old state, and the caller gets the answer "again". A reminder whose write
 * fails is tried again after RETRY_MS. */
#include "counter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "callers.h"
#include "storage.h"

enum { SCHEMA = 1, IDLE_MS = 120000, RETRY_MS = 1000 };

/* ---- the reminder: a timer whose time is in storage too ---- */

/* The wall clock is the only one that all silos share. */
static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* The timer repeats until the write that ends the reminder has succeeded. */
static qvt_status set_reminder_timer(qvt_homed_actor *actor, const struct counter *counter)
{
    int64_t left_ms = counter->state.remind_at_ms - now_ms();
    return qvt_homed_set_timer(actor, "reminder", left_ms > 0 ? (uint32_t)left_ms : 0, RETRY_MS);
}

static qvt_status write_counter(qvt_homed_actor *actor, struct counter next, const struct request *cause)
{
    qvt_status status = storage_write(actor, &next, cause);
    if (status == QVT_OK) {
        *(struct counter *)actor->object = next;
    }
    return status;
}

static qvt_status set_reminder(qvt_homed_actor *actor, int64_t delay_ms)
{
    struct counter next = *(struct counter *)actor->object;
    next.state.remind_at_ms = now_ms() + delay_ms;
    qvt_status status = write_counter(actor, next, NULL);
    if (status != QVT_OK) {
        return status;
    }
    return set_reminder_timer(actor, &next);
}

static qvt_status fire_reminder(qvt_homed_actor *actor)
{
    struct counter next = *(struct counter *)actor->object;
    next.state.remind_at_ms = 0;
    next.state.reminded++;
    qvt_status status = write_counter(actor, next, NULL);
    if (status != QVT_OK) {
        return status;
    }

    qvt_homed_cancel_timer(actor, "reminder");
    return qvt_homed_set_timer(actor, "idle", IDLE_MS, 0);
}

/* An empty message only starts the counter. restore_counter then sets its timer. */
static qvt_status wake_counter(void *data, const char *actor_type, const char *actor_id)
{
    return qvt_silo_post(*(qvt_silo **)data, actor_type, actor_id, qvt_slice_text(""), NULL);
}

qvt_status counters_wake(void *data, const qvt_unwoken_slots *slots)
{
    qvt_status status = QVT_OK;
    for (size_t i = 0; i < slots->count && status == QVT_OK; i++) {
        status = storage_list_reminders(slots->actor_type, slots->slots[i], wake_counter, data);
    }
    return status;
}

/* ---- the four functions ---- */

static qvt_status unpack_counter(struct counter *counter, const qvt_homed_state *packed)
{
    if (packed->schema != SCHEMA || packed->bytes.len != sizeof counter->state) {
        return QVT_INVALID_ARGUMENT;
    }
    memcpy(&counter->state, packed->bytes.data, sizeof counter->state);
    counter->etag = strtoll(packed->etag, NULL, 10);
    return QVT_OK;
}

/* Reads the counter from storage, and starts the timer of its reminder. */
static qvt_status load_counter(qvt_homed_actor *actor, struct counter *counter)
{
    qvt_status status = storage_read(actor, counter);
    if (status != QVT_OK || counter->state.remind_at_ms == 0) {
        return status;
    }
    return set_reminder_timer(actor, counter);
}

static qvt_status restore_counter(qvt_homed_actor *actor, const qvt_homed_state *packed)
{
    struct counter *counter = calloc(1, sizeof *counter);
    if (counter == NULL) {
        return QVT_NO_MEMORY;
    }

    qvt_status status;
    if (packed != NULL) {
        status = unpack_counter(counter, packed);
    } else {
        status = load_counter(actor, counter);
    }
    if (status != QVT_OK) {
        free(counter);
        return status;
    }

    actor->object = counter;
    return QVT_OK;
}

/* Senders repeat what was not acknowledged. Therefore a message counts only if it is the next one of its sender. */
static qvt_status count_once(qvt_homed_actor *actor, const struct request *request)
{
    struct counter next = *(struct counter *)actor->object;
    if (request->number != next.state.last[request->sender] + 1) {
        return storage_record_ignored(actor, request);
    }

    next.state.last[request->sender] = request->number;
    next.state.count++;
    return write_counter(actor, next, request);
}

/* A counter with a reminder stays, because a retired one has no timers. */
static qvt_status handle_timer(qvt_homed_actor *actor, const char *name)
{
    const struct counter *counter = actor->object;
    if (strcmp(name, "reminder") == 0) {
        return fire_reminder(actor);
    }
    if (counter->state.remind_at_ms == 0) {
        qvt_homed_retire(actor);
    }
    return QVT_OK;
}

static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    const struct counter *counter = actor->object;
    const char *line = (const char *)message->bytes.data;
    if (message->timer != NULL) {
        return handle_timer(actor, message->timer);
    }
    if (line[0] == '\0') {
        return QVT_OK; /* wake_counter has sent this message */
    }

    struct request request;
    bool is_reminder = callers_parse_reminder(&request, line);
    if (!is_reminder && !callers_parse(&request, line)) {
        callers_answer(message->context, "bad", "FORMAT", line);
        return QVT_INVALID_ARGUMENT;
    }

    qvt_status status;
    if (is_reminder) {
        status = set_reminder(actor, request.number);
    } else {
        status = count_once(actor, &request);
    }
    if (status != QVT_OK) {
        callers_answer(message->context, "again", qvt_status_name(status), line);
        return status;
    }

    char count[24];
    snprintf(count, sizeof count, "%" PRId64, counter->state.count);
    bool is_done = is_reminder || request.number <= counter->state.last[request.sender];
    callers_answer(message->context, is_done ? "ok" : "early", count, line);
    return qvt_homed_set_timer(actor, "idle", IDLE_MS, 0);
}

static qvt_status save_counter(qvt_homed_actor *actor)
{
    struct counter *counter = actor->object;
    qvt_status status = storage_write(actor, counter, NULL);
    if (status != QVT_OK) {
        return status;
    }

    char etag[24];
    snprintf(etag, sizeof etag, "%" PRId64, counter->etag);
    qvt_slice bytes = qvt_slice_make(&counter->state, sizeof counter->state);
    return qvt_homed_pack(actor, &(qvt_homed_state){.bytes = bytes, .etag = etag, .schema = SCHEMA});
}

static void end_counter(qvt_homed_actor *actor)
{
    free(actor->object);
}

const qvt_homed_type counter_type = {
    .actor_type = "Counter",
    .without_lease = QVT_WITHOUT_LEASE_STOP,
    .restore = restore_counter,
    .handle = handle_message,
    .save = save_counter,
    .end = end_counter,
};
