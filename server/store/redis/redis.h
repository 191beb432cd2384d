/* The store in Redis, shared by any number of replicas (docs/reference/redis.md). */
#ifndef QVT_SERVER_STORE_REDIS_REDIS_H
#define QVT_SERVER_STORE_REDIS_REDIS_H

#include <uv.h>

#include "base/clock.h"
#include "base/entropy.h"
#include "base/log.h"
#include "server/store/redis/credentials.h"
#include "server/store/redis/url.h"
#include "server/store/store.h"

/* The newest format of a cluster's records that this program can read and write. */
#define REDIS_FORMAT ((unsigned)RECORD_FORMAT_NEWEST)

struct store_redis_options {
    uv_loop_t *loop;
    const struct clock *clock;     /* monotonic; wall until Redis has said what time it is */
    const struct entropy *entropy; /* for the replica's name; used at once */
    const struct log *log;         /* may be NULL */
    struct redis_url url;
    struct redis_tls *tls;  /* belongs to the store, also after an error; NULL: cleartext */
    uint32_t timeout_ms;    /* of connecting and of every answer; a write has twice as long */
    uint32_t format;        /* that a new cluster gets; 1 to REDIS_FORMAT; 0: as --redis-format says */
    uint32_t replicas;      /* of Redis that must have a write before it counts as safe; 0: do not ask */
    bool waits_for_replica; /* store_wait_for_replication waits for one Redis replica, if Redis has any */
    bool test_time;         /* the scripts take the clock's wall time instead of Redis's own */
};

/* Returns before anything is reached: until then load and list wait for the attempt that is under way and then answer
 * UNAVAILABLE, writes are refused. NO_MEMORY. */
QVT_MUST_CHECK qvt_status store_redis_new(struct store **out, const struct store_redis_options *options);

#endif
