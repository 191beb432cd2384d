/* Saves the callers in the store, and restores them when the tracker starts. SQLite gets all callers. Redis gets only
 * the remembered finds of builds, because the trackers publish their other callers there anyway. */
#ifndef QVT_SERVER_CONTROL_CALLERS_DEMAND_SAVER_H
#define QVT_SERVER_CONTROL_CALLERS_DEMAND_SAVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/log.h"
#include "server/control/exchange.h"

struct demand;
struct demand_caller;

/* Start from all zero. The times are those of store_monotonic_us. */
struct demand_saver {
    const struct log *log; /* may be NULL */
    const char *cluster;   /* for the log */
    bool is_failing;       /* the log says that the callers are not saved */
    bool has_news;         /* the store lacks something */
    bool has_read;         /* the last read of the saved parts has succeeded */
    bool has_written;      /* this process has tried to save */
    bool is_waiting;       /* the store has not answered yet */
    uint32_t next_part;    /* 0: the next part has all callers, and replaces the saved ones */
    size_t first_bytes;    /* the size of part 0 */
    size_t later_bytes;    /* the size of the parts after part 0 */
    uint64_t known_hash;   /* a hash of the parts that were last read or written */
    int64_t read_us;       /* when to read next */
    int64_t write_us;      /* nothing is written before this time */
    int64_t paced_us;      /* when the writes so far would have ended at the steady pace */
    int64_t renew_us;      /* when to save again without news, so that a shared store keeps the part */
};

/* Lets the saver log its failures. Both arguments are borrowed. */
void demand_saver_use_log(struct demand_saver *saver, const struct log *log, const char *cluster);

/* Call this when the caller has asked. It is saved soon, unless the store covers that find already. */
void demand_saver_notice(struct demand *demand, const struct demand_caller *caller);

/* Lets the next write replace all that is saved. */
void demand_saver_start_over(struct demand_saver *saver);

void demand_saver_turn(struct demand *demand, int64_t now_us);

/* Collects the callers that this tracker may not know yet. With SQLite, it waits until the saved callers are read. With
 * a shared store, it asks the other trackers. The callback runs exactly once, and may run before this returns. */
void demand_saver_gather(struct demand *demand, exchange_on_done on_done, void *data);

/* When demand_saver_turn has something to do; INT64_MAX: never. */
int64_t demand_saver_deadline_us(const struct demand *demand);

/* Saves the callers with their exact times. Call this just before replica_close, which waits for the write. */
void demand_saver_finish(struct demand *demand);

#endif
