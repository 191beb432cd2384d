/* Asks Redis whether its settings let it lose acknowledged writes (store_volatility).
 *
 * Trackers put lost writes back, but only while one of them runs. So a tracker begins no new store in such a Redis. If
 * Redis has clusters already, a refusal would be an outage, so the status only shows a problem.
 *
 * Only what INFO says counts. A Redis that refuses INFO, or that leaves a field out, passes. */
#include <string.h>

#include "server/store/redis/base.h"

/* A replica that starts with its master connects within this time, and running trackers refill an emptied Redis. */
enum { PATIENCE_MS = 5000 };

#define OR_ACCEPT_IT ", or give qvtd --redis-volatile if the data may be lost"
#define ABOUT_REPLICAS                                                                                                 \
    ". A replica counts only with Sentinel or Redis Cluster. A managed service with its own fail-over, such as "       \
    "ElastiCache, takes --redis-volatile"

static const char FORGETS[] =
    "Redis has no append-only file, so its restart can undo rollbacks and policies" ABOUT_REPLICAS
    ". Otherwise set `appendonly yes` in Redis" OR_ACCEPT_IT;
static const char EVICTS[] = "Redis has a maxmemory and an allkeys-* eviction policy, so it can drop rollbacks and "
                             "policies. Set `maxmemory-policy noeviction` in Redis" OR_ACCEPT_IT;
static const char FORGETS_AND_EVICTS[] =
    "Redis has no append-only file, and evicts keys, so it can lose rollbacks and policies" ABOUT_REPLICAS
    ". Set `maxmemory-policy noeviction` in any case. Otherwise also set `appendonly yes`" OR_ACCEPT_IT;

/* INFO has lines of the form `name:value`. */
static bool says(const char *info, const char *text)
{
    return strstr(info, text) != NULL;
}

/* Redis counts its good replicas only with min-replicas-to-write. It then acknowledges no write without a replica. But
 * Redis 6.2, the oldest that qvt supports, does not apply that setting to scripts. */
static bool has_or_awaits_replica(const char *info)
{
    return !says(info, "\nconnected_slaves:0\r") ||
           (says(info, "\nmin_slaves_good_slaves:") && !says(info, "\nredis_version:6."));
}

/* Unless a replica takes its place, a master restarts empty and then empties its replicas too. */
static bool forgets(const struct redis_store *store, const char *info)
{
    const bool fails_over = store->options.url.kind == REDIS_SENTINEL || says(info, "\ncluster_enabled:1\r") ||
                            (store->options.url.kind == REDIS_CLUSTER && !says(info, "\ncluster_enabled:0\r"));
    return says(info, "\naof_enabled:0\r") && says(info, "\nrole:master\r") &&
           !(fails_over && has_or_awaits_replica(info));
}

static bool evicts(const char *info)
{
    return says(info, "\nmaxmemory_policy:allkeys-") && says(info, "\nmaxmemory:") && !says(info, "\nmaxmemory:0\r");
}

static const char *find_volatility(const struct redis_store *store, const char *info)
{
    if (forgets(store, info)) {
        return evicts(info) ? FORGETS_AND_EVICTS : FORGETS;
    }
    return evicts(info) ? EVICTS : NULL;
}

bool redis_checks_durability(const struct redis_store *store)
{
    return !store->options.accepts_volatility && !store->refuses_info;
}

void redis_update_volatility(void *data, const redisReply *reply)
{
    struct redis_store *store = data;
    if (reply == NULL) {
        return;
    }

    store->refuses_info = redis_is_forbidden(reply);
    const char *found = reply->type == REDIS_REPLY_STRING ? find_volatility(store, reply->str) : NULL;
    if (found != NULL && found != store->base.volatility && store->has_listed) {
        log_write(store->options.log, LOG_WARN, "redis can lose writes", log_text("why", found));
    }
    store->base.volatility = found;
}

qvt_status redis_check_new_store(struct redis_store *store, qvt_error *error)
{
    const uint64_t now_ms = uv_now(store->options.loop);
    if (store->base.volatility == NULL) {
        return QVT_OK;
    }

    if (store->patient_until_ms == 0) {
        store->patient_until_ms = now_ms + PATIENCE_MS;
    }
    return qvt_error_set(error, now_ms < store->patient_until_ms ? QVT_UNAVAILABLE : QVT_INVALID_ARGUMENT, NULL, "%s",
                         store->base.volatility);
}
