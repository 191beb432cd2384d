/* Tells a forked process that it uses its parent's client or silo, where a function cannot return an error. Each process
 * gets at most one such line. Nothing here takes a lock of the client. Any thread. */
#ifndef QVT_CLIENT_LIB_CORE_FORK_LOG_H
#define QVT_CLIENT_LIB_CORE_FORK_LOG_H

#include "client/lib/core/client.h"

/* Logs the event with the reason FORKED, unless this process has got its line. */
__attribute__((cold)) void fork_log_once(const qvt_client *client, const char *event, const char *message);

/* The same, for a report that no tracker will get. */
__attribute__((cold)) void fork_log_lost_report(const qvt_client *client);

/* False in a process that was forked after the client was made. The log then says so. */
static inline bool client_takes_reports(const qvt_client *client)
{
    if (client_is_foreign(client)) {
        fork_log_lost_report(client);
        return false;
    }
    return true;
}

/* ---- calls that an activity counts ---- */

/* An activity does not know its client, because either may be freed first. So this records that a client of this process
 * now reports these counts of an activity. NULL: it reports none any more. Only the last such client is remembered. */
void fork_log_set_activity(const qvt_client *client, const struct call_counts *counts);

/* The counts that only a client of the parent reports; NULL: none. Only fork_log.c writes it. */
extern _Atomic(const struct call_counts *) fork_log_lost_counts;

__attribute__((cold)) void fork_log_lost_call(void);

/* Call this for each call that an activity counts. */
static inline void fork_log_check_activity(const struct call_counts *counts)
{
    if (counts == atomic_load_explicit(&fork_log_lost_counts, memory_order_relaxed)) {
        fork_log_lost_call();
    }
}

#endif
