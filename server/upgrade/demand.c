/* Counts who asks which question, in 60 windows of 10 s.
 *
 * Each tracker tells the others once a window how often each caller asked in the last 10 minutes, and at once when a
 * caller is new. What an ended tracker told stays until it is 10 minutes old. Callers that asked nothing for 10
 * minutes are forgotten.
 *
 * If there are too many callers, new ones are counted without their names. If a find cannot be counted at all, or
 * the wall clock steps, the demand is unknown for the next 10 minutes. */
#include "server/upgrade/demand.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/tracker/v1/exchange.fields.h"

/* ---- look-up ---- */

static bool is_same(const struct demand_question *a, const struct demand_question *b)
{
    return qvt_slice_equal(a->actor_type, b->actor_type) && qvt_slice_equal(a->version, b->version) &&
           qvt_slice_equal(a->range, b->range) && a->mode == b->mode && a->has_fingerprint == b->has_fingerprint &&
           a->fingerprint == b->fingerprint && a->has_no_older == b->has_no_older && a->no_older == b->no_older;
}

static bool matches_question(const void *item, const void *key)
{
    return is_same(&((const struct demand_asked *)item)->question, key);
}

static uint64_t hash_question(const struct demand_question *question)
{
    uint64_t flags = (uint64_t)question->mode << 3 | (question->has_fingerprint ? 4 : 0) |
                     (question->has_no_older ? 2 : 0) | (question->no_older ? 1 : 0);
    uint64_t hash = table_hash(question->actor_type, flags ^ question->fingerprint);
    return table_hash(question->range, table_hash(question->version, hash));
}

struct caller_key {
    const struct demand_asked *asked;
    qvt_slice name;
};

static bool matches_caller(const void *item, const void *key)
{
    const struct demand_caller *caller = item;
    const struct caller_key *wanted = key;
    return caller->asked == wanted->asked && qvt_slice_equal(caller->name, wanted->name);
}

/* ---- adding and forgetting ---- */

static qvt_slice keep_text(uint8_t **at, qvt_slice text)
{
    uint8_t *kept = *at;
    if (text.len > 0) {
        memcpy(kept, text.data, text.len);
    }
    *at += text.len;
    return qvt_slice_make(kept, text.len);
}

static struct demand_asked *new_question(struct demand *demand, const struct demand_question *question, uint64_t hash)
{
    size_t text_len = question->actor_type.len + question->version.len + question->range.len;
    struct demand_asked *asked =
        table_reserve(&demand->questions, 1) == QVT_OK ? malloc(sizeof *asked + text_len) : NULL;
    if (asked == NULL) {
        return NULL;
    }
    uint8_t *text = (uint8_t *)(asked + 1);
    *asked = (struct demand_asked){.question = *question, .hash = hash};
    asked->question.actor_type = keep_text(&text, question->actor_type);
    asked->question.version = keep_text(&text, question->version);
    asked->question.range = keep_text(&text, question->range);
    table_add(&demand->questions, hash, asked);
    return asked;
}

static void drop_question_if_unused(struct demand *demand, struct demand_asked *asked)
{
    if (asked->callers == NULL) {
        table_remove(&demand->questions, asked->hash, asked);
        free(asked);
    }
}

static struct demand_caller *new_caller(struct demand *demand, struct demand_asked *asked, qvt_slice name,
                                        uint64_t hash)
{
    struct demand_caller *caller =
        table_reserve(&demand->callers, 1) == QVT_OK ? calloc(1, sizeof *caller + name.len) : NULL;
    if (caller == NULL) {
        return NULL;
    }
    uint8_t *text = (uint8_t *)(caller + 1);
    caller->name = keep_text(&text, name);
    caller->asked = asked;
    caller->hash = hash;
    caller->next = asked->callers;
    asked->callers = caller;
    table_add(&demand->callers, hash, caller);
    return caller;
}

/* The caller of the question, made when missing. If too many are kept, the one without a name. NULL: no room. */
static struct demand_caller *demand_caller(struct demand *demand, const struct demand_question *question,
                                           qvt_slice name)
{
    uint64_t hash = hash_question(question);
    struct demand_asked *asked = table_find(&demand->questions, hash, matches_question, question);
    if (asked == NULL) {
        asked = demand->callers.count < 2 * DEMAND_CALLERS_MAX ? new_question(demand, question, hash) : NULL;
    }
    if (asked == NULL) {
        return NULL;
    }
    struct caller_key key = {asked, name};
    uint64_t caller_hash = table_hash(name, hash);
    struct demand_caller *caller = table_find(&demand->callers, caller_hash, matches_caller, &key);
    if (caller == NULL && name.len > 0 && demand->callers.count >= DEMAND_CALLERS_MAX) {
        key.name = qvt_slice_make(NULL, 0);
        caller_hash = table_hash(key.name, hash);
        caller = table_find(&demand->callers, caller_hash, matches_caller, &key);
    }
    if (caller == NULL) {
        caller = new_caller(demand, asked, key.name, caller_hash);
        drop_question_if_unused(demand, asked);
    }
    return caller;
}

/* Forgets the callers who asked nothing in the windows up to `last`. */
static struct demand_caller *keep_recent(struct demand *demand, struct demand_caller *callers, int64_t last)
{
    struct demand_caller *kept = NULL;
    struct demand_caller *next = NULL;
    for (struct demand_caller *caller = callers; caller != NULL; caller = next) {
        next = caller->next;
        if (caller->window > last || caller->others_window > last) {
            caller->next = kept;
            kept = caller;
        } else {
            table_remove(&demand->callers, caller->hash, caller);
            free(caller);
        }
    }
    return kept;
}

/* Removing a question may move another one into its slot, so that slot is looked at again. */
static void forget_until(struct demand *demand, int64_t last)
{
    struct demand_asked *asked = NULL;
    size_t cursor = 0;
    while ((asked = table_next(&demand->questions, &cursor)) != NULL) {
        asked->callers = keep_recent(demand, asked->callers, last);
        cursor -= asked->callers == NULL ? 1 : 0;
        drop_question_if_unused(demand, asked);
    }
}

/* ---- life ---- */

#define CLOCK_STEP_US INT64_C(60000000)

static void begin_anew(struct demand *demand, int64_t wall_us)
{
    forget_until(demand, INT64_MAX);
    demand->since_us = demand->lost_us = wall_us;
    demand->heard_hash = 0;
}

void demand_begin_anew(struct demand *demand)
{
    begin_anew(demand, demand_now_us(demand));
}

int64_t demand_now_us(struct demand *demand)
{
    int64_t wall_us = store_wall_us(demand->exchange.store);
    int64_t gap_us = wall_us - store_monotonic_us(demand->exchange.store);
    int64_t step_us = gap_us - demand->clock_gap_us;
    demand->clock_gap_us = gap_us;
    if (step_us > CLOCK_STEP_US || step_us < -CLOCK_STEP_US) {
        begin_anew(demand, wall_us);
    }
    return wall_us;
}

void demand_init(struct demand *demand, struct replica *replica, struct store *store, const char *tracker)
{
    *demand = (struct demand){.others_since_us = INT64_MAX};
    exchange_init(&demand->exchange, &demand_exchange, demand, replica, store, tracker);
    demand->since_us = demand_now_us(demand);
    demand->lost_us = 0;
}

void demand_deinit(struct demand *demand)
{
    forget_until(demand, INT64_MAX);
    table_deinit(&demand->questions);
    table_deinit(&demand->callers);
}

/* A tracker always tells all its callers. So the pause before it tells of a new one grows with their number. */
#define NEWS_PAUSE_US INT64_C(20000)
#define NEWS_PAUSE_PER_CALLER_US INT64_C(30)

void demand_turn(struct demand *demand, int64_t now_us)
{
    if (demand->has_news && demand_deadline_us(demand) <= now_us) {
        demand->news_us = now_us + NEWS_PAUSE_US + NEWS_PAUSE_PER_CALLER_US * (int64_t)demand->callers.count;
        demand->exchange.next_us = now_us;
    }
    exchange_turn(&demand->exchange, now_us, demand->questions.count > 0 ? EXCHANGE_EVERY_US : DEMAND_WINDOW_US);
}

int64_t demand_deadline_us(const struct demand *demand)
{
    int64_t due_us = exchange_deadline_us(&demand->exchange);
    return demand->has_news && due_us != INT64_MAX && demand->news_us < due_us ? demand->news_us : due_us;
}

/* ---- counting ---- */

/* The number of the window at this time. */
static int64_t demand_window(int64_t wall_us)
{
    return wall_us / DEMAND_WINDOW_US;
}

/* Forgets who asked nothing for 10 minutes, if this is the first find or message to other trackers in the window. */
static void demand_begin_window(struct demand *demand, int64_t window)
{
    if (demand->swept_window != window) {
        demand->swept_window = window;
        forget_until(demand, window - DEMAND_WINDOWS);
    }
}

/* Makes the window the caller's newest one. If the wall clock went back by more than all windows, counting begins anew. */
static void advance(struct demand_caller *caller, int64_t window)
{
    if (window - caller->window >= DEMAND_WINDOWS || caller->window - window >= DEMAND_WINDOWS) {
        memset(caller->finds, 0, sizeof(caller->finds));
        caller->sum = 0;
        caller->window = window;
    }
    while (caller->window < window) {
        uint32_t *oldest = &caller->finds[++caller->window % DEMAND_WINDOWS];
        caller->sum -= *oldest;
        *oldest = 0;
    }
}

void demand_note(struct demand *demand, const struct demand_question *question, qvt_slice name, uint64_t finds,
                 int64_t wall_us)
{
    int64_t window = demand_window(wall_us);
    if (finds == 0) {
        return;
    }
    demand_begin_window(demand, window);
    struct demand_caller *caller = demand_caller(demand, question, name);
    if (caller == NULL) {
        demand->lost_us = wall_us;
        return;
    }
    demand->has_news = demand->has_news || caller->window == 0;
    advance(caller, window);
    uint32_t *count = &caller->finds[window % DEMAND_WINDOWS];
    uint32_t added = finds > UINT32_MAX - *count ? UINT32_MAX - *count : (uint32_t)finds;
    *count += added;
    caller->sum += added;
}

/* ---- reading ---- */

const struct demand_asked *demand_next(const struct demand *demand, size_t *cursor)
{
    return table_next(&demand->questions, cursor);
}

/* As demand_finds, but only what this tracker counted. */
static uint64_t demand_own_finds(const struct demand_caller *caller, int64_t wall_us)
{
    int64_t last = demand_window(wall_us) - DEMAND_WINDOWS;
    uint64_t finds = caller->window > last ? caller->sum : 0;
    for (int64_t window = caller->window - DEMAND_WINDOWS + 1; finds > 0 && window <= last; window++) {
        finds -= caller->finds[window % DEMAND_WINDOWS];
    }
    return finds;
}

uint64_t demand_finds(const struct demand_caller *caller, int64_t wall_us)
{
    bool is_recent = caller->others_window > demand_window(wall_us) - DEMAND_WINDOWS;
    return demand_own_finds(caller, wall_us) + (is_recent ? caller->others_finds : 0);
}

int64_t demand_since_us(const struct demand *demand)
{
    int64_t since_us = demand->since_us < demand->others_since_us ? demand->since_us : demand->others_since_us;
    int64_t lost_us = demand->lost_us > demand->others_lost_us ? demand->lost_us : demand->others_lost_us;
    return since_us > lost_us ? since_us : lost_us;
}

bool demand_is_known(const struct demand *demand, int64_t wall_us)
{
    return wall_us - demand_since_us(demand) >= DEMAND_TIME_US;
}

struct placement_request demand_request(const struct demand_question *question)
{
    return (struct placement_request){
        .actor_type = question->actor_type,
        .version = question->version,
        .range = question->range,
        .has_fingerprint = question->has_fingerprint,
        .fingerprint = question->fingerprint,
        .mode = (int)question->mode,
        .selector = PLACEMENT_ALL,
        .has_no_older = question->has_no_older,
        .no_older = question->no_older,
    };
}

/* ---- telling the other trackers ---- */

static qvt_status tell_caller(const struct demand_caller *caller, uint64_t finds, struct buf *out)
{
    size_t offset = 0;
    QVT_TRY(wire_open(out, QUESTION_FIELD_CALLERS, &offset));
    QVT_TRY(wire_put_text(out, QUESTION_CALLER_FIELD_NAME, caller->name));
    QVT_TRY(wire_put_uint(out, QUESTION_CALLER_FIELD_WINDOW, (uint64_t)caller->window));
    QVT_TRY(wire_put_uint(out, QUESTION_CALLER_FIELD_FINDS, finds));
    return wire_close(out, offset);
}

static qvt_status tell_question(const struct demand_question *question, struct buf *out)
{
    QVT_TRY(wire_put_text(out, QUESTION_FIELD_ACTOR_TYPE, question->actor_type));
    QVT_TRY(wire_put_text(out, QUESTION_FIELD_VERSION, question->version));
    QVT_TRY(wire_put_text(out, QUESTION_FIELD_RANGE, question->range));
    QVT_TRY(wire_put_uint(out, QUESTION_FIELD_MODE, question->mode));
    if (question->has_fingerprint) {
        QVT_TRY(wire_put_fixed64(out, QUESTION_FIELD_FINGERPRINT, question->fingerprint));
    }
    return question->has_no_older ? wire_put_varint(out, QUESTION_FIELD_NO_OLDER, question->no_older) : QVT_OK;
}

/* Tells nothing of a question that only other trackers were asked. */
static qvt_status tell_asked(const struct demand_asked *asked, int64_t wall_us, struct buf *out)
{
    size_t before = out->len;
    size_t offset = 0;
    bool has_callers = false;
    QVT_TRY(wire_open(out, DEMAND_FIELD_QUESTIONS, &offset));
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
    return wire_close(out, offset);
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
    QVT_TRY(wire_put_varint(out, DEMAND_FIELD_SINCE_US, (uint64_t)demand->since_us));
    QVT_TRY(wire_put_uint(out, DEMAND_FIELD_LOST_US, (uint64_t)demand->lost_us));
    while ((asked = demand_next(demand, &cursor)) != NULL) {
        QVT_TRY(tell_asked(asked, wall_us, out));
    }
    demand->has_news = false;
    demand->told_window = demand_window(wall_us);
    return QVT_OK;
}

/* ---- hearing the other trackers ---- */

/* Windows up to `last` are too old. */
static void hear_caller(struct demand *demand, const struct demand_question *question, qvt_slice message, int64_t last)
{
    qvt_slice name = qvt_slice_make(NULL, 0);
    int64_t window = 0;
    uint64_t finds = 0;
    struct wire_field field;
    while (wire_next(&message, &field)) {
        switch (field.number) {
        case QUESTION_CALLER_FIELD_NAME: name = field.bytes; break;
        case QUESTION_CALLER_FIELD_WINDOW: window = (int64_t)field.value; break;
        case QUESTION_CALLER_FIELD_FINDS: finds = field.value; break;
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
    case QUESTION_FIELD_ACTOR_TYPE: question->actor_type = field->bytes; break;
    case QUESTION_FIELD_VERSION: question->version = field->bytes; break;
    case QUESTION_FIELD_RANGE: question->range = field->bytes; break;
    case QUESTION_FIELD_MODE: question->mode = (enum placement_mode)field->value; break;
    case QUESTION_FIELD_FINGERPRINT:
        question->has_fingerprint = true;
        question->fingerprint = field->value;
        break;
    case QUESTION_FIELD_NO_OLDER:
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
        if (field.number == QUESTION_FIELD_CALLERS) {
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
        if (field.number == DEMAND_FIELD_SINCE_US) {
            demand->others_since_us = time_us < demand->others_since_us ? time_us : demand->others_since_us;
        } else if (field.number == DEMAND_FIELD_LOST_US) {
            demand->others_lost_us = time_us > demand->others_lost_us ? time_us : demand->others_lost_us;
        } else if (field.number == DEMAND_FIELD_QUESTIONS) {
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

/* Values are heard more often than they change, so unchanged ones are skipped. */
static void hear(void *data, const struct store_value *values, size_t count)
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
