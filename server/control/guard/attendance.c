#include "server/control/guard/attendance.h"

#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"

void attendance_record_report(struct attendance *attendance, uint64_t proxy_id, const char *actor_type,
                              enum proxy_course course, int64_t at_us)
{
    const bool leaves = course != PROXY_RUNS, stops = course == PROXY_STOPS;
    struct attendee *oldest = attendance->list;
    for (struct attendee *each = attendance->list; each < attendance->list + attendance->count; each++) {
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

    struct attendee *place = oldest;
    if (attendance->count < PROXIES_MAX) {
        place = &attendance->list[attendance->count++];
    }
    free(place->actor_type);
    *place = (struct attendee){proxy_id, copy, at_us, at_us, leaves, stops};
}

void attendance_record_gap(struct attendance *attendance, int64_t since_us)
{
    for (size_t i = 0; i < attendance->count; i++) {
        attendance->list[i].may_have_left |= since_us - attendance->list[i].last_us < PROXY_SILENT_US;
    }
}

/* Reserves the first successor that is free, so that later ones remain for proxies that fell silent later. */
static bool reserve_successor(const struct attendance *attendance, const struct attendee *silent, bool *is_taken)
{
    const struct attendee *first = NULL;
    for (size_t i = 0; i < attendance->count; i++) {
        const struct attendee *each = &attendance->list[i];
        if (!is_taken[i] && each->first_us > silent->last_us && strcmp(each->actor_type, silent->actor_type) == 0 &&
            (first == NULL || each->first_us < first->first_us)) {
            first = each;
        }
    }

    if (first != NULL) {
        is_taken[first - attendance->list] = true;
    }
    return first != NULL;
}

size_t attendance_missing(const struct attendance *attendance, int64_t now_us, const struct attendee *out[PROXIES_MAX])
{
    bool is_taken[PROXIES_MAX] = {false};
    size_t count = 0;
    for (const struct attendee *each = attendance->list; each < attendance->list + attendance->count; each++) {
        const int64_t silent_us = now_us - each->last_us;
        if (each->may_have_left || silent_us < PROXY_SILENT_US || silent_us >= PROXY_MISSED_US) {
            continue;
        }
        if (!reserve_successor(attendance, each, is_taken)) {
            out[count++] = each;
        }
    }
    return count;
}

/* The stopped proxies get their successors first. Otherwise the restart of one proxy would hide the crash of
 * another. */
bool attendance_have_all_stopped(const struct attendance *attendance, const char *actor_type, int64_t now_us)
{
    const struct attendee *end = attendance->list + attendance->count;
    bool is_taken[PROXIES_MAX] = {false};
    int64_t stopped_us = INT64_MIN;
    for (const struct attendee *each = attendance->list; each < end; each++) {
        if (each->has_stopped && strcmp(each->actor_type, actor_type) == 0) {
            stopped_us = later_of(stopped_us, each->last_us);
            (void)reserve_successor(attendance, each, is_taken);
        }
    }
    if (stopped_us == INT64_MIN) {
        return false;
    }

    for (const struct attendee *each = attendance->list; each < end; each++) {
        const bool is_forgotten = stopped_us - each->last_us >= PROXY_MISSED_US;
        if (each->has_stopped || is_forgotten || strcmp(each->actor_type, actor_type) != 0) {
            continue;
        }
        if (now_us - each->last_us < PROXY_SILENT_US || !reserve_successor(attendance, each, is_taken)) {
            return false;
        }
    }
    return true;
}

void attendance_clear(struct attendance *attendance)
{
    for (size_t i = 0; i < attendance->count; i++) {
        free(attendance->list[i].actor_type);
    }
    memset(attendance, 0, sizeof *attendance);
}
