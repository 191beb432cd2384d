#include "qvtctl/proxy/lasting_hangs.h"

#include <string.h>

#include "base/minmax.h"
#include "base/text_hash.h"

enum { MINUTE_S = 60 };

/* Callers leave a healthy long poll too, so the counting must end by itself.
 * Test: counting_ends_a_minute_after_the_last_left_request. */
enum { QUIET_S = 60 };

/* A new proxy has seen only the first waits of a long poll, which are the short ones. So it may take one healthy poll
 * for a hang. Test: counting_begins_with_two_hangs_on_the_current_build. */
enum { HANGS_MIN = 2 };

/* Returns the count as it is in the current minute. */
static struct recent_count age_count(struct recent_count count, uint32_t now_s)
{
    const uint32_t minute = now_s / MINUTE_S;
    if (count.minute == minute) {
        return count;
    }
    return (struct recent_count){.minute = minute,
                                 .in_minute_before = count.minute + 1 == minute ? count.in_minute : 0};
}

static void count_at_endpoint(struct lasting_hangs *hangs, const char *endpoint, uint16_t slot, uint32_t now_s)
{
    bool is_new = false;
    struct recent_count *count = &hangs->counts[endpoint_table_use(&hangs->table, endpoint, slot, 1, &is_new)];
    if (is_new) {
        *count = (struct recent_count){.in_minute = 0};
    }

    *count = age_count(*count, now_s);
    count->in_minute++;
}

bool lasting_hangs_add(struct lasting_hangs *hangs, const struct caller_wait *wait, enum hang_verdict verdict,
                       uint16_t slot, uint32_t now_s)
{
    if (verdict == HANG_NONE || wait->endpoint == NULL) {
        return false;
    }

    const char *endpoint = wait->endpoint->text;
    struct recent_hangs *recent = &hangs->by_hash[text_hash(endpoint, strlen(endpoint)) % VOTER_PATHS];
    if (now_s >= recent->until_s) {
        recent->count = 0;
    }

    if (verdict == HANG_FOUND && wait->is_on_current) {
        recent->count = min_u32(recent->count + 1, HANGS_MIN);
    } else if (recent->count < HANGS_MIN) {
        return false;
    }
    recent->until_s = now_s + QUIET_S;

    /* A hang counts as a failed call already. */
    if (verdict == HANG_FOUND) {
        return false;
    }
    count_at_endpoint(hangs, endpoint, slot, now_s);
    return true;
}

const char *lasting_hangs_find_worst(const struct lasting_hangs *hangs, uint32_t now_s)
{
    size_t worst = 0;
    uint32_t most = 0;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        const struct recent_count count = age_count(hangs->counts[i], now_s);
        if (count.in_minute + count.in_minute_before > most) {
            most = count.in_minute + count.in_minute_before;
            worst = i;
        }
    }

    if (most == 0) {
        return NULL;
    }
    if (worst == ENDPOINT_OTHER || endpoint_table_users(&hangs->table, worst) < VOTER_NAME_USERS_MIN) {
        return ENDPOINT_OTHER_NAME;
    }
    return endpoint_table_name(&hangs->table, worst);
}
