#include "client/lib/cache/silence.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "client/lib/core/client.h"
#include "client/lib/cache/found.h"
#include "client/lib/cache/result.h"

_Static_assert(SILENCES_MAX <= 64, "silences.unreported has one bit for each entry");

static bool lasts_at(const struct silence *silence, int64_t now_us)
{
    return now_us < atomic_load(&silence->since_us) + atomic_load(&silence->length_us);
}

/* ---- recording ---- */

/* The entry of this silo, or else the oldest entry. *since_us gets the value by which the entry was chosen. */
static struct silence *entry_for(struct silences *silences, uint64_t incarnation, int64_t *since_us)
{
    struct silence *oldest = &silences->list[0];
    *since_us = INT64_MAX;
    for (struct silence *each = silences->list; each < silences->list + SILENCES_MAX; each++) {
        const int64_t each_us = atomic_load(&each->since_us);
        if (atomic_load(&each->incarnation) == incarnation) {
            *since_us = each_us;
            return each;
        }
        if (each_us < *since_us) {
            *since_us = each_us;
            oldest = each;
        }
    }
    return oldest;
}

bool silence_record(struct silences *silences, uint64_t incarnation, int64_t now_us)
{
    struct silence *silence;
    int64_t since_us;
    do {
        silence = entry_for(silences, incarnation, &since_us);
    } while (!atomic_compare_exchange_weak(&silence->since_us, &since_us, now_us));

    int64_t last_us = 0;
    if (atomic_exchange(&silence->incarnation, incarnation) == incarnation) {
        last_us = atomic_load(&silence->length_us);
    }
    const int64_t length_us = silence_next_us(last_us, now_us - since_us);
    atomic_store(&silence->length_us, length_us);

    const int64_t until_us = now_us + length_us;
    int64_t before_us = atomic_load(&silences->until_us);
    while (before_us < until_us && !atomic_compare_exchange_weak(&silences->until_us, &before_us, until_us)) {}

    return atomic_fetch_or(&silences->unreported, UINT64_C(1) << (silence - silences->list)) == 0;
}

void qvt_client_note_silence(qvt_client *client, uint64_t incarnation)
{
    if (incarnation != 0 && !client_is_foreign(client) &&
        silence_record(&client->silences, incarnation, monotonic_us())) {
        client_demand_wake(&client->cache.demand);
    }
}

/* ---- reporting ---- */

qvt_status silence_encode(struct silences *silences, struct buf *out)
{
    const uint64_t unreported = atomic_exchange(&silences->unreported, 0);
    const int64_t now_us = monotonic_us();

    for (size_t i = 0; i < SILENCES_MAX; i++) {
        const bool is_news = (unreported >> i & 1) != 0;
        const uint32_t field = is_news ? WATCH_REQUEST_FIELD_SILENT : WATCH_REQUEST_FIELD_STILL_SILENT;
        if (lasts_at(&silences->list[i], now_us)) {
            QVT_TRY(wire_put_varint(out, field, atomic_load(&silences->list[i].incarnation)));
        }
    }
    return QVT_OK;
}

/* ---- reading ---- */

/* The incarnations that are silent now. */
struct silent_silos {
    uint64_t incarnations[SILENCES_MAX];
    uint32_t count;
};

static struct silent_silos read_silent_silos(struct silences *silences)
{
    struct silent_silos silent = {.count = 0};
    int64_t last_us = atomic_load(&silences->until_us);
    if (last_us == 0) {
        return silent;
    }

    const int64_t now_us = monotonic_us();
    if (last_us <= now_us) {
        /* The exchange fails if another thread has recorded a silence meanwhile. */
        (void)atomic_compare_exchange_strong(&silences->until_us, &last_us, 0);
        return silent;
    }

    for (size_t i = 0; i < SILENCES_MAX && atomic_load(&silences->list[i].since_us) != 0; i++) {
        if (lasts_at(&silences->list[i], now_us)) {
            silent.incarnations[silent.count++] = atomic_load(&silences->list[i].incarnation);
        }
    }
    return silent;
}

static bool is_silent(const struct silent_silos *silent, const qvt_found_silo *silo)
{
    for (uint32_t i = 0; i < silent->count; i++) {
        if (silent->incarnations[i] == silo->incarnation) {
            return true;
        }
    }
    return false;
}

bool silence_covers(struct silences *silences, const struct found_silos *found)
{
    const struct silent_silos silent = read_silent_silos(silences);
    for (size_t i = 0; i < found->count; i++) {
        if (!is_silent(&silent, &found->silos[i])) {
            return false;
        }
    }
    return found->count > 0;
}

uint32_t silence_limit(struct silences *silences, const qvt_find_request *request)
{
    const uint32_t limit = request->limit;
    if (limit == 0 || request->explain || !silence_is_known(silences)) {
        return limit;
    }
    const uint32_t more = read_silent_silos(silences).count;
    return limit > UINT32_MAX - more ? limit : limit + more;
}

/* The same answer with the silent silos last. It borrows everything else from `base`, and keeps a reference to it.
 * NULL: out of memory. */
static struct found_silos *reorder(struct found_silos *base, const struct silent_silos *silent, size_t limit)
{
    size_t count = 0;
    struct found_silos *found = malloc(sizeof *found + base->count * sizeof(qvt_found_silo));
    if (found == NULL) {
        return NULL;
    }

    qvt_found_silo *silos = (qvt_found_silo *)(void *)(found + 1);
    /* The first pass copies the silos that answer, and the second one the silent silos. */
    for (int wanted = 0; wanted <= 1; wanted++) {
        for (size_t i = 0; i < base->count; i++) {
            if (is_silent(silent, &base->silos[i]) == wanted) {
                silos[count++] = base->silos[i];
            }
        }
    }

    *found = (struct found_silos){
        .silos = silos,
        .count = limit > 0 && limit < count ? limit : count,
        .dropped = base->dropped,
        .dropped_count = base->dropped_count,
        .empty_reason = base->empty_reason,
        .is_other_version = base->is_other_version,
        .base = found_ref(base),
    };
    atomic_init(&found->refs, 1);
    arena_init(&found->arena, 0);
    return found;
}

static bool has_order(const struct found_silos *found, const struct silent_silos *silent, size_t limit)
{
    size_t i = 0;
    while (i < found->count && !is_silent(silent, &found->silos[i])) {
        i++;
    }
    while (i < found->count && is_silent(silent, &found->silos[i])) {
        i++;
    }
    return i == found->count && (limit == 0 || found->count <= limit);
}

qvt_status silence_order(struct silences *silences, uint32_t limit, qvt_find_result **result)
{
    qvt_find_result *before = *result;
    struct found_silos *found = atomic_load_explicit(&before->found, memory_order_relaxed);
    const struct silent_silos silent = read_silent_silos(silences);
    if (before->has_home || has_order(found, &silent, limit)) {
        return QVT_OK;
    }

    found = reorder(found, &silent, limit);
    qvt_status status = QVT_NO_MEMORY;
    if (found != NULL) {
        status = result_new(result, found, atomic_load_explicit(&before->answer, memory_order_relaxed));
    }
    qvt_find_result_free(before);

    if (status != QVT_OK) {
        *result = NULL;
    }
    return status;
}

bool silence_order_route(struct silences *silences, const qvt_found_silo *silos, struct route *route)
{
    const struct silent_silos silent = read_silent_silos(silences);
    const struct route before = *route;
    size_t count = 0;

    for (int wanted = 0; wanted <= 1; wanted++) {
        for (size_t i = 0; i < before.count; i++) {
            if (is_silent(&silent, &silos[before.silos[i]]) == wanted) {
                route->silos[count++] = before.silos[i];
            }
        }
    }
    return count > 0 && !is_silent(&silent, &silos[route->silos[0]]);
}
