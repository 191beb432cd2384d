#include "server/replica/live_silo.h"

#include <stdlib.h>

#include "base/check.h"

void pulses_init(struct pulses *pulses, uint32_t suspect_missed, bool shared)
{
    *pulses = (struct pulses){.table = {NULL, 0, 0}, .suspect_missed = suspect_missed, .shared = shared};
    for (size_t i = 0; i < MARK_COUNT; i++) {
        list_init(&pulses->marks[i]);
    }
}

void pulses_deinit(struct pulses *pulses)
{
    size_t cursor = 0;
    void *pulse;
    while ((pulse = table_next(&pulses->table, &cursor)) != NULL) {
        free(pulse);
    }
    table_deinit(&pulses->table);
    deadlines_deinit(&pulses->late);
    pulses_init(pulses, pulses->suspect_missed, pulses->shared);
}

struct table pulses_leave(struct pulses *pulses)
{
    struct table table = pulses->table;
    pulses->table = (struct table){NULL, 0, 0};
    pulses_deinit(pulses);
    return table;
}

struct pulse *pulses_find(const struct pulses *pulses, uint64_t incarnation)
{
    return incarnation_find(&pulses->table, incarnation);
}

/* There is room in the table. pulse->late is as it was. */
static void begin(struct pulses *pulses, struct pulse *pulse, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms,
                  int64_t now_us)
{
    *pulse = (struct pulse){
        .incarnation = incarnation, .ttl_ms = ttl_ms, .late = pulse->late, .begun_us = now_us, .heard_us = now_us};
    if (silo_id.len > 0) {
        memcpy(pulse->silo_id, silo_id.data, silo_id.len);
    }
    pulse->id_len = silo_id.len;
    for (size_t i = 0; i < MARK_COUNT; i++) {
        pulse->marks[i].pulse = pulse;
        list_init(&pulse->marks[i].link);
    }
    table_add(&pulses->table, table_hash_number(incarnation), pulse);
    pulse_hear(pulses, pulse, now_us, 0);
    pulse->in_time = 0; /* nothing was heard yet */
}

qvt_status pulses_add(struct pulses *pulses, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms, int64_t now_us,
                      struct pulse **out)
{
    QVT_TRY(table_reserve_apart(&pulses->table, 1, TABLE_OF_PULSES));
    QVT_TRY(deadlines_reserve(&pulses->late, pulses->table.count + 1));
    struct pulse *pulse = malloc(sizeof *pulse + silo_id.len);
    if (pulse == NULL) {
        return QVT_NO_MEMORY;
    }
    pulse->late.index = DEADLINE_NONE;
    begin(pulses, pulse, incarnation, silo_id, ttl_ms, now_us);
    *out = pulse;
    return QVT_OK;
}

/* Out of all but the heap of deadlines. */
static void unlink_pulse(struct pulses *pulses, struct pulse *pulse)
{
    table_remove(&pulses->table, table_hash_number(pulse->incarnation), pulse);
    for (size_t i = 0; i < MARK_COUNT; i++) {
        list_remove(&pulse->marks[i].link);
    }
}

void pulses_renew(struct pulses *pulses, struct pulse *pulse, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms,
                  int64_t now_us)
{
    unlink_pulse(pulses, pulse);
    begin(pulses, pulse, incarnation, silo_id, ttl_ms, now_us);
}

void pulses_remove(struct pulses *pulses, struct pulse *pulse)
{
    unlink_pulse(pulses, pulse);
    deadlines_remove(&pulses->late, &pulse->late);
    free(pulse);
}

void pulse_end(struct pulse *pulse, int64_t now_us)
{
    if (pulse->assumed && pulse_end_us(pulse) > now_us) {
        pulse->heard_us = now_us - (int64_t)pulse->ttl_ms * 1000;
    }
}

/* A heartbeat is due every third of the lease. */
static int64_t quarter_intervals_us(const struct pulse *pulse, int64_t count)
{
    return (int64_t)pulse->ttl_ms * 1000 / 12 * count;
}

/* A silo is suspect once suspect_missed heartbeats have not come, and a quarter of an interval more has passed for
 * those on the way.
 *
 * If others renew a lease, it is looked up when half of it has passed, with the next look at the head, which comes each
 * second. Before that, nobody knows here whether heartbeats are missing. */
#define LOOKED_UP_US INT64_C(1500000)

static int64_t suspect_at_us(const struct pulses *pulses, const struct pulse *pulse)
{
    int64_t silent_us = quarter_intervals_us(pulse, 4 * (int64_t)pulses->suspect_missed + 1);
    int64_t known_us = pulses->shared && !pulse->heard_here ? quarter_intervals_us(pulse, 6) + LOOKED_UP_US : 0;
    return pulse->heard_us + (silent_us > known_us ? silent_us : known_us);
}

bool pulse_is_late(const struct pulse *pulse, int64_t now_us)
{
    return now_us > pulse->heard_us + quarter_intervals_us(pulse, 6);
}

int64_t pulse_end_us(const struct pulse *pulse)
{
    return pulse->heard_us + (int64_t)pulse->ttl_ms * 1000;
}

bool pulse_is_silent(const struct pulses *pulses, const struct pulse *pulse, int64_t now_us)
{
    return suspect_at_us(pulses, pulse) <= now_us;
}

static void watch(struct pulses *pulses, struct pulse *pulse)
{
    int64_t due_us = suspect_at_us(pulses, pulse);
    if (pulse->late.index == DEADLINE_NONE || pulse->late.due_us > due_us) {
        deadlines_set(&pulses->late, &pulse->late, due_us);
    }
}

void pulse_hear(struct pulses *pulses, struct pulse *pulse, int64_t now_us, int64_t wall_us)
{
    pulses->longest_ttl_ms = pulse->ttl_ms > pulses->longest_ttl_ms ? pulse->ttl_ms : pulses->longest_ttl_ms;
    pulse->in_time = pulse_is_late(pulse, now_us) ? 1 : pulse->in_time + 1;
    pulse->heard_us = now_us;
    pulse->heard_wall_us = wall_us;
    pulse->assumed = wall_us == 0;
    pulse->given_up = false;
    watch(pulses, pulse);
}

void pulse_learn(struct pulses *pulses, struct pulse *pulse, int64_t heard_us)
{
    if (heard_us > pulse->heard_us) {
        /* The store's word on a heartbeat that came here may differ by a little. */
        bool is_news = heard_us - pulse->heard_us > quarter_intervals_us(pulse, 1);
        pulse->heard_wall_us += pulse->heard_wall_us == 0 ? 0 : heard_us - pulse->heard_us;
        pulse->heard_us = heard_us;
        pulse->heard_here = pulse->heard_here && !is_news;
        pulse->assumed = false;
        pulse->given_up = pulse->given_up && !is_news;
        watch(pulses, pulse);
    }
}

void pulse_assume(struct pulses *pulses, struct pulse *pulse, int64_t now_us)
{
    if (now_us > pulse->heard_us) {
        pulse_learn(pulses, pulse, now_us);
        pulse->assumed = true;
    }
}

struct pulse *pulses_take_late(struct pulses *pulses, int64_t now_us)
{
    struct deadline *first;
    while ((first = deadlines_first(&pulses->late)) != NULL && first->due_us <= now_us) {
        struct pulse *pulse = LIST_ENTRY(first, struct pulse, late);
        if (pulse_is_silent(pulses, pulse, now_us)) {
            deadlines_remove(&pulses->late, first);
            return pulse;
        }
        deadlines_set(&pulses->late, first, suspect_at_us(pulses, pulse));
    }
    return NULL;
}
