#include "qvtctl/proxy/usual_waits.h"

#include "base/text_hash.h"

/* Each further bucket ends twice as late as the one before it. The last bucket has no end. */
enum { FIRST_BUCKET_MS = 50, LAST_BUCKET = USUAL_WAITS_BUCKETS - 1 };

/* The median would be too short for a long poll that often answers at once. The maximum would let one slow answer hide
 * all hangs. Test: a_hang_lasts_twice_as_long_as_nine_in_ten_waits. */
enum { USUAL_PERCENT = 90 };

/* ---- places ---- */

struct place {
    size_t set, index;
    uint32_t key;
    bool is_found;
};

/* Finds the endpoint's place, or else the place that the endpoint would take. */
static struct place find_place(const struct usual_waits *waits, const struct endpoint_name *endpoint)
{
    const uint64_t hash = text_hash(endpoint->text, strlen(endpoint->text));
    struct place place = {.set = hash % USUAL_WAITS_SETS, .key = (uint32_t)(hash >> 32)};
    const struct endpoint_waits *set = waits->sets[place.set];

    for (size_t i = 0; i < USUAL_WAITS_SET_SIZE && !place.is_found; i++) {
        place.is_found = set[i].count > 0 && set[i].key == place.key;
        if (place.is_found || set[i].count < set[place.index].count) {
            place.index = i;
        }
    }
    return place;
}

void usual_waits_forget(struct usual_waits *waits, const struct endpoint_name *endpoint)
{
    const struct place place = find_place(waits, endpoint);
    if (place.is_found) {
        waits->sets[place.set][place.index].count = 0;
    }
}

/* ---- waits ---- */

static long bucket_end_ms(size_t bucket)
{
    return (long)FIRST_BUCKET_MS << bucket;
}

static size_t bucket_of(long wait_ms)
{
    size_t bucket = 0;
    while (bucket < LAST_BUCKET && wait_ms >= bucket_end_ms(bucket)) {
        bucket++;
    }
    return bucket;
}

static void halve_buckets(struct endpoint_waits *known)
{
    known->count = 0;
    for (size_t i = 0; i < USUAL_WAITS_BUCKETS; i++) {
        known->buckets[i] /= 2;
        known->count += known->buckets[i];
    }
}

void usual_waits_add(struct usual_waits *waits, const struct endpoint_name *endpoint, long wait_ms, enum wait_end end)
{
    const struct place place = find_place(waits, endpoint);
    struct endpoint_waits *known = &waits->sets[place.set][place.index];
    if (!place.is_found) {
        *known = (struct endpoint_waits){.key = place.key};
    }

    if (end == WAIT_HUNG && known->is_hanging) {
        return;
    }
    known->is_hanging = end == WAIT_HUNG;
    known->has_answer |= end == WAIT_ANSWERED;

    if (known->count == UINT8_MAX) {
        halve_buckets(known);
    }
    known->buckets[bucket_of(wait_ms)]++;
    known->count++;
}

long usual_waits_get_ms(const struct usual_waits *waits, const struct endpoint_name *endpoint)
{
    const struct place place = find_place(waits, endpoint);
    const struct endpoint_waits *known = &waits->sets[place.set][place.index];
    if (!place.is_found) {
        return USUAL_WAIT_UNKNOWN;
    }

    /* Without an answer, the waits show only how patient the callers are. */
    if (!known->has_answer) {
        return USUAL_WAIT_ENDLESS;
    }

    int ended = 0;
    for (size_t bucket = 0; bucket < LAST_BUCKET; bucket++) {
        ended += known->buckets[bucket];
        if (100 * ended >= USUAL_PERCENT * known->count) {
            return bucket_end_ms(bucket);
        }
    }
    return USUAL_WAIT_ENDLESS;
}
