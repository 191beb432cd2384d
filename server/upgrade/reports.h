/* When each process of a silo has sent heartbeats to this tracker, and which of its reports of calls were counted. */
#ifndef QVT_SERVER_UPGRADE_REPORTS_H
#define QVT_SERVER_UPGRADE_REPORTS_H

#include "server/mirror/registry.h"
#include "server/record/table.h"
#include "server/store/store.h"

/* Start from {.store = …}. Times: store_monotonic_us. */
struct reports {
    struct store *store;
    struct table reporters; /* struct reporter */
    int64_t swept_us;
};

/* What one heartbeat means for its calls. */
struct report_facts {
    bool is_repeated; /* they were counted already */
    int64_t began_us; /* they lie between these times */
    int64_t ended_us;
    int64_t interval_us; /* between the silo's heartbeats; 0: not known */
};

void reports_deinit(struct reports *reports);

/* A heartbeat of the silo was answered. number: of its report; 0: it has none. */
struct report_facts reports_note(struct reports *reports, const struct registry *registry,
                                 const struct registry_silo *silo, uint64_t number);

/* Whether the silo has sent two heartbeats since then, or had the time for them. */
bool reports_are_in(const struct reports *reports, const struct registry_silo *silo, int64_t since_us);

/* Appends a field for each process whose numbered report this tracker has just counted. A silo that gets no answer repeats its
 * report at another tracker, which must not count it again. NO_MEMORY. */
QVT_MUST_CHECK qvt_status reports_tell(const struct reports *reports, uint32_t field, struct buf *out);

/* Takes the content of such a field from another tracker. */
void reports_hear(struct reports *reports, const struct registry *registry, qvt_slice told);

#endif
