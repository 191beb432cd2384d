/* Which proxies have stopped reporting. A proxy chooses a new id at each start. So a proxy counts as replaced if
 * another one of its type has begun after its last report. Pure. */
#ifndef QVT_SERVER_CONTROL_GUARD_ATTENDANCE_H
#define QVT_SERVER_CONTROL_GUARD_ATTENDANCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* After this long without a report, nobody waits for a proxy. So a dead proxy holds nothing up. */
#define PROXY_SILENT_US INT64_C(10000000)

/* After this long, a silent proxy is no longer listed as missing.
 * Test: a_silent_proxy_is_missing_for_an_hour_or_until_it_reports. */
#define PROXY_MISSED_US INT64_C(3600000000)

enum { PROXIES_MAX = 256 };

/* Start from all zero. Times are monotonic. */
struct attendance {
    struct attendee {
        uint64_t proxy_id;
        char *actor_type;
        int64_t first_us, last_us; /* the times of the proxy's first and last report */
        bool may_have_left;
    } list[PROXIES_MAX];
    size_t count;
};

/* Records a report. In a full list, a new proxy replaces the one that has been silent longest. If memory is out, a new
 * proxy is not recorded. */
void attendance_record_report(struct attendance *attendance, uint64_t proxy_id, const char *actor_type, bool leaves,
                              int64_t at_us);

/* The tracker could not receive reports after this time. So the proxies that still reported then may have left. */
void attendance_record_gap(struct attendance *attendance, int64_t since_us);

/* Lists the proxies that are silent, have not left and are not replaced. Returns their number. */
size_t attendance_missing(const struct attendance *attendance, int64_t now_us, const struct attendee *out[PROXIES_MAX]);

void attendance_clear(struct attendance *attendance);

#endif
