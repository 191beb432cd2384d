#include "qvtctl/release/first_check.h"

#include <time.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/checks.h"

enum {
    PROXY_WAIT_MS = 500,   /* a new proxy starts HAProxy for its first silo, and only then reports to the tracker */
    RESULT_WAIT_MS = 3000, /* a check that gets an answer has its result by then */
    ASK_EVERY_NS = 50000000
};

static bool is_wait_over(const struct release *release, const struct check_faults *faults, int64_t began_ms)
{
    if (!checks_expect_proxy(release, faults)) {
        return true;
    }

    const bool has_result = faults->status != 0 || faults->has_passing_silo;
    const int64_t limit_ms = faults->has_proxy ? RESULT_WAIT_MS : PROXY_WAIT_MS;
    return has_result || session_now_ms() - began_ms >= limit_ms || rollout_waiter_is_time_over(&release->waiter);
}

static void warn_of_faults(const struct release *release, const struct check_faults *faults)
{
    static const char advice[] = "read the program's log, or correct the proxy's --check-path or --check-host";
    if (faults->status != 0) {
        report_notice("warning: build %s is current, but fails its health check: " CHECK_STATUS_FORMAT
                      "; if that lasts, %s",
                      release->build, faults->status, advice);
    } else if (faults->may_warm_up && !faults->has_passing_silo) {
        report_notice("warning: build %s is current, but no silo has passed the proxy's health check yet, so requests "
                      "may fail; if that lasts, %s",
                      release->build, advice);
    }
}

enum outcome first_check_report(struct release *release)
{
    if (release->observed.answer != NULL) {
        return OUTCOME_OK;
    }

    const int64_t began_ms = session_now_ms();
    struct check_faults faults = {.status = 0};
    while (checks_read_faults(release, &faults) == QVT_OK && !is_wait_over(release, &faults, began_ms)) {
        (void)nanosleep(&(struct timespec){.tv_nsec = ASK_EVERY_NS}, NULL);
    }

    warn_of_faults(release, &faults);
    return OUTCOME_OK;
}
