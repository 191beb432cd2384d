#include "server/app/certificate_watch.h"

#include "base/minmax.h"

enum { DAY_S = 24 * 60 * 60, NOTICE_S = 7 * DAY_S };

/* Tools renew a short-lived certificate when a half or a third of its time is left. So after a renewal, the warnings
 * wait for the last quarter. */
enum { RENEWED_NOTICE_DIVISOR = 4 };

void certificate_watch_load(struct certificate_watch *watch, int64_t expires_s, int64_t now_s)
{
    if (watch->expires_s == 0 || expires_s < watch->expires_s) {
        watch->notice_s = NOTICE_S;
    } else if (expires_s > watch->expires_s) {
        watch->notice_s = shorter_of(NOTICE_S, (expires_s - now_s) / RENEWED_NOTICE_DIVISOR);
    }

    watch->expires_s = expires_s;
    watch->next_warning_s = expires_s - watch->notice_s;
    certificate_watch_check(watch, now_s);
}

void certificate_watch_check(struct certificate_watch *watch, int64_t now_s)
{
    if (now_s < watch->next_warning_s) {
        return;
    }

    const int64_t left_s = watch->expires_s - now_s;
    if (left_s > 0) {
        log_write(watch->log, LOG_WARN, "tls certificate ends soon", log_int("seconds_left", left_s));
        watch->next_warning_s = earlier_of(now_s + DAY_S, watch->expires_s);
    } else {
        log_write(watch->log, LOG_WARN, "tls certificate has expired", log_int("seconds_ago", -left_s));
        watch->next_warning_s = now_s + DAY_S;
    }
}
