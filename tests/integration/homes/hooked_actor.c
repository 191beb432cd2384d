/* The functions of the counter, with events and faults. Messages that begin with "!" are orders for the hooks. */
#include "hooks.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "examples/actors/counter.h"
#include "examples/actors/storage.h"

enum { STATE_BYTES = sizeof((struct counter){0}).state };

struct actor_faults actor_faults;

void print_event(const char *kind, const qvt_homed_actor *actor, const char *format, ...)
{
    struct timespec now;
    va_list values;
    clock_gettime(CLOCK_MONOTONIC, &now);
    flockfile(stdout);
    printf("{\"kind\":\"%s\",\"time\":%ld.%09ld,", kind, (long)now.tv_sec, now.tv_nsec);
    if (actor != NULL) {
        printf("\"type\":\"%s\",\"term\":%" PRIu64 ",\"id\":\"", actor->actor_type, actor->term);
        for (const unsigned char *at = (const unsigned char *)actor->actor_id; *at != 0; at++) {
            printf(*at < ' ' || *at == '"' || *at == '\\' ? "\\u%04x" : "%c", *at);
        }
        printf("\",");
    }
    va_start(values, format);
    vprintf(format, values);
    va_end(values);
    puts("}");
    fflush(stdout);
    funlockfile(stdout);
}

static qvt_status print_done(const qvt_homed_actor *actor, const char *function, qvt_status status)
{
    print_event("done", actor, "\"of\":\"%s\",\"status\":\"%s\"", function, qvt_status_name(status));
    return status;
}

/* The period is prime, so a chunk at a wrong offset shows. */
static uint8_t padding_at(size_t offset)
{
    return (uint8_t)(offset % 251);
}

qvt_status __wrap_qvt_homed_pack(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    size_t size = STATE_BYTES + (size_t)actor_faults.padding;
    uint8_t *bytes = malloc(size);
    if (bytes == NULL) {
        abort();
    }
    memcpy(bytes, state->bytes.data, STATE_BYTES);
    for (size_t i = STATE_BYTES; i < size; i++) {
        bytes[i] = padding_at(i);
    }
    qvt_status status = __real_qvt_homed_pack(actor, &(qvt_homed_state){{bytes, size}, state->etag, state->schema});
    free(bytes);
    return status;
}

static qvt_status restore_hooked(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    qvt_homed_state plain = state != NULL ? *state : (qvt_homed_state){0};
    size_t intact = 0;
    for (size_t i = STATE_BYTES; i < plain.bytes.len; i++) {
        intact += plain.bytes.data[i] == padding_at(i);
    }
    plain.bytes.len -= intact;
    print_event("restore", actor, "\"source\":\"%s\",\"padding\":%zu", state != NULL ? "packet" : "storage", intact);
    bool fails = actor_faults.failing_starts-- > 0;
    return print_done(actor, "restore",
                      fails ? QVT_UNAVAILABLE : counter_type.restore(actor, state != NULL ? &plain : NULL));
}

/* "!block", "!cancel NAME" or "!timer DELAY-MS PERIOD-MS NAME" */
static qvt_status obey_message(qvt_homed_actor *actor, const char *order)
{
    if (strcmp(order, "!block") == 0) {
        print_event("blocked", NULL, "\"term\":%" PRIu64, actor->term);
        while (sem_wait(&actor_faults.unblocked) != 0) {}
    } else if (strncmp(order, "!cancel ", 8) == 0) {
        qvt_homed_cancel_timer(actor, order + 8);
    } else {
        char *rest;
        uint32_t delay_ms = (uint32_t)strtoul(order + strlen("!timer"), &rest, 10);
        uint32_t period_ms = (uint32_t)strtoul(rest, &rest, 10);
        return qvt_homed_set_timer(actor, rest + 1, delay_ms, period_ms);
    }
    return QVT_OK;
}

static qvt_status handle_hooked(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    if (message->timer != NULL) {
        bool is_counters = strcmp(message->timer, "idle") == 0 || strcmp(message->timer, "reminder") == 0;
        print_event("timer", actor, "\"name\":\"%s\"", message->timer);
        return print_done(actor, "timer", is_counters ? counter_type.handle(actor, message) : QVT_OK);
    }
    const char *text = (const char *)message->bytes.data;
    print_event("handle", actor, "\"stamp\":\"%s\"", stamp_of(message->bytes));
    return print_done(actor, "handle",
                      text[0] == '!' ? obey_message(actor, text) : counter_type.handle(actor, message));
}

static qvt_status save_hooked(qvt_homed_actor *actor)
{
    bool fails = actor_faults.failing_saves-- > 0;
    print_event("save", actor, "\"fails\":%d", fails);
    return print_done(actor, "save", fails ? QVT_UNAVAILABLE : counter_type.save(actor));
}

static void end_hooked(qvt_homed_actor *actor)
{
    print_event("end", actor, "\"count\":%" PRId64, ((const struct counter *)actor->object)->state.count);
    counter_type.end(actor);
}

qvt_homed_type hooked_type(const char *name, qvt_without_lease without_lease)
{
    return (qvt_homed_type){name, without_lease, restore_hooked, handle_hooked, save_hooked, end_hooked};
}
