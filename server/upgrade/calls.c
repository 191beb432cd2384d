#include "server/upgrade/calls.h"

#include "server/upgrade/told_calls.h"

#define TELL_EVERY_US INT64_C(1000000)

/* The counts of a tracker that has ended are used for so long. */
#define CALLS_TTL_MS 600000

static bool has_name(const void *item, const void *key)
{
    return qvt_slice_equal(((const struct calls_of_type *)item)->actor_type, *(const qvt_slice *)key);
}

static struct calls_of_type *find_type(const struct calls *calls, qvt_slice actor_type)
{
    return calls->types.count == 0 ? NULL : table_find(&calls->types, table_hash(actor_type, 0), has_name, &actor_type);
}

void calls_add(struct calls *calls, struct calls_of_type *type)
{
    table_add(&calls->types, table_hash(type->actor_type, 0), type);
}

void calls_remove(struct calls *calls, const struct calls_of_type *type)
{
    table_remove(&calls->types, table_hash(type->actor_type, 0), type);
}

static const struct registry *registry_of(const struct calls *calls)
{
    return replica_registry(calls->exchange.replica);
}

/* ---- what trackers tell each other ---- */

/* A tracker that does not know steps tells, and reads, only the fields up to TYPE_CURRENT. It has a field 6 of its own. */
enum { TOLD_TYPE = 1, TOLD_REPORT = 2 };
enum {
    TYPE_NAME = 1,
    TYPE_ROLLOUT = 2,
    TYPE_SHARE = 3,
    TYPE_TARGET = 4,
    TYPE_CURRENT = 5,
    TYPE_STARTED_AT = 7,
    TYPE_STEP = 8,
    TYPE_INTERVAL = 9,
    TYPE_SUSPICION = 10,
    TYPE_DOUBTED_TARGET = 11,
    TYPE_DOUBTED_CURRENT = 12,
    TYPE_FRESH_TARGET = 13,
    TYPE_FRESH_CURRENT = 14,
    TYPE_FIELDS
};

static uint32_t share_of(const struct calls *calls, const struct calls_of_type *type)
{
    const struct registry_type_state *state = registry_type_state(registry_of(calls), type->actor_type);
    return state == NULL ? 0 : state->placement.basis_points;
}

/* The field of the current version follows that of the target. */
static qvt_status tell_sides(struct buf *out, uint32_t field, const struct comparison_sides *sides)
{
    QVT_TRY(told_calls_put(out, field, &sides->target));
    return told_calls_put(out, field + 1, &sides->current);
}

static qvt_status tell_type(const struct calls *calls, const struct calls_of_type *type, struct buf *out)
{
    size_t mark = 0;
    QVT_TRY(wire_open(out, TOLD_TYPE, &mark));
    QVT_TRY(wire_put_text(out, TYPE_NAME, type->actor_type));
    QVT_TRY(wire_put_uint(out, TYPE_ROLLOUT, type->step->rollout));
    QVT_TRY(wire_put_uint(out, TYPE_SHARE, share_of(calls, type)));
    QVT_TRY(tell_sides(out, TYPE_TARGET, &type->own.step));
    QVT_TRY(wire_put_uint(out, TYPE_STARTED_AT, (uint64_t)type->step->started_at_us));
    QVT_TRY(wire_put_uint(out, TYPE_STEP, type->step->step));
    QVT_TRY(wire_put_uint(out, TYPE_INTERVAL, (uint64_t)type->own.interval_us));
    QVT_TRY(wire_put_uint(out, TYPE_SUSPICION, type->suspicion));
    QVT_TRY(tell_sides(out, TYPE_DOUBTED_TARGET, &type->own.doubted));
    QVT_TRY(tell_sides(out, TYPE_FRESH_TARGET, &type->own.fresh));
    return wire_close(out, mark);
}

static qvt_status tell(void *data, struct buf *out)
{
    const struct calls *calls = data;
    const struct calls_of_type *type;
    size_t cursor = 0;
    while ((type = table_next(&calls->types, &cursor)) != NULL) {
        QVT_TRY(tell_type(calls, type, out));
    }
    return reports_tell(&calls->reports, TOLD_REPORT, out);
}

static void hear_sides(struct comparison_sides *sum, const struct wire_field *target_and_current)
{
    told_calls_add(&sum->target, target_and_current[0].bytes);
    told_calls_add(&sum->current, target_and_current[1].bytes);
}

/* Another tracker may be a step ahead or behind. What it tells then does not count. */
static bool is_same_step(const struct calls *calls, const struct calls_of_type *type, const struct wire_field *fields)
{
    const struct calls_step *step = type->step;
    if (fields[TYPE_STARTED_AT].value == 0) {
        return fields[TYPE_ROLLOUT].value == step->rollout && fields[TYPE_SHARE].value == share_of(calls, type);
    }
    return (int64_t)fields[TYPE_STARTED_AT].value == step->started_at_us && fields[TYPE_STEP].value == step->step;
}

static void hear_type(struct calls *calls, qvt_slice message)
{
    struct wire_field fields[TYPE_FIELDS];
    struct calls_of_type *type =
        wire_read_fields(message, fields, TYPE_FIELDS) ? find_type(calls, fields[TYPE_NAME].bytes) : NULL;
    if (type == NULL || !is_same_step(calls, type, fields)) {
        return;
    }
    hear_sides(&type->others.step, &fields[TYPE_TARGET]);
    if ((int64_t)fields[TYPE_INTERVAL].value > type->others.interval_us) {
        type->others.interval_us = (int64_t)fields[TYPE_INTERVAL].value;
    }
    if (fields[TYPE_SUSPICION].value == type->suspicion) {
        hear_sides(&type->others.doubted, &fields[TYPE_DOUBTED_TARGET]);
        hear_sides(&type->others.fresh, &fields[TYPE_FRESH_TARGET]);
    }
}

static void hear(void *data, const struct store_soft *values, size_t count)
{
    struct calls *calls = data;
    struct calls_of_type *type;
    size_t cursor = 0;
    while ((type = table_next(&calls->types, &cursor)) != NULL) {
        type->others = (struct verdict_counts){.interval_us = 0};
    }
    for (size_t i = 0; i < count; i++) {
        qvt_slice rest = values[i].value;
        struct wire_field field;
        while (wire_next(&rest, &field)) {
            if (field.number == TOLD_TYPE) {
                hear_type(calls, field.bytes);
            } else if (field.number == TOLD_REPORT) {
                reports_hear(&calls->reports, registry_of(calls), field.bytes);
            }
        }
    }
    calls->has_news = calls->has_news || count > 0;
}

static const struct exchange_subject SUBJECT = {.key = "calls", .ttl_ms = CALLS_TTL_MS, .tell = tell, .hear = hear};

/* ---- life ---- */

void calls_init(struct calls *calls, struct replica *replica, struct store *store, const char *tracker)
{
    *calls = (struct calls){.reports = {.store = store}};
    baseline_init(&calls->baseline, replica, store, tracker);
    exchange_init(&calls->exchange, &SUBJECT, calls, replica, store, tracker);
}

void calls_deinit(struct calls *calls)
{
    reports_deinit(&calls->reports);
    baseline_deinit(&calls->baseline);
    table_deinit(&calls->types);
}

void calls_turn(struct calls *calls, int64_t now_us)
{
    baseline_turn(&calls->baseline, now_us);
    if (calls->types.count > 0) {
        exchange_turn(&calls->exchange, now_us, TELL_EVERY_US);
    }
}

int64_t calls_deadline_us(const struct calls *calls)
{
    int64_t due_us = calls->types.count > 0 ? exchange_deadline_us(&calls->exchange) : INT64_MAX;
    int64_t baseline_us = baseline_deadline_us(&calls->baseline);
    return baseline_us < due_us ? baseline_us : due_us;
}

/* ---- counting ---- */

static void count_for_rollout(struct calls *calls, qvt_slice actor_type, const struct semver *version,
                              struct verdict_report *report)
{
    struct calls_of_type *type = find_type(calls, actor_type);
    const struct registry_type_state *state = type == NULL ? NULL : registry_type_state(registry_of(calls), actor_type);
    report->is_target = state != NULL && placement_is(state->placement.target, version);
    if (report->is_target || (state != NULL && placement_is(state->placement.current, version))) {
        verdict_count(&type->own, report, type->step->warm_us, type->suspected_us);
        calls->has_news = true;
    }
}

/* Older silos do not say how many actors were called. Their actors in memory stand in for these. */
static uint32_t count_actors(const Quark__Version__V1__CallCount *count, const Quark__Version__V1__Activity *activity)
{
    uint32_t in_memory = activity == NULL ? 0 : activity->actors;
    return count->actors > 0 ? count->actors : in_memory > 0 ? in_memory : VERDICT_MANY_ACTORS;
}

void calls_note(struct calls *calls, const struct registry_silo *silo,
                const Quark__Version__V1__HeartbeatRequest *heartbeat)
{
    const struct report_facts facts = reports_note(&calls->reports, registry_of(calls), silo, heartbeat->report);
    for (size_t i = 0; !facts.is_repeated && i < heartbeat->n_calls; i++) {
        const Quark__Version__V1__CallCount *count = heartbeat->calls[i];
        qvt_slice actor_type = qvt_slice_text(count->actor_type);
        struct semver version;
        const char *why;
        if ((count->ok | count->failed) == 0 ||
            semver_parse(&version, qvt_slice_text(count->version), &why) != QVT_OK ||
            !placement_is(registry_silo_semver(registry_of(calls), silo, actor_type), &version)) {
            continue;
        }
        struct verdict_report report = {
            .began_us = facts.began_us, .ended_us = facts.ended_us, .interval_us = facts.interval_us};
        comparison_add(&report.calls, count->ok, count->failed, count->latency_buckets, count->n_latency_buckets);
        baseline_note(&calls->baseline, actor_type, &version, &report, count_actors(count, heartbeat->activity));
        count_for_rollout(calls, actor_type, &version, &report);
    }
}

struct verdict_counts calls_sum(const struct calls_of_type *type)
{
    struct verdict_counts sum = type->own;
    comparison_join_sides(&sum.step, &type->others.step);
    comparison_join_sides(&sum.doubted, &type->others.doubted);
    comparison_join_sides(&sum.fresh, &type->others.fresh);
    sum.interval_us = type->others.interval_us > sum.interval_us ? type->others.interval_us : sum.interval_us;
    return sum;
}
