/* Keeps the last report of each proxy, and adds its calls to the heartbeats of the silos.
 *
 * A report has totals, so it does not matter if one is lost or repeated. What the totals have grown by waits in a ledger for
 * each silo and type. The silo's next heartbeat takes it from there. A silo may count the same calls itself. So the
 * heartbeat gets only what the higher of the two counts has grown by, for all calls and for the failed ones.
 *
 * Each tracker on a store fills its own ledgers, but only the one that gets the silo's heartbeats counts them. If memory is
 * out, the calls of a report are lost. */
#include "server/control/proxies.h"

#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "base/wire.h"
#include "quark/tracker/v1/exchange.fields.h"
#include "server/mirror/homes.h"
#include "server/record/silo_view.h"

#define SECOND_US INT64_C(1000000)
#define LISTEN_US (3 * SECOND_US) /* within this time, each proxy has found a new tracker */
#define HURRY_US INT64_C(50000)   /* between two questions to the other trackers, while a silo waits */
#define KEPT_US (60 * SECOND_US)  /* a ledger that gets no report, and the lead of one count over the other */
#define REPORTS_BYTES_MAX ((size_t)16 << 20)
#define GROWTH_MAX (UINT64_C(1) << 40) /* of one count in one report; it keeps the sums from overflowing */

typedef Quark__Version__V1__ProxiedCalls proxied_calls;
typedef Quark__Version__V1__CallCount call_count;
typedef Quark__Version__V1__HeartbeatRequest heartbeat_request;

static int64_t now_us(const struct proxies *proxies)
{
    return store_monotonic_us(proxies->exchange.store);
}

/* ---- ledgers ---- */

/* By how much the silo's own count is ahead of the proxies' count. Negative: it is behind. */
struct lead {
    int64_t calls;
    int64_t since_us; /* since when the same count has been ahead */
};

/* The calls of one type on one incarnation of a silo. */
struct ledger {
    uint64_t key;
    struct comparison_calls waiting; /* for the next heartbeat */
    uint32_t busy_slots;
    bool has_report; /* since the last heartbeat */
    struct lead all, failed;
    uint64_t number;  /* of the report in the last heartbeat */
    int64_t taken_us; /* when that came */
    int64_t noted_us; /* when a proxy last listed the silo */
};

static uint64_t key_of(uint64_t incarnation, qvt_slice actor_type)
{
    return table_hash(actor_type, incarnation);
}

static bool has_key(const void *item, const void *key)
{
    return ((const struct ledger *)item)->key == *(const uint64_t *)key;
}

static struct ledger *find_ledger(const struct proxies *proxies, uint64_t key)
{
    return proxies->ledgers.count == 0 ? NULL : table_find(&proxies->ledgers, key, has_key, &key);
}

static void forget_ledgers(struct proxies *proxies, int64_t before_us)
{
    struct ledger *ledger;
    size_t cursor = 0;
    while ((ledger = table_next(&proxies->ledgers, &cursor)) != NULL) {
        if (ledger->noted_us < before_us) {
            table_remove_at(&proxies->ledgers, &cursor);
            free(ledger);
        }
    }
}

/* Finds the ledger, or adds it. NULL: no silo offers the type under this incarnation, or memory is out. */
static struct ledger *open_ledger(struct proxies *proxies, uint64_t incarnation, qvt_slice actor_type)
{
    const struct registry *registry = replica_registry(proxies->exchange.replica);
    const uint64_t key = key_of(incarnation, actor_type);
    struct ledger *ledger = find_ledger(proxies, key);
    const struct registry_silo *silo = ledger != NULL ? NULL : registry_silo_with(registry, incarnation);
    if (silo == NULL || registry_silo_semver(registry, silo, actor_type) == NULL) {
        return ledger;
    }
    ledger = table_reserve(&proxies->ledgers, 1) == QVT_OK ? malloc(sizeof *ledger) : NULL;
    if (ledger != NULL) {
        *ledger = (struct ledger){.key = key, .taken_us = now_us(proxies)};
        table_add(&proxies->ledgers, key, ledger);
    }
    return ledger;
}

static uint64_t growth_of(uint64_t total, uint64_t before)
{
    return total <= before ? 0 : total - before < GROWTH_MAX ? total - before : GROWTH_MAX;
}

/* before may be NULL. */
static void add_growth(struct comparison_calls *sum, const Quark__Version__V1__CallSum *totals,
                       const Quark__Version__V1__CallSum *before)
{
    static const Quark__Version__V1__CallSum none = QUARK__VERSION__V1__CALL_SUM__INIT;
    before = before != NULL ? before : &none;
    sum->ok += growth_of(totals->ok, before->ok);
    sum->failed += growth_of(totals->failed, before->failed);
    for (size_t i = 0; i < totals->n_latency_buckets && i < COMPARISON_BUCKETS; i++) {
        sum->buckets[i] +=
            growth_of(totals->latency_buckets[i], i < before->n_latency_buckets ? before->latency_buckets[i] : 0);
    }
}

/* Adds to the ledgers what the totals have grown by. A proxy's first report adds nothing, because its totals may have
 * been counted already. */
static void fill_ledgers(struct proxies *proxies, const proxy_report *report, const proxy_report *before)
{
    for (size_t i = 0; i < report->n_silos; i++) {
        const proxied_calls *calls = report->silos[i];
        struct ledger *ledger = open_ledger(proxies, calls->incarnation, qvt_slice_text(report->actor_type));
        if (ledger == NULL) {
            continue;
        }
        if (before != NULL && calls->totals != NULL) {
            const proxied_calls *earlier = proxy_report_find(before, calls->incarnation);
            add_growth(&ledger->waiting, calls->totals, earlier != NULL ? earlier->totals : NULL);
        }
        if (!ledger->has_report || calls->busy_slots > ledger->busy_slots) {
            ledger->busy_slots = calls->busy_slots;
        }
        ledger->has_report = true;
        ledger->noted_us = now_us(proxies);
    }
}

/* ---- reports ---- */

const proxied_calls *proxy_report_find(const proxy_report *report, uint64_t incarnation)
{
    for (size_t i = 0; i < report->n_silos; i++) {
        if (report->silos[i]->incarnation == incarnation) {
            return report->silos[i];
        }
    }
    return NULL;
}

const proxy_report *proxies_next(const struct proxies *proxies, const char *actor_type, size_t *cursor)
{
    while (*cursor < proxies->count) {
        const proxy_report *report = proxies->list[(*cursor)++].report;
        if (!report->leaving && strcmp(report->actor_type, actor_type) == 0) {
            return report;
        }
    }
    return NULL;
}

/* A tracker that was paused, or that cannot hear the other trackers, may have missed reports. */
static void notice_gap(struct proxies *proxies)
{
    const int64_t late_us = now_us(proxies) - LISTEN_US;
    const bool was_paused = proxies->count > 0 && proxies->checked_us < late_us;
    if (was_paused || (store_is_shared(proxies->exchange.store) && proxies->others_heard_us < late_us)) {
        attendance_note_gap(&proxies->attendance, proxies->checked_us);
    }
    proxies->checked_us = now_us(proxies);
    proxies->began_us = was_paused ? proxies->checked_us : proxies->began_us;
}

static void forget_silent(struct proxies *proxies)
{
    notice_gap(proxies);
    for (size_t i = proxies->count; i-- > 0;) {
        if (now_us(proxies) - proxies->list[i].heard_us >= PROXY_SILENT_US) {
            free(proxies->list[i].report);
            proxies->list[i] = proxies->list[--proxies->count];
        }
    }
    if (now_us(proxies) - proxies->swept_us >= KEPT_US) {
        proxies->swept_us = now_us(proxies);
        forget_ledgers(proxies, proxies->swept_us - KEPT_US);
    }
}

/* Keeps the report if it is the proxy's newest. A proxy is known by its id and its type together, so a credential
 * cannot replace the report of another type. */
static qvt_status keep_report(struct proxies *proxies, const proxy_report *report, int64_t heard_us, bool is_own)
{
    struct proxy *known = NULL;
    const size_t size_bytes = message_copy_size(&report->base);
    size_t others_bytes = 0;
    for (struct proxy *each = proxies->list; each < proxies->list + proxies->count; each++) {
        if (each->report->proxy_id == report->proxy_id && strcmp(each->report->actor_type, report->actor_type) == 0) {
            known = each;
        } else {
            others_bytes += each->size_bytes;
        }
    }
    if (known != NULL && report->report <= known->report->report) {
        return QVT_OK;
    }
    if ((known == NULL && proxies->count == PROXIES_MAX) || others_bytes + size_bytes > REPORTS_BYTES_MAX) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    proxy_report *copy = malloc(size_bytes);
    if (copy == NULL) {
        return QVT_NO_MEMORY;
    }
    (void)message_copy(copy, &report->base);
    attendance_note(&proxies->attendance, report->proxy_id, report->actor_type, report->leaving, heard_us);
    fill_ledgers(proxies, report, known != NULL ? known->report : NULL);
    if (known != NULL) {
        free(known->report);
    }
    *(known != NULL ? known : &proxies->list[proxies->count++]) = (struct proxy){copy, size_bytes, heard_us, is_own};
    return QVT_OK;
}

static void ignore_outcome(void *data, qvt_status status)
{
    (void)data, (void)status;
}

qvt_status proxies_note(struct proxies *proxies, const proxy_report *report, qvt_error *error)
{
    forget_silent(proxies);
    const qvt_status status = keep_report(proxies, report, now_us(proxies), true);
    if (status != QVT_OK) {
        return qvt_error_set(error, status, NULL,
                             "no room for the report: a cluster has at most %d proxies, with 16 MiB of reports",
                             PROXIES_MAX);
    }
    replica_wake(proxies->exchange.replica); /* proxies_deadline_us may be earlier now */
    exchange_ask(&proxies->exchange, ignore_outcome, NULL);
    return QVT_OK;
}

bool proxies_refresh(struct proxies *proxies)
{
    forget_silent(proxies);
    exchange_turn(&proxies->exchange, now_us(proxies), HURRY_US);
    return now_us(proxies) - proxies->began_us >= LISTEN_US &&
           (!store_is_shared(proxies->exchange.store) || proxies->others_heard_us >= now_us(proxies) - SECOND_US);
}

void proxies_turn(struct proxies *proxies)
{
    forget_silent(proxies);
    exchange_turn(&proxies->exchange, now_us(proxies), proxies->count > 0 ? SECOND_US / 2 : EXCHANGE_EVERY_US);
}

int64_t proxies_deadline_us(const struct proxies *proxies)
{
    if (proxies->count > 0) {
        return proxies->checked_us + SECOND_US;
    }
    const bool has_silos = registry_counts(replica_registry(proxies->exchange.replica))->silos > 0;
    return has_silos ? exchange_deadline_us(&proxies->exchange) : INT64_MAX;
}

/* ---- other trackers ---- */

static void tell_proxy(const struct proxies *proxies, const struct proxy *proxy, struct encoder *encoder)
{
    const int64_t heard_at_us = store_wall_us(proxies->exchange.store) - (now_us(proxies) - proxy->heard_us);
    const size_t len = protobuf_c_message_get_packed_size(&proxy->report->base);
    size_t offset = encode_begin(encoder);
    encode_uint(encoder, TOLD_PROXY_FIELD_HEARD_AT_US, (uint64_t)heard_at_us);
    encode_note(encoder, wire_put_head(encoder->out, TOLD_PROXY_FIELD_REPORT, len));
    encode_note(encoder, buf_reserve(encoder->out, len));
    if (encoder->status == QVT_OK) {
        encoder->out->len += protobuf_c_message_pack(&proxy->report->base, encoder->out->data + encoder->out->len);
    }
    encode_end(encoder, PROXIES_FIELD_PROXIES, offset);
}

static void tell_proxies(void *data, struct encoder *encoder)
{
    const struct proxies *proxies = data;
    for (size_t i = 0; i < proxies->count; i++) {
        if (proxies->list[i].is_own) {
            tell_proxy(proxies, &proxies->list[i], encoder);
        }
    }
}

static void hear_proxy(struct proxies *proxies, qvt_slice told)
{
    struct wire_field fields[TOLD_PROXY_FIELD_HEARD_AT_US + 1];
    if (!wire_read_fields(told, fields, TOLD_PROXY_FIELD_HEARD_AT_US + 1)) {
        return;
    }
    const int64_t ago_us = (int64_t)growth_of((uint64_t)store_wall_us(proxies->exchange.store),
                                              fields[TOLD_PROXY_FIELD_HEARD_AT_US].value);
    const qvt_slice bytes = fields[TOLD_PROXY_FIELD_REPORT].bytes;
    proxy_report *report = quark__version__v1__report_proxy_request__unpack(NULL, bytes.len, bytes.data);
    if (report != NULL && ago_us < PROXY_SILENT_US) {
        (void)!keep_report(proxies, report, now_us(proxies) - ago_us, false);
    }
    quark__version__v1__report_proxy_request__free_unpacked(report, NULL);
}

static void hear_proxies(void *data, const struct store_value *values, size_t count)
{
    struct proxies *proxies = data;
    proxies->others_heard_us = now_us(proxies);
    for (size_t i = 0; i < count; i++) {
        struct wire_field field;
        for (qvt_slice rest = values[i].value; wire_next(&rest, &field);) {
            if (field.number == PROXIES_FIELD_PROXIES) {
                hear_proxy(proxies, field.bytes);
            }
        }
    }
}

static const struct exchange_subject SUBJECT = {
    .key = "proxies", .ttl_ms = PROXY_SILENT_US / 1000, .tell = tell_proxies, .hear = hear_proxies};

void proxies_init(struct proxies *proxies, struct replica *replica, struct store *store, const char *tracker)
{
    *proxies = (struct proxies){.began_us = store_monotonic_us(store), .others_heard_us = INT64_MIN};
    arena_init(&proxies->scratch, SIZE_MAX / 2);
    exchange_init(&proxies->exchange, &SUBJECT, proxies, replica, store, tracker);
}

void proxies_deinit(struct proxies *proxies)
{
    while (proxies->count > 0) {
        free(proxies->list[--proxies->count].report);
    }
    attendance_clear(&proxies->attendance);
    forget_ledgers(proxies, INT64_MAX);
    table_deinit(&proxies->ledgers);
    arena_deinit(&proxies->scratch);
}

/* ---- heartbeats ---- */

/* Adds to both counts, and returns by how much the higher one has grown. A lead that is too old is dropped, because the
 * other side will never report those calls. */
static uint64_t join_counts(struct lead *lead, uint64_t own, uint64_t proxied, int64_t at_us)
{
    const int64_t before = at_us - lead->since_us < KEPT_US ? lead->calls : 0;
    const int64_t after = before + (int64_t)growth_of(own, 0) - (int64_t)growth_of(proxied, 0);
    if (before == 0 || (before > 0) != (after > 0)) {
        lead->since_us = at_us;
    }
    lead->calls = after;
    return (uint64_t)((int64_t)growth_of(proxied, 0) + (after > 0 ? after : 0) - (before > 0 ? before : 0));
}

/* Sets the times of the joined calls: the silo's own if it has any, or else the proxies'. If the buckets have more
 * calls than the count, they are scaled down. */
static void join_times(call_count *count, uint64_t *buckets, const struct comparison_calls *own,
                       const struct comparison_calls *proxied)
{
    const uint64_t *times = count->n_latency_buckets > 0 ? own->buckets : proxied->buckets;
    const double calls = (double)(count->ok + count->failed);
    double timed = 0;
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        timed += (double)times[i];
    }
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        buckets[i] = timed > calls ? (uint64_t)((double)times[i] * calls / timed) : times[i];
    }
    count->latency_buckets = buckets;
    count->n_latency_buckets = COMPARISON_BUCKETS;
}

static void join_calls(struct ledger *ledger, call_count *count, uint64_t *buckets, int64_t at_us)
{
    const struct comparison_calls *proxied = &ledger->waiting;
    struct comparison_calls own = {.ok = 0};
    comparison_add(&own, count->ok, count->failed, count->latency_buckets, count->n_latency_buckets);
    const uint64_t all = join_counts(&ledger->all, own.ok + own.failed, proxied->ok + proxied->failed, at_us);
    count->failed = join_counts(&ledger->failed, own.failed, proxied->failed, at_us);
    count->ok = growth_of(all, count->failed);
    count->actors = count->actors > 0 ? count->actors : ledger->busy_slots;
    join_times(count, buckets, &own, proxied);
}

/* Finds or appends the count of the type. The heartbeat has room for it. NULL: out of memory. */
static call_count *open_count(struct arena *arena, heartbeat_request *heartbeat, const struct silo_view_version *offer)
{
    for (size_t i = 0; i < heartbeat->n_calls; i++) {
        if (qvt_slice_equal(qvt_slice_text(heartbeat->calls[i]->actor_type), offer->actor_type)) {
            return heartbeat->calls[i];
        }
    }
    call_count *count = arena_alloc(arena, sizeof *count);
    if (count == NULL) {
        return NULL;
    }
    quark__version__v1__call_count__init(count);
    count->actor_type = arena_copy_text(arena, offer->actor_type);
    count->version = arena_copy_text(arena, offer->plain);
    if (count->actor_type == NULL || count->version == NULL) {
        return NULL;
    }
    heartbeat->calls[heartbeat->n_calls++] = count;
    return count;
}

/* A copy with room for one more count. NULL: out of memory. */
static heartbeat_request *copy_with_room(struct arena *arena, const heartbeat_request *heartbeat)
{
    heartbeat_request *copy = message_clone(arena, &heartbeat->base);
    call_count **counts = arena_alloc(arena, (heartbeat->n_calls + 1) * sizeof(call_count *));
    if (copy == NULL || counts == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < copy->n_calls; i++) {
        counts[i] = copy->calls[i];
    }
    copy->calls = counts;
    return copy;
}

/* Returns the heartbeat with the waiting calls of the ledger. If this tracker has not heard the silo for a lease time,
 * it drops them, because another tracker has counted them. */
static const heartbeat_request *take_ledger(struct proxies *proxies, struct ledger *ledger,
                                            const struct registry_silo *silo, const struct silo_view_version *offer,
                                            const heartbeat_request *heartbeat)
{
    const bool was_elsewhere = store_is_shared(proxies->exchange.store) &&
                               now_us(proxies) - ledger->taken_us > (int64_t)silo->lease_ttl_ms * 1000;
    heartbeat_request *joined = was_elsewhere ? NULL : copy_with_room(&proxies->scratch, heartbeat);
    uint64_t *buckets = arena_alloc(&proxies->scratch, sizeof ledger->waiting.buckets);
    call_count *count = joined == NULL || buckets == NULL ? NULL : open_count(&proxies->scratch, joined, offer);
    if (count != NULL) {
        join_calls(ledger, count, buckets, now_us(proxies));
    }
    ledger->waiting = (struct comparison_calls){.ok = 0};
    ledger->has_report = false;
    ledger->number = heartbeat->report;
    ledger->taken_us = now_us(proxies);
    return count != NULL ? joined : heartbeat;
}

/* A repeated heartbeat takes nothing from a ledger, because its calls are not counted. */
const heartbeat_request *proxies_join_calls(struct proxies *proxies, const struct registry_silo *silo,
                                            const heartbeat_request *heartbeat)
{
    struct silo_view_version offer;
    proxies_turn(proxies);
    arena_reset(&proxies->scratch);
    for (qvt_slice rest = silo->versions; proxies->ledgers.count > 0 && silo_view_next_version(&rest, &offer);) {
        struct ledger *ledger = find_ledger(proxies, key_of(silo->incarnation, offer.actor_type));
        if (ledger != NULL && (heartbeat->report == 0 || heartbeat->report != ledger->number)) {
            heartbeat = take_ledger(proxies, ledger, silo, &offer, heartbeat);
        }
    }
    return heartbeat;
}
