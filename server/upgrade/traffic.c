/* Counts the calls of each actor type and version, in points of 5 s.
 *
 * Every 2 s, each tracker tells the others the totals of the versions that had calls lately. A tracker adds to its
 * points what these totals have gained since it last heard them. So a message that is lost or read twice does no harm.
 * A tracker that starts later does not learn what happened before.
 *
 * If there is no room for a version, its calls are not counted, and `lost_us` says so. */
#include "server/upgrade/traffic.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/tracker/v1/exchange.fields.h"
#include "server/upgrade/baseline.h"

#define KEPT_US INT64_C(3600000000)
#define SWEEP_EVERY_US INT64_C(60000000)
#define LISTEN_EVERY_US INT64_C(10000000) /* while nobody has reported calls */

/* Charts wait at most so long for late reports. */
#define DELAY_MAX_US INT64_C(20000000)

#define SOURCES_MAX (8 * (size_t)TRAFFIC_VERSIONS_MAX)

/* What one other tracker last told of one version. */
struct source {
    uint64_t key;
    struct comparison_calls calls;
    int64_t until_us;
};

static int64_t later(int64_t a_us, int64_t b_us)
{
    return a_us > b_us ? a_us : b_us;
}

/* ---- time ---- */

int64_t traffic_now_us(const struct traffic *traffic)
{
    return store_monotonic_us(traffic->exchange.store);
}

int64_t traffic_to_wall_us(const struct traffic *traffic)
{
    return store_wall_us(traffic->exchange.store) - traffic_now_us(traffic);
}

int64_t traffic_align_us(const struct traffic *traffic, int64_t time_us)
{
    return traffic->since_us + later(time_us - traffic->since_us, 0) / SERIES_INTERVAL_US * SERIES_INTERVAL_US;
}

struct traffic_period traffic_recent(const struct traffic *traffic)
{
    int64_t now_us = traffic_now_us(traffic);
    return (struct traffic_period){traffic_align_us(traffic, now_us - (SERIES_POINTS - 1) * SERIES_INTERVAL_US),
                                   traffic_align_us(traffic, now_us - traffic->delay_us)};
}

static void note_delay(struct traffic *traffic, int64_t delay_us, int64_t now_us)
{
    if (delay_us >= traffic->delay_us || now_us - traffic->delayed_us > DELAY_MAX_US) {
        traffic->delay_us = delay_us < DELAY_MAX_US ? delay_us : DELAY_MAX_US;
        traffic->delayed_us = now_us;
    }
}

/* ---- counting ---- */

/* For versions and sources: both begin with their key. */
static bool has_key(const void *item, const void *key)
{
    return *(const uint64_t *)item == *(const uint64_t *)key;
}

const struct traffic_version *traffic_find(const struct traffic *traffic, uint64_t key)
{
    return table_find(&traffic->versions, key, has_key, &key);
}

/* Removing an item may move another one into its slot, so that slot is looked at again. */
static void forget_before(struct traffic *traffic, int64_t before_us)
{
    struct traffic_version *version;
    struct source *source;
    for (size_t cursor = 0; (version = table_next(&traffic->versions, &cursor)) != NULL;) {
        if (version->called_us < before_us) {
            table_remove(&traffic->versions, version->key, version);
            free(version);
            cursor--;
        }
    }
    for (size_t cursor = 0; (source = table_next(&traffic->sources, &cursor)) != NULL;) {
        if (source->until_us < before_us) {
            table_remove(&traffic->sources, source->key, source);
            free(source);
            cursor--;
        }
    }
}

/* Adds an item of this size that is all zero but for its key. NULL: there is no room. */
static void *add_item(struct traffic *traffic, struct table *table, size_t most, uint64_t key, size_t size)
{
    uint64_t *item = table->count < most && table_reserve(table, 1) == QVT_OK ? calloc(1, size) : NULL;
    if (item == NULL) {
        traffic->lost_us = traffic_now_us(traffic);
        return NULL;
    }
    *item = key;
    table_add(table, key, item);
    return item;
}

/* Made when missing. NULL: there is no room. */
static struct traffic_version *find_version(struct traffic *traffic, qvt_slice actor_type, qvt_slice text,
                                            const struct semver *parsed)
{
    uint64_t key = baseline_key(actor_type, parsed);
    struct traffic_version *version = table_find(&traffic->versions, key, has_key, &key);
    if (version != NULL) {
        return version;
    }
    struct semver_texts texts;
    semver_texts(&texts, text, qvt_slice_make(NULL, 0));
    version = add_item(traffic, &traffic->versions, TRAFFIC_VERSIONS_MAX, key,
                       sizeof *version + actor_type.len + 1 + texts.plain.len + 1);
    if (version != NULL) {
        memcpy(version->actor_type, actor_type.data, actor_type.len);
        version->version = memcpy(version->actor_type + actor_type.len + 1, texts.plain.data, texts.plain.len);
        series_init(&version->recent, traffic->since_us);
    }
    return version;
}

static void add_calls(struct traffic_version *version, const struct comparison_calls *calls, int64_t began_us,
                      int64_t ended_us, int64_t now_us)
{
    version->called_us = now_us;
    series_slide(&version->recent, now_us);
    series_add(&version->recent, calls, later(began_us, ended_us - TRAFFIC_SPAN_MAX_US), ended_us);
}

void traffic_note(struct traffic *traffic, qvt_slice actor_type, qvt_slice text, const struct semver *version,
                  const struct verdict_report *report)
{
    struct traffic_version *kept = find_version(traffic, actor_type, text, version);
    if (kept == NULL) {
        return;
    }
    if (comparison_count(&kept->own.calls) == 0) {
        kept->own.since_us = report->began_us;
    }
    comparison_join(&kept->own.calls, &report->calls);
    kept->own.until_us = report->ended_us;
    kept->own.span_us = report->ended_us - report->began_us;
    add_calls(kept, &report->calls, report->began_us, report->ended_us, report->ended_us);
    note_delay(traffic, kept->own.span_us, report->ended_us);
}

/* ---- what trackers tell each other ---- */

enum { VERSION_FIELDS = TRAFFIC_VERSION_FIELD_SPAN_US + 1 };

static qvt_status tell_version(const struct traffic_version *version, int64_t to_wall_us, struct buf *out)
{
    const struct traffic_count *own = &version->own;
    size_t offset = 0;
    QVT_TRY(wire_open(out, TRAFFIC_FIELD_VERSIONS, &offset));
    QVT_TRY(wire_put_text(out, TRAFFIC_VERSION_FIELD_ACTOR_TYPE, qvt_slice_text(version->actor_type)));
    QVT_TRY(wire_put_text(out, TRAFFIC_VERSION_FIELD_VERSION, qvt_slice_text(version->version)));
    QVT_TRY(wire_put_fixed64(out, TRAFFIC_VERSION_FIELD_COUNT, version->key ^ (uint64_t)own->since_us));
    QVT_TRY(exchange_put_calls(out, TRAFFIC_VERSION_FIELD_CALLS, &own->calls));
    QVT_TRY(wire_put_uint(out, TRAFFIC_VERSION_FIELD_SINCE_US, (uint64_t)(own->since_us + to_wall_us)));
    QVT_TRY(wire_put_uint(out, TRAFFIC_VERSION_FIELD_UNTIL_US, (uint64_t)(own->until_us + to_wall_us)));
    QVT_TRY(wire_put_uint(out, TRAFFIC_VERSION_FIELD_SPAN_US, (uint64_t)own->span_us));
    return wire_close(out, offset);
}

static qvt_status tell(void *data, struct buf *out)
{
    const struct traffic *traffic = data;
    const struct traffic_version *version;
    int64_t lately_us = traffic_now_us(traffic) - TRAFFIC_SPAN_MAX_US, to_wall_us = traffic_to_wall_us(traffic);
    for (size_t cursor = 0; (version = table_next(&traffic->versions, &cursor)) != NULL;) {
        if (comparison_count(&version->own.calls) > 0 && version->own.until_us > lately_us) {
            QVT_TRY(tell_version(version, to_wall_us, out));
        }
    }
    return QVT_OK;
}

/* The clock of the other tracker may be wrong. So its times are kept between a day ago and now. */
static int64_t read_time_us(const struct traffic *traffic, const struct wire_field *field, int64_t now_us)
{
    uint64_t wall_us = (uint64_t)(now_us + traffic_to_wall_us(traffic));
    uint64_t age_us = field->value < wall_us ? wall_us - field->value : 0;
    return now_us - (age_us < 24 * (uint64_t)KEPT_US ? (int64_t)age_us : 24 * KEPT_US);
}

/* Made when missing. If its count began long ago, nobody knows when those calls were, so they are left out. NULL: no room. */
static struct source *find_source(struct traffic *traffic, uint64_t key, const struct traffic_count *told,
                                  int64_t now_us)
{
    struct source *source = table_find(&traffic->sources, key, has_key, &key);
    if (source == NULL && (source = add_item(traffic, &traffic->sources, SOURCES_MAX, key, sizeof *source)) != NULL) {
        bool is_new = told->since_us >= later(traffic->since_us, now_us - TRAFFIC_SPAN_MAX_US);
        *source = is_new ? (struct source){.key = key, .until_us = told->since_us}
                         : (struct source){key, told->calls, told->until_us};
    }
    return source;
}

static void hear_version(struct traffic *traffic, const char *tracker, const struct wire_field *fields, int64_t now_us)
{
    qvt_slice actor_type = fields[TRAFFIC_VERSION_FIELD_ACTOR_TYPE].bytes;
    qvt_slice text = fields[TRAFFIC_VERSION_FIELD_VERSION].bytes;
    uint64_t span_us = fields[TRAFFIC_VERSION_FIELD_SPAN_US].value;
    struct traffic_count told = {.since_us = read_time_us(traffic, &fields[TRAFFIC_VERSION_FIELD_SINCE_US], now_us),
                                 .until_us = read_time_us(traffic, &fields[TRAFFIC_VERSION_FIELD_UNTIL_US], now_us),
                                 .span_us = span_us < TRAFFIC_SPAN_MAX_US ? (int64_t)span_us : TRAFFIC_SPAN_MAX_US};
    struct semver parsed;
    const char *why;
    if (actor_type.len == 0 || semver_parse(&parsed, text, &why) != QVT_OK) {
        return;
    }
    exchange_add_calls(&told.calls, fields[TRAFFIC_VERSION_FIELD_CALLS].bytes);
    uint64_t key = table_hash(qvt_slice_text(tracker), fields[TRAFFIC_VERSION_FIELD_COUNT].value);
    struct source *source = find_source(traffic, key, &told, now_us);
    if (source == NULL || comparison_count(&told.calls) <= comparison_count(&source->calls)) {
        return;
    }
    const struct comparison_calls gained = comparison_calls_since(&told.calls, &source->calls);
    /* The version may have been idle. Its new reports ended after the last exchange. */
    int64_t began_us = later(source->until_us, told.until_us - told.span_us - (now_us - traffic->heard_us));
    struct traffic_version *version = find_version(traffic, actor_type, text, &parsed);
    if (version != NULL) {
        add_calls(version, &gained, began_us, told.until_us, now_us);
        note_delay(traffic, now_us - began_us + EXCHANGE_EVERY_US, now_us);
    }
    *source = (struct source){key, told.calls, told.until_us};
}

static void hear(void *data, const struct store_value *values, size_t count)
{
    struct traffic *traffic = data;
    int64_t now_us = traffic_now_us(traffic);
    for (size_t i = 0; i < count; i++) {
        qvt_slice rest = values[i].value;
        struct wire_field field, fields[VERSION_FIELDS];
        while (wire_next(&rest, &field)) {
            if (field.number == TRAFFIC_FIELD_VERSIONS && wire_read_fields(field.bytes, fields, VERSION_FIELDS)) {
                hear_version(traffic, values[i].replica, fields, now_us);
            }
        }
    }
    traffic->heard_us = now_us;
}

static const struct exchange_subject SUBJECT = {
    .key = "traffic", .ttl_ms = TRAFFIC_SPAN_MAX_US / 1000, .tell = tell, .hear = hear};

/* ---- life ---- */

void traffic_init(struct traffic *traffic, struct replica *replica, struct store *store, const char *tracker)
{
    *traffic = (struct traffic){.delay_us = 0};
    exchange_init(&traffic->exchange, &SUBJECT, traffic, replica, store, tracker);
    traffic_forget(traffic);
}

void traffic_deinit(struct traffic *traffic)
{
    forget_before(traffic, INT64_MAX);
    table_deinit(&traffic->versions);
    table_deinit(&traffic->sources);
}

void traffic_forget(struct traffic *traffic)
{
    forget_before(traffic, INT64_MAX);
    traffic->since_us = traffic->heard_us = traffic->swept_us = traffic_now_us(traffic);
    traffic->lost_us = INT64_MIN;
}

void traffic_turn(struct traffic *traffic, int64_t now_us)
{
    if (now_us - traffic->swept_us >= SWEEP_EVERY_US) {
        traffic->swept_us = now_us;
        forget_before(traffic, now_us - KEPT_US);
    }
    exchange_turn(&traffic->exchange, now_us, traffic->versions.count > 0 ? EXCHANGE_EVERY_US : LISTEN_EVERY_US);
}

int64_t traffic_deadline_us(const struct traffic *traffic)
{
    int64_t sweep_us = traffic->versions.count > 0 ? traffic->swept_us + SWEEP_EVERY_US : INT64_MAX;
    int64_t exchange_us = exchange_deadline_us(&traffic->exchange);
    return sweep_us < exchange_us ? sweep_us : exchange_us;
}
