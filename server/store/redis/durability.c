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

static const char FORGETS[] = "Redis has neither an append-only file nor a replica, so its restart can undo rollbacks "
                              "and policies. Set `appendonly yes` in Redis";
static const char EVICTS[] = "Redis has a maxmemory and an allkeys-* eviction policy, so it can drop rollbacks and "
                             "policies. Set `maxmemory-policy noeviction` in Redis";
static const char FORGETS_AND_EVICTS[] =
    "Redis has neither an append-only file nor a replica, and evicts keys, so it can lose rollbacks and policies. Set "
    "`appendonly yes` and `maxmemory-policy noeviction` in Redis";

/* INFO has lines of the form `name:value`. */
static bool says(const char *info, const char *text)
{
    return strstr(info, text) != NULL;
}

/* Redis counts its good replicas only with min-replicas-to-write. It then acknowledges no write without a replica. */
static bool forgets(const char *info)
{
    return says(info, "\naof_enabled:0\r") && says(info, "\nrole:master\r") && says(info, "\nconnected_slaves:0\r") &&
           !says(info, "\nmin_slaves_good_slaves:");
}

static bool evicts(const char *info)
{
    return says(info, "\nmaxmemory_policy:allkeys-") && says(info, "\nmaxmemory:") && !says(info, "\nmaxmemory:0\r");
}

static const char *find_volatility(const char *info)
{
    if (forgets(info)) {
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
    const char *found = reply->type == REDIS_REPLY_STRING ? find_volatility(reply->str) : NULL;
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
    return qvt_error_set(error, now_ms < store->patient_until_ms ? QVT_UNAVAILABLE : QVT_INVALID_ARGUMENT, NULL,
                         "%s, or give qvtd --redis-volatile if the data may be lost", store->base.volatility);
}
