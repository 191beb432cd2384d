/* What the proxies in front of silos report: which silos they still use, and how the calls ended. The store does not keep
 * it. On a store that trackers share, each of them also knows what the others were told. */
#ifndef QVT_SERVER_CONTROL_PROXIES_H
#define QVT_SERVER_CONTROL_PROXIES_H

#include "base/arena.h"
#include "server/mirror/registry.h"
#include "server/record/table.h"
#include "server/control/attendance.h"
#include "server/control/exchange.h"

enum { PROXY_SILOS_MAX = 4096 };

typedef Quark__Version__V1__ReportProxyRequest proxy_report;

/* Times: store_monotonic_us. */
struct proxies {
    struct proxy {
        proxy_report *report; /* the last one; one block of memory */
        size_t size_bytes;    /* of that block */
        int64_t heard_us;
        bool is_own; /* the report came to this tracker */
    } list[PROXIES_MAX];
    size_t count;
    struct table ledgers; /* struct ledger */
    struct arena scratch; /* for the result of proxies_join_calls */
    struct exchange exchange;
    struct attendance attendance;
    int64_t began_us;   /* when the tracker started, or went on after a pause */
    int64_t checked_us; /* when it last looked for silent proxies */
    int64_t others_heard_us;
    int64_t swept_us;
};

/* Everything is borrowed. The proxies must stay until the replica is closed. */
void proxies_init(struct proxies *proxies, struct replica *replica, struct store *store, const char *tracker);
void proxies_deinit(struct proxies *proxies);

/* Keeps a copy of the report, which is valid. RESOURCE_EXHAUSTED, NO_MEMORY. */
QVT_MUST_CHECK qvt_status proxies_note(struct proxies *proxies, const proxy_report *report, qvt_error *error);

/* Forgets silent proxies, and asks the other trackers for theirs. False: there may be proxies that the list lacks. */
bool proxies_refresh(struct proxies *proxies);

/* The same, at a slower pace. The tracker takes a turn that is seconds late for a pause of its own process. */
void proxies_turn(struct proxies *proxies);
int64_t proxies_deadline_us(const struct proxies *proxies);

/* The report of the next proxy of the type, or NULL. Start with *cursor 0. */
const proxy_report *proxies_next(const struct proxies *proxies, const char *actor_type, size_t *cursor);

/* What the report says of the silo, or NULL. */
const Quark__Version__V1__ProxiedCalls *proxy_report_find(const proxy_report *report, uint64_t incarnation);

/* The heartbeat of the silo was answered. Returns it with the calls that proxies have reported since the last one. A call that
 * the silo has counted too is in the result once. The result is valid until the next call. */
const Quark__Version__V1__HeartbeatRequest *proxies_join_calls(struct proxies *proxies,
                                                               const struct registry_silo *silo,
                                                               const Quark__Version__V1__HeartbeatRequest *heartbeat);

#endif
