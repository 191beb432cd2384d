#include "server/upgrade/reports.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"

#define KEPT_US INT64_C(600000000)
#define SWEEP_EVERY_US INT64_C(60000000)
#define TOLD_FOR_US INT64_C(60000000) /* a silo repeats a report sooner than this */

enum { TOLD_KEY = 1, TOLD_NUMBER = 2 };

/* One process of a silo. */
struct reporter {
    uint64_t key;
    uint64_t number;   /* of the last report that some tracker has counted */
    int64_t known_us;  /* when this or another tracker last heard of it */
    int64_t heard_us;  /* its last heartbeat to this tracker; INT64_MIN: none */
    int64_t before_us; /* the one before that */
};

/* A process keeps its instance id when it registers again. */
static uint64_t key_of(const struct registry_silo *silo)
{
    return table_hash(silo->id, silo->instance_id.len > 0 ? table_hash(silo->instance_id, 0) : silo->incarnation);
}

/* A silo sends three heartbeats in each lease. */
static int64_t due_every_us(const struct registry_silo *silo)
{
    return (int64_t)silo->lease_ttl_ms * 1000 / 3;
}

static bool has_key(const void *item, const void *key)
{
    return ((const struct reporter *)item)->key == *(const uint64_t *)key;
}

/* Removing a reporter may move another one into its slot, so that slot is looked at again. */
static void forget_before(struct reports *reports, int64_t before_us)
{
    struct reporter *reporter;
    size_t cursor = 0;
    while ((reporter = table_next(&reports->reporters, &cursor)) != NULL) {
        if (reporter->known_us < before_us) {
            table_remove(&reports->reporters, reporter->key, reporter);
            free(reporter);
            cursor--;
        }
    }
}

void reports_deinit(struct reports *reports)
{
    forget_before(reports, INT64_MAX);
    table_deinit(&reports->reporters);
}

/* Made when missing. NULL: there is no room. */
static struct reporter *find_reporter(struct reports *reports, const struct registry *registry, uint64_t key,
                                      int64_t now_us)
{
    struct reporter *reporter = table_find(&reports->reporters, key, has_key, &key);
    if (reporter != NULL) {
        return reporter;
    }
    if (now_us - reports->swept_us >= SWEEP_EVERY_US) {
        reports->swept_us = now_us;
        forget_before(reports, now_us - KEPT_US);
    }
    bool has_room = reports->reporters.count < 2 * (size_t)registry_limits(registry)->silos + 1000;
    reporter = has_room && table_reserve(&reports->reporters, 1) == QVT_OK ? malloc(sizeof *reporter) : NULL;
    if (reporter != NULL) {
        *reporter = (struct reporter){.key = key, .known_us = now_us, .heard_us = INT64_MIN, .before_us = INT64_MIN};
        table_add(&reports->reporters, key, reporter);
    }
    return reporter;
}

static int64_t shorter(int64_t a_us, int64_t b_us)
{
    return a_us < b_us ? a_us : b_us;
}

/* For how long the silo has counted calls, if this tracker has not heard it before. */
static int64_t guess_span_us(const struct reports *reports, const struct registry_silo *silo)
{
    int64_t age_us = store_wall_us(reports->store) - silo->registered_at_us;
    return age_us < 0 ? 0 : shorter(age_us, due_every_us(silo));
}

/* Without an instance id, a lower number may come from a new process. One late heartbeat does not make a longer interval. */
struct report_facts reports_note(struct reports *reports, const struct registry *registry,
                                 const struct registry_silo *silo, uint64_t number)
{
    int64_t now_us = store_monotonic_us(reports->store);
    struct reporter *reporter = find_reporter(reports, registry, key_of(silo), now_us);
    bool is_first = reporter == NULL || reporter->heard_us == INT64_MIN;
    struct report_facts facts = {.began_us = is_first ? now_us - guess_span_us(reports, silo) : reporter->heard_us,
                                 .ended_us = now_us};
    if (reporter == NULL) {
        return facts;
    }
    facts.is_repeated =
        number != 0 && (number == reporter->number || (number < reporter->number && silo->instance_id.len > 0));
    if (reporter->before_us != INT64_MIN) {
        facts.interval_us = shorter(now_us - reporter->heard_us, reporter->heard_us - reporter->before_us);
    }
    reporter->known_us = now_us;
    if (!facts.is_repeated) {
        reporter->number = number != 0 ? number : reporter->number;
        reporter->before_us = reporter->heard_us;
        reporter->heard_us = now_us;
    }
    return facts;
}

bool reports_are_in(const struct reports *reports, const struct registry_silo *silo, int64_t since_us)
{
    uint64_t key = key_of(silo);
    const struct reporter *reporter = table_find(&reports->reporters, key, has_key, &key);
    return (reporter != NULL && reporter->before_us >= since_us) ||
           store_monotonic_us(reports->store) - since_us >= 2 * due_every_us(silo);
}

qvt_status reports_tell(const struct reports *reports, uint32_t field, struct buf *out)
{
    int64_t since_us = store_monotonic_us(reports->store) - TOLD_FOR_US;
    const struct reporter *reporter;
    size_t cursor = 0, mark = 0;
    while ((reporter = table_next(&reports->reporters, &cursor)) != NULL) {
        if (reporter->number != 0 && reporter->heard_us >= since_us) {
            QVT_TRY(wire_open(out, field, &mark));
            QVT_TRY(wire_put_fixed64(out, TOLD_KEY, reporter->key));
            QVT_TRY(wire_put_uint(out, TOLD_NUMBER, reporter->number));
            QVT_TRY(wire_close(out, mark));
        }
    }
    return QVT_OK;
}

void reports_hear(struct reports *reports, const struct registry *registry, qvt_slice told)
{
    int64_t now_us = store_monotonic_us(reports->store);
    struct wire_field fields[TOLD_NUMBER + 1];
    struct reporter *reporter = wire_read_fields(told, fields, TOLD_NUMBER + 1)
                                    ? find_reporter(reports, registry, fields[TOLD_KEY].value, now_us)
                                    : NULL;
    if (reporter != NULL && fields[TOLD_NUMBER].value > reporter->number) {
        reporter->number = fields[TOLD_NUMBER].value;
        reporter->known_us = now_us;
    }
}
