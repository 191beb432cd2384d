/* Counts the calls of each actor type and version, minute by minute, for the last 10 minutes.
 *
 * The trackers exchange their sums every 5 s, and sooner if a version is new. A reader gets this tracker's sum and
 * the others' together. Sums from another history of the cluster are ignored. If there is no room for a version, its
 * calls are not counted, and a rollout from it has no baseline. */
#include "server/upgrade/baseline.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "quark/tracker/v1/exchange.fields.h"

#define MINUTE_US INT64_C(60000000)
#define TELL_EVERY_US INT64_C(5000000)
#define TELL_NEWS_US INT64_C(500000)

enum { MINUTES = 10 };

struct minute {
    int64_t number; /* by store_monotonic_us */
    struct comparison_calls calls;
    uint32_t actors; /* the most of one round */
};

/* In a round, each silo reports once. So the sum of a round is the number of all actors that are called. */
struct baseline_version {
    uint64_t key;
    int64_t first_us; /* its calls are counted from then on */
    int64_t last_us;  /* INT64_MIN: only other trackers have counted some */
    int64_t round_us; /* when the round began */
    uint32_t round_actors;
    struct minute minutes[MINUTES];
    struct rollout_baseline others;
};

uint64_t baseline_key(qvt_slice actor_type, const struct semver *version)
{
    uint64_t hash = table_hash(actor_type, table_hash(version->prerelease, 0));
    for (size_t i = 0; i < sizeof version->part / sizeof version->part[0]; i++) {
        hash = table_hash_number(hash + version->part[i]);
    }
    return hash;
}

static bool has_key(const void *item, const void *key)
{
    return ((const struct baseline_version *)item)->key == *(const uint64_t *)key;
}

static int64_t now_of(const struct baseline *baseline)
{
    return store_monotonic_us(baseline->exchange.store);
}

/* Forgets the versions that had no calls since then. Removing one may move another one into its slot. */
static void forget_idle(struct baseline *baseline, int64_t since_us)
{
    struct baseline_version *version;
    size_t cursor = 0;
    while ((version = table_next(&baseline->versions, &cursor)) != NULL) {
        if (since_us == INT64_MAX || (version->last_us < since_us && comparison_count(&version->others.calls) == 0)) {
            table_remove(&baseline->versions, version->key, version);
            free(version);
            cursor--;
        }
    }
}

static void sweep(struct baseline *baseline, int64_t now_us)
{
    if (now_us - baseline->swept_us >= MINUTE_US) {
        baseline->swept_us = now_us;
        forget_idle(baseline, now_us - MINUTES * MINUTE_US);
    }
}

/* Made when missing. NULL: there is no room. */
static struct baseline_version *find_version(struct baseline *baseline, uint64_t key)
{
    struct baseline_version *version = table_find(&baseline->versions, key, has_key, &key);
    if (version == NULL && baseline->versions.count < BASELINE_VERSIONS_MAX &&
        table_reserve(&baseline->versions, 1) == QVT_OK && (version = calloc(1, sizeof *version)) != NULL) {
        version->key = key;
        version->last_us = INT64_MIN;
        table_add(&baseline->versions, key, version);
    }
    return version;
}

static uint32_t add_actors(uint32_t some, uint64_t more)
{
    return more < VERDICT_MANY_ACTORS - some ? some + (uint32_t)more : VERDICT_MANY_ACTORS;
}

void baseline_note(struct baseline *baseline, qvt_slice actor_type, const struct semver *version,
                   const struct verdict_report *report, uint32_t actors)
{
    int64_t now_us = report->ended_us;
    sweep(baseline, now_us);
    struct baseline_version *kept = find_version(baseline, baseline_key(actor_type, version));
    if (kept == NULL) {
        return;
    }
    if (kept->last_us < now_us - MINUTES * MINUTE_US) {
        kept->first_us = report->began_us;
        kept->round_us = now_us;
        kept->round_actors = 0;
        baseline->has_news = true;
    } else if (report->began_us >= kept->round_us) {
        kept->round_us = now_us;
        kept->round_actors = 0;
    }
    kept->round_actors = add_actors(kept->round_actors, actors);
    kept->last_us = now_us;
    struct minute *minute = &kept->minutes[now_us / MINUTE_US % MINUTES];
    if (minute->number != now_us / MINUTE_US) {
        *minute = (struct minute){.number = now_us / MINUTE_US};
    }
    comparison_join(&minute->calls, &report->calls);
    minute->actors = kept->round_actors > minute->actors ? kept->round_actors : minute->actors;
}

static struct rollout_baseline read_own(const struct baseline_version *version, int64_t now_us)
{
    struct rollout_baseline own = {.time_us = 0};
    const struct comparison_calls *parts[MINUTES];
    size_t count = 0;
    int64_t oldest = now_us / MINUTE_US - MINUTES + 1;
    for (int64_t number = oldest > 0 ? oldest : 0; number < oldest + MINUTES; number++) {
        const struct minute *minute = &version->minutes[number % MINUTES];
        if (minute->number == number && comparison_count(&minute->calls) > 0) {
            parts[count++] = &minute->calls;
            own.actors = minute->actors > own.actors ? minute->actors : own.actors;
            own.time_us = now_us - (version->first_us > oldest * MINUTE_US ? version->first_us : oldest * MINUTE_US);
        }
    }
    own.calls = comparison_sum_usual(parts, count);
    return own;
}

/* Trackers hear different silos during the same time. So their actors add up, and their times do not. */
static void add_tracker(struct rollout_baseline *sum, int64_t time_us, uint64_t actors)
{
    sum->time_us = time_us > sum->time_us ? time_us : sum->time_us;
    sum->actors = add_actors(sum->actors, actors);
}

struct rollout_baseline baseline_read(const struct baseline *baseline, qvt_slice actor_type,
                                      const struct semver *version)
{
    uint64_t key = baseline_key(actor_type, version);
    const struct baseline_version *kept = table_find(&baseline->versions, key, has_key, &key);
    if (kept == NULL) {
        return (struct rollout_baseline){.time_us = 0};
    }
    struct rollout_baseline sum = read_own(kept, now_of(baseline));
    comparison_join(&sum.calls, &kept->others.calls);
    add_tracker(&sum, kept->others.time_us, kept->others.actors);
    return sum;
}

/* ---- what trackers tell each other ---- */

enum { VERSION_FIELDS = BASELINE_VERSION_FIELD_ACTORS + 1 };

static qvt_slice store_id_of(const struct baseline *baseline)
{
    return qvt_slice_text(registry_head(replica_registry(baseline->exchange.replica))->store_id);
}

static qvt_status tell(void *data, struct buf *out)
{
    struct baseline *baseline = data;
    const struct baseline_version *version;
    size_t cursor = 0, offset = 0;
    baseline->has_news = false;
    sweep(baseline, now_of(baseline));
    QVT_TRY(wire_put_text(out, BASELINE_FIELD_STORE_ID, store_id_of(baseline)));
    QVT_TRY(wire_put_uint(out, BASELINE_FIELD_MADE_US, (uint64_t)store_wall_us(baseline->exchange.store)));
    while ((version = table_next(&baseline->versions, &cursor)) != NULL) {
        const struct rollout_baseline own = read_own(version, now_of(baseline));
        if (comparison_count(&own.calls) > 0) {
            QVT_TRY(wire_open(out, BASELINE_FIELD_VERSIONS, &offset));
            QVT_TRY(wire_put_fixed64(out, BASELINE_VERSION_FIELD_KEY, version->key));
            QVT_TRY(exchange_put_calls(out, BASELINE_VERSION_FIELD_CALLS, &own.calls));
            QVT_TRY(wire_put_uint(out, BASELINE_VERSION_FIELD_TIME_US, (uint64_t)own.time_us));
            QVT_TRY(wire_put_uint(out, BASELINE_VERSION_FIELD_ACTORS, own.actors));
            QVT_TRY(wire_close(out, offset));
        }
    }
    return QVT_OK;
}

static void hear_tracker(struct baseline *baseline, qvt_slice value)
{
    struct wire_field field, fields[VERSION_FIELDS];
    if (!wire_read_fields(value, fields, BASELINE_FIELD_VERSIONS) ||
        !qvt_slice_equal(fields[BASELINE_FIELD_STORE_ID].bytes, store_id_of(baseline)) ||
        (int64_t)fields[BASELINE_FIELD_MADE_US].value < baseline->forgot_us) {
        return;
    }
    while (wire_next(&value, &field)) {
        bool is_version =
            field.number == BASELINE_FIELD_VERSIONS && wire_read_fields(field.bytes, fields, VERSION_FIELDS);
        struct baseline_version *version =
            is_version ? find_version(baseline, fields[BASELINE_VERSION_FIELD_KEY].value) : NULL;
        if (version != NULL) {
            exchange_add_calls(&version->others.calls, fields[BASELINE_VERSION_FIELD_CALLS].bytes);
            add_tracker(&version->others, (int64_t)fields[BASELINE_VERSION_FIELD_TIME_US].value,
                        fields[BASELINE_VERSION_FIELD_ACTORS].value);
        }
    }
}

static void hear(void *data, const struct store_value *values, size_t count)
{
    struct baseline *baseline = data;
    struct baseline_version *version;
    size_t cursor = 0;
    while ((version = table_next(&baseline->versions, &cursor)) != NULL) {
        version->others = (struct rollout_baseline){.time_us = 0};
    }
    for (size_t i = 0; i < count; i++) {
        hear_tracker(baseline, values[i].value);
    }
}

static const struct exchange_subject SUBJECT = {
    .key = "baseline", .ttl_ms = MINUTES * MINUTE_US / 1000, .tell = tell, .hear = hear};

/* ---- life ---- */

void baseline_init(struct baseline *baseline, struct replica *replica, struct store *store, const char *tracker)
{
    *baseline = (struct baseline){.swept_us = store_monotonic_us(store)};
    exchange_init(&baseline->exchange, &SUBJECT, baseline, replica, store, tracker);
}

void baseline_deinit(struct baseline *baseline)
{
    forget_idle(baseline, INT64_MAX);
    table_deinit(&baseline->versions);
}

void baseline_forget(struct baseline *baseline)
{
    forget_idle(baseline, INT64_MAX);
    baseline->forgot_us = store_wall_us(baseline->exchange.store);
}

void baseline_turn(struct baseline *baseline, int64_t now_us)
{
    if (baseline->versions.count > 0) {
        exchange_turn(&baseline->exchange, now_us, baseline->has_news ? TELL_NEWS_US : TELL_EVERY_US);
    }
}

int64_t baseline_deadline_us(const struct baseline *baseline)
{
    return baseline->versions.count > 0 ? exchange_deadline_us(&baseline->exchange) : INT64_MAX;
}
