#include "client/lib/core/fork_log.h"

#include <pthread.h>

#include "client/lib/core/error_log.h"

void fork_log_once(const qvt_client *client, const char *event, const char *message)
{
    /* The load keeps the threads of a worker from writing to one cache line with each report. */
    static _Atomic(uint32_t) logged_forks;
    if (atomic_load(&logged_forks) == fork_count() || atomic_exchange(&logged_forks, fork_count()) == fork_count()) {
        return;
    }

    qvt_error error;
    qvt_error_set(&error, QVT_FAILED_PRECONDITION, "FORKED", "%s", message);
    log_failure(&client->options, event, &error);
}

void fork_log_lost_report(const qvt_client *client)
{
    fork_log_once(client, "reports are lost",
                  "the client was made before this process was forked, so no tracker hears of its calls or health: "
                  "make the client or start the silo after fork");
}

/* ---- calls that an activity counts ---- */

static _Atomic(const qvt_client *) own_reporter;
static _Atomic(const struct call_counts *) own_counts; /* valid while there is an own_reporter */
static const qvt_client *inherited_reporter;           /* a child never frees an inherited client */
_Atomic(const struct call_counts *) fork_log_lost_counts;

void fork_log_set_activity(const qvt_client *client, const struct call_counts *counts)
{
    if (counts == NULL) {
        (void)atomic_compare_exchange_strong(&own_reporter, &client, NULL);
        return;
    }

    atomic_store(&own_counts, counts);
    atomic_store(&own_reporter, client);

    /* A child may give the inherited activity to a client of its own. */
    (void)atomic_compare_exchange_strong(&fork_log_lost_counts, &counts, NULL);
}

void fork_log_lost_call(void)
{
    fork_log_lost_report(inherited_reporter);
}

static void on_child(void)
{
    const qvt_client *reporter = atomic_exchange(&own_reporter, NULL);
    if (reporter != NULL) {
        inherited_reporter = reporter;
        atomic_store(&fork_log_lost_counts, atomic_load(&own_counts));
    }
}

__attribute__((constructor)) static void watch_forks(void)
{
    (void)pthread_atfork(NULL, NULL, on_child);
}
