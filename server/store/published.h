/* The values that the replicas of one cluster have published, kept in memory until they expire. */
#ifndef QVT_SERVER_STORE_PUBLISHED_H
#define QVT_SERVER_STORE_PUBLISHED_H

#include "base/list.h"
#include "server/store/store.h"

struct published_values {
    struct list entries;
};

void published_init(struct published_values *published_values);
void published_deinit(struct published_values *published_values);

/* As store_publish and store_collect, at the monotonic time now_us. */
QVT_MUST_CHECK qvt_status published_publish(struct published_values *published_values, const char *replica,
                                            const char *key, qvt_slice value, uint32_t ttl_ms, int64_t now_us);
void published_collect(struct published_values *published_values, const char *key, int64_t now_us,
                       store_on_collect on_collect, void *data);

#endif
