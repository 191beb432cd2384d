#include "server/control/guard/proxy_presence.h"

#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"

void proxy_presence_record_report(struct proxy_presence *presence, uint64_t proxy_id, const char *actor_type,
                                  enum proxy_lifecycle lifecycle, int64_t at_us)
{
    const bool leaves = lifecycle != PROXY_RUNS, stops = lifecycle == PROXY_STOPS;
    struct seen_proxy *oldest = presence->list;
    for (struct seen_proxy *each = presence->list; each < presence->list + presence->count; each++) {
        if (each->proxy_id == proxy_id && strcmp(each->actor_type, actor_type) == 0) {
            each->last_us = at_us;
            each->may_have_left = leaves;
            each->has_stopped = stops;
            return;
        }
        if (each->last_us < oldest->last_us) {
            oldest = each;
        }
    }

    char *copy = strdup(actor_type);
    if (copy == NULL) {
        return;
    }

    struct seen_proxy *place = oldest;
    if (presence->count < PROXIES_MAX) {
        place = &presence->list[presence->count++];
    }
    free(place->actor_type);
    *place = (struct seen_proxy){.proxy_id = proxy_id,
                                 .actor_type = copy,
                                 .first_us = at_us,
                                 .last_us = at_us,
                                 .may_have_left = leaves,
                                 .has_stopped = stops};
}

void proxy_presence_record_gap(struct proxy_presence *presence, int64_t since_us)
{
    for (size_t i = 0; i < presence->count; i++) {
        presence->list[i].may_have_left |= since_us - presence->list[i].last_us < PROXY_SILENT_US;
    }
}

/* Reserves the first successor that is free, so that later ones remain for proxies that fell silent later. */
static bool reserve_successor(const struct proxy_presence *presence, const struct seen_proxy *silent, bool *is_taken)
{
    const struct seen_proxy *first = NULL;
    for (size_t i = 0; i < presence->count; i++) {
        const struct seen_proxy *each = &presence->list[i];
        if (!is_taken[i] && each->first_us > silent->last_us && strcmp(each->actor_type, silent->actor_type) == 0 &&
            (first == NULL || each->first_us < first->first_us)) {
            first = each;
        }
    }

    if (first != NULL) {
        is_taken[first - presence->list] = true;
    }
    return first != NULL;
}

size_t proxy_presence_missing(const struct proxy_presence *presence, int64_t now_us,
                              const struct seen_proxy *out[PROXIES_MAX])
{
    bool is_taken[PROXIES_MAX] = {false};
    size_t count = 0;
    for (const struct seen_proxy *each = presence->list; each < presence->list + presence->count; each++) {
        const int64_t silent_us = now_us - each->last_us;
        if (each->may_have_left || silent_us < PROXY_SILENT_US || silent_us >= PROXY_MISSED_US) {
            continue;
        }
        if (!reserve_successor(presence, each, is_taken)) {
            out[count++] = each;
        }
    }
    return count;
}

/* The stopped proxies get their successors first. Otherwise the restart of one proxy would hide the crash of
 * another. */
bool proxy_presence_have_all_stopped(const struct proxy_presence *presence, const char *actor_type, int64_t now_us)
{
    const struct seen_proxy *end = presence->list + presence->count;
    bool is_taken[PROXIES_MAX] = {false};
    int64_t stopped_us = INT64_MIN;
    for (const struct seen_proxy *each = presence->list; each < end; each++) {
        if (each->has_stopped && strcmp(each->actor_type, actor_type) == 0) {
            stopped_us = later_of(stopped_us, each->last_us);
            (void)reserve_successor(presence, each, is_taken);
        }
    }
    if (stopped_us == INT64_MIN) {
        return false;
    }

    for (const struct seen_proxy *each = presence->list; each < end; each++) {
        const bool is_forgotten = stopped_us - each->last_us >= PROXY_MISSED_US;
        if (each->has_stopped || is_forgotten || strcmp(each->actor_type, actor_type) != 0) {
            continue;
        }
        if (now_us - each->last_us < PROXY_SILENT_US || !reserve_successor(presence, each, is_taken)) {
            return false;
        }
    }
    return true;
}

void proxy_presence_clear(struct proxy_presence *presence)
{
    for (size_t i = 0; i < presence->count; i++) {
        free(presence->list[i].actor_type);
    }
    memset(presence, 0, sizeof *presence);
}
