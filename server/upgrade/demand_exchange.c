/* Each tracker tells, for every caller of a question, how often it was asked in the last 10 minutes and in which window last.
 * The value of a tracker that has ended stays until it is 10 minutes old. */
#include "server/upgrade/demand_exchange.h"

#include "base/check.h"
#include "base/wire.h"

/* Fields of a value, a question and a caller. */
enum { TOLD_SINCE = 1, TOLD_LOST = 2, TOLD_QUESTIONS = 3 };
enum {
    QUESTION_TYPE = 1,
    QUESTION_VERSION = 2,
    QUESTION_RANGE = 3,
    QUESTION_MODE = 4,
    QUESTION_FINGERPRINT = 5,
    QUESTION_NO_OLDER = 6,
    QUESTION_CALLERS = 7
};
enum { CALLER_NAME = 1, CALLER_WINDOW = 2, CALLER_FINDS = 3 };

/* ---- tell ---- */

static qvt_status tell_caller(const struct demand_caller *caller, uint64_t finds, struct buf *out)
{
    size_t mark = 0;
    QVT_TRY(wire_open(out, QUESTION_CALLERS, &mark));
    QVT_TRY(wire_put_text(out, CALLER_NAME, caller->name));
    QVT_TRY(wire_put_uint(out, CALLER_WINDOW, (uint64_t)caller->window));
    QVT_TRY(wire_put_uint(out, CALLER_FINDS, finds));
    return wire_close(out, mark);
}

static qvt_status tell_question(const struct demand_question *question, struct buf *out)
{
    QVT_TRY(wire_put_text(out, QUESTION_TYPE, question->actor_type));
    QVT_TRY(wire_put_text(out, QUESTION_VERSION, question->version));
    QVT_TRY(wire_put_text(out, QUESTION_RANGE, question->range));
    QVT_TRY(wire_put_uint(out, QUESTION_MODE, question->mode));
    if (question->has_fingerprint) {
        QVT_TRY(wire_put_fixed64(out, QUESTION_FINGERPRINT, question->fingerprint));
    }
    return question->has_no_older ? wire_put_varint(out, QUESTION_NO_OLDER, question->no_older) : QVT_OK;
}

/* Tells nothing of a question that only other trackers were asked. */
static qvt_status tell_asked(const struct demand_asked *asked, int64_t wall_us, struct buf *out)
{
    size_t before = out->len;
    size_t mark = 0;
    bool has_callers = false;
    QVT_TRY(wire_open(out, TOLD_QUESTIONS, &mark));
    QVT_TRY(tell_question(&asked->question, out));
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        uint64_t finds = demand_own_finds(caller, wall_us);
        if (finds > 0) {
            QVT_TRY(tell_caller(caller, finds, out));
            has_callers = true;
        }
    }
    if (!has_callers) {
        out->len = before;
        return QVT_OK;
    }
    return wire_close(out, mark);
}

/* Once in each window, and at once when somebody asks a new question. */
static qvt_status tell(void *data, struct buf *out)
{
    struct demand *demand = data;
    const struct demand_asked *asked = NULL;
    int64_t wall_us = demand_now_us(demand);
    size_t cursor = 0;
    if (!demand->has_news && demand->told_window == demand_window(wall_us)) {
        return QVT_OK;
    }
    demand_begin_window(demand, demand_window(wall_us));
    QVT_TRY(wire_put_varint(out, TOLD_SINCE, (uint64_t)demand->since_us));
    QVT_TRY(wire_put_uint(out, TOLD_LOST, (uint64_t)demand->lost_us));
    while ((asked = demand_next(demand, &cursor)) != NULL) {
        QVT_TRY(tell_asked(asked, wall_us, out));
    }
    demand->has_news = false;
    demand->told_window = demand_window(wall_us);
    return QVT_OK;
}

/* ---- hear ---- */

/* Windows up to `last` are too old. */
static void hear_caller(struct demand *demand, const struct demand_question *question, qvt_slice message, int64_t last)
{
    qvt_slice name = qvt_slice_make(NULL, 0);
    int64_t window = 0;
    uint64_t finds = 0;
    struct wire_field field;
    while (wire_next(&message, &field)) {
        switch (field.number) {
        case CALLER_NAME: name = field.bytes; break;
        case CALLER_WINDOW: window = (int64_t)field.value; break;
        case CALLER_FINDS: finds = field.value; break;
        default: break;
        }
    }
    if (window <= last) {
        return;
    }
    struct demand_caller *caller = demand_caller(demand, question, name);
    if (caller != NULL) {
        caller->others_window = window > caller->others_window ? window : caller->others_window;
        caller->others_finds = (caller->is_heard ? caller->others_finds : 0) + finds;
        caller->is_heard = true;
    }
}

static void hear_question_field(struct demand_question *question, const struct wire_field *field)
{
    switch (field->number) {
    case QUESTION_TYPE: question->actor_type = field->bytes; break;
    case QUESTION_VERSION: question->version = field->bytes; break;
    case QUESTION_RANGE: question->range = field->bytes; break;
    case QUESTION_MODE: question->mode = (enum placement_mode)field->value; break;
    case QUESTION_FINGERPRINT:
        question->has_fingerprint = true;
        question->fingerprint = field->value;
        break;
    case QUESTION_NO_OLDER:
        question->has_no_older = true;
        question->no_older = field->value != 0;
        break;
    default: break;
    }
}

/* The callers come after the fields of the question. */
static void hear_question(struct demand *demand, qvt_slice message, int64_t last)
{
    struct demand_question question = {.mode = PLACEMENT_MODE_UNSPECIFIED};
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == QUESTION_CALLERS) {
            hear_caller(demand, &question, field.bytes, last);
        } else {
            hear_question_field(&question, &field);
        }
    }
}

static void hear_value(struct demand *demand, qvt_slice value, int64_t last)
{
    struct wire_field field;
    while (wire_next(&value, &field)) {
        int64_t time_us = (int64_t)field.value;
        if (field.number == TOLD_SINCE) {
            demand->others_since_us = time_us < demand->others_since_us ? time_us : demand->others_since_us;
        } else if (field.number == TOLD_LOST) {
            demand->others_lost_us = time_us > demand->others_lost_us ? time_us : demand->others_lost_us;
        } else if (field.number == TOLD_QUESTIONS) {
            hear_question(demand, field.bytes, last);
        }
    }
}

/* A caller that the others no longer name stays until its 10 minutes are over, because the store may have lost their values. */
static void begin_hearing(struct demand *demand)
{
    struct demand_caller *caller = NULL;
    size_t cursor = 0;
    demand->others_since_us = INT64_MAX;
    demand->others_lost_us = 0;
    while ((caller = table_next(&demand->callers, &cursor)) != NULL) {
        caller->is_heard = false;
    }
}

/* Values change once in a window, and are heard more often. */
static void hear(void *data, const struct store_soft *values, size_t count)
{
    struct demand *demand = data;
    int64_t last = demand_window(demand_now_us(demand)) - DEMAND_WINDOWS;
    uint64_t hash = count;
    for (size_t i = 0; i < count; i++) {
        hash = table_hash(values[i].value, hash);
    }
    if (hash == demand->heard_hash) {
        return;
    }
    demand->heard_hash = hash;
    begin_hearing(demand);
    for (size_t i = 0; i < count; i++) {
        hear_value(demand, values[i].value, last);
    }
}

const struct exchange_subject demand_exchange = {
    .key = "demand", .ttl_ms = DEMAND_TIME_US / 1000, .tell = tell, .hear = hear};
