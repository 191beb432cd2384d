#include "client/lib/cache/silence.h"

#include <stdlib.h>

#include "client/lib/core/client.h"
#include "client/lib/cache/found.h"
#include "client/lib/cache/result.h"

/* How long a silence counts. */
#define LASTS_US 10000000

/* ---- recording ---- */

/* The entry of this silo, or else the oldest entry. */
static struct silence *entry_for(struct silences *silences, uint64_t incarnation)
{
    struct silence *found = &silences->list[0];
    for (size_t i = 0; i < SILENCES_MAX; i++) {
        if (atomic_load(&silences->list[i].incarnation) == incarnation) {
            return &silences->list[i];
        }
        if (atomic_load(&silences->list[i].until_us) < atomic_load(&found->until_us)) {
            found = &silences->list[i];
        }
    }
    return found;
}

void silence_record(struct silences *silences, uint64_t incarnation)
{
    const int64_t until_us = monotonic_us() + LASTS_US;
    struct silence *silence;
    int64_t before_us;
    do {
        silence = entry_for(silences, incarnation);
        before_us = atomic_load(&silence->until_us);
    } while (!atomic_compare_exchange_weak(&silence->until_us, &before_us, until_us));
    atomic_store(&silence->incarnation, incarnation);

    before_us = atomic_load(&silences->until_us);
    while (before_us < until_us && !atomic_compare_exchange_weak(&silences->until_us, &before_us, until_us)) {}
}

void qvt_client_note_silence(qvt_client *client, uint64_t incarnation)
{
    if (incarnation != 0) {
        silence_record(&client->silences, incarnation);
    }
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

    for (size_t i = 0; i < SILENCES_MAX; i++) {
        if (atomic_load(&silences->list[i].until_us) > now_us) {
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

void silence_order_route(struct silences *silences, const qvt_found_silo *silos, struct route *route)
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
}
