#include "client/lib/core/call_report.h"

#include "base/check.h"
#include "client/lib/codec/pack.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/guard/endpoint.h"
#include "rules/rollouts/rollout.h"

/* ---- gathering ---- */

/* A program may count some calls of a type at the activity, and its named ones at the client. */
static void share_served_actors(struct actor_outcomes *a, struct actor_outcomes *b)
{
    const uint64_t served = atomic_load(&a->served) | atomic_load(&b->served);
    atomic_fetch_or(&a->served, served);
    atomic_fetch_or(&b->served, served);
}

void call_report_collect(struct call_counts *counts, struct call_counts *from, int64_t now_ms)
{
    for (struct call_type *type = NULL; (type = call_counts_next(from, type)) != NULL;) {
        struct call_type *own = call_counts_own_type(counts, type->name);
        if (own != NULL) {
            call_type_take(type, &own->sums);
            share_served_actors(&own->outcomes, &type->outcomes);
            census_advance(&own->census, now_ms);
            census_take(&own->census, &type->sketch);
        }
    }
}

void call_report_add_hanging(struct call_counts *counts, const char *actor_type, uint32_t calls)
{
    struct call_type *own = call_counts_own_type(counts, actor_type);
    if (own != NULL) {
        own->hanging += calls;
    }
}

/* A long call is seen while it hangs, or when it has ended, or both. Calls of the activity have no identity, so only
 * the numbers tell how many are new. */
static void count_hung_once(struct call_type *type)
{
    const uint64_t seen = type->hanging + type->sums.overdue;
    const uint64_t fresh = seen > type->hung_reported ? seen - type->hung_reported : 0;
    type->sums.failed += fresh;
    type->hung_reported = type->hung_reported + fresh - type->sums.overdue;
    type->hanging = type->sums.overdue = 0;
}

static void gather(struct call_counts *counts, int64_t now_ms)
{
    struct method_hooks *methods = atomic_load(&counts->methods);
    if (methods != NULL) {
        methods->take(methods);
    }
    call_report_collect(counts, counts, now_ms);
    for (struct call_type *type = NULL; (type = call_counts_next(counts, type)) != NULL;) {
        count_hung_once(type);
    }
}

/* ---- encoding ---- */

static bool write_buckets(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const uint64_t *buckets = *arg;
    size_t count = CALL_BUCKETS;
    while (count > 0 && buckets[count - 1] == 0) {
        count--;
    }
    for (size_t i = 0; i < count; i++) {
        if (!pb_encode_tag_for_field(stream, field) || !pb_encode_varint(stream, buckets[i])) {
            return false;
        }
    }
    return true;
}

pb_callback_t call_report_pack_buckets(const uint64_t buckets[CALL_LISTS])
{
    return pack_with(write_buckets, buckets);
}

/* These votes have no kind, because they only bring a time. */
static bool write_first_times(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const uint32_t *first_times = *arg;
    for (size_t i = 0; i < CALL_FIRST_TIMES; i++) {
        const quark_version_v1_Vote vote = {.slot = first_times[i] % ROLLOUT_SLOTS,
                                            .first_time_ms = first_times[i] / ROLLOUT_SLOTS};
        if (first_times[i] != 0 && (!pb_encode_tag_for_field(stream, field) ||
                                    !pb_encode_submessage(stream, quark_version_v1_Vote_fields, &vote))) {
            return false;
        }
    }
    return true;
}

static bool has_first_times(const struct call_sums *sums)
{
    for (size_t i = 0; i < CALL_FIRST_TIMES; i++) {
        if (sums->first_times[i] != 0) {
            return true;
        }
    }
    return false;
}

static bool write_methods(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct call_type *type = *arg;
    const quark_version_v1_EndpointCalls unnamed = {.endpoint = pack_text(ENDPOINT_ANY_METHOD),
                                                    .votes = pack_with(write_first_times, type->sums.first_times)};
    if (has_first_times(&type->sums) &&
        (!pb_encode_tag_for_field(stream, field) ||
         !pb_encode_submessage(stream, quark_version_v1_EndpointCalls_fields, &unnamed))) {
        return false;
    }

    const struct method_hooks *named = atomic_load(&type->owner->methods);
    return named == NULL || named->write(stream, field, arg);
}

static qvt_status encode_type(struct call_report *report, struct call_type *type, const char *version)
{
    char room[SEMVER_TEXT_MAX + 1];
    quark_version_v1_CallCount count = quark_version_v1_CallCount_init_zero;
    count.ok = type->sums.ok;
    count.failed = type->sums.failed;
    count.actors = census_estimate(&type->census);

    if (count.ok + count.failed == 0 && count.actors == 0) {
        return QVT_OK;
    }

    report->has_calls |= count.ok + count.failed > 0;
    count.actor_type = pack_text(type->name);
    count.version = pack_text(pack_plain_version(version, room));
    count.latency_buckets = call_report_pack_buckets(type->sums.buckets);
    count.methods = pack_with(write_methods, type);

    return pack_field(&report->calls, quark_version_v1_HeartbeatRequest_calls_tag, quark_version_v1_CallCount_fields,
                      &count);
}

qvt_status call_report_open(struct call_report *report, struct call_counts *counts, const struct version_set *versions,
                            int64_t now_ms)
{
    QVT_ASSERT(!report->is_open);
    gather(counts, now_ms);

    buf_clear(&report->calls);
    report->has_calls = false;
    for (struct call_type *type = NULL; (type = call_counts_next(counts, type)) != NULL;) {
        const qvt_actor_version *served = version_find(versions->versions, versions->count, type->name);
        if (served != NULL) {
            QVT_TRY(encode_type(report, type, served->version));
        }
    }

    for (struct call_type *type = NULL; (type = call_counts_next(counts, type)) != NULL;) {
        type->left_out += type->sums.left_out;
        type->sums = (struct call_sums){.ok = 0};
    }

    report->number++;
    report->is_open = true;
    return QVT_OK;
}

/* A user who fails a few times is not worth a line in the log. */
enum { LEFT_OUT_LOGGED_MIN = 10 };

const char *call_report_next_excused_type(struct call_counts *counts)
{
    for (struct call_type *type = NULL; (type = call_counts_next(counts, type)) != NULL;) {
        if (type->left_out >= LEFT_OUT_LOGGED_MIN && !type->was_logged) {
            type->was_logged = true;
            return type->name;
        }
    }
    return NULL;
}

void call_report_answered(struct call_report *report, uint64_t number)
{
    if (number == report->number) {
        report->is_open = false;
    }
}

void call_report_deinit(struct call_report *report)
{
    buf_deinit(&report->calls);
}
