#include "counter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "callers.h"
#include "storage.h"

enum { SCHEMA = 1, IDLE_MS = 120000 };

static qvt_status unpack_counter(struct counter *counter, const qvt_homed_state *packed)
{
    if (packed->schema != SCHEMA || packed->bytes.len != sizeof counter->state) {
        return QVT_INVALID_ARGUMENT;
    }
    memcpy(&counter->state, packed->bytes.data, sizeof counter->state);
    counter->etag = strtoll(packed->etag, NULL, 10);
    return QVT_OK;
}

static qvt_status restore_counter(qvt_homed_actor *actor, const qvt_homed_state *packed)
{
    struct counter *counter = calloc(1, sizeof *counter);
    if (counter == NULL) {
        return QVT_NO_MEMORY;
    }
    qvt_status status = packed != NULL ? unpack_counter(counter, packed) : storage_read(actor, counter);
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
    struct counter *counter = actor->object;
    struct counter next = *counter;
    if (request->number != ++next.state.last[request->sender]) {
        return storage_note_ignored(actor, request);
    }
    next.state.count++;
    qvt_status status = storage_write(actor, &next, request);
    if (status == QVT_OK) {
        *counter = next;
    }
    return status;
}

static qvt_status handle_message(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    const struct counter *counter = actor->object;
    const char *line = (const char *)message->bytes.data;
    struct request request;
    if (message->timer != NULL) {
        qvt_homed_retire(actor);
        return QVT_OK;
    }
    if (!callers_parse(&request, line)) {
        callers_answer(message->context, "bad", "FORMAT", line);
        return QVT_INVALID_ARGUMENT;
    }
    qvt_status status = count_once(actor, &request);
    if (status != QVT_OK) {
        callers_answer(message->context, "again", qvt_status_name(status), line);
        return status;
    }
    char count[24];
    snprintf(count, sizeof count, "%" PRId64, counter->state.count);
    callers_answer(message->context, request.number <= counter->state.last[request.sender] ? "ok" : "early", count,
                   line);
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
