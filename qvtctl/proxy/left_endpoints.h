/* Remembers at which endpoints callers have left the target of the open rollout, so that messages can name them. No
 * verdict depends on this. Pure. Nothing here allocates memory. */
#ifndef QVT_QVTCTL_PROXY_LEFT_ENDPOINTS_H
#define QVT_QVTCTL_PROXY_LEFT_ENDPOINTS_H

#include "qvtctl/proxy/hangs.h"
#include "rules/guard/voter.h"

/* Private; start from all zero. */
struct left_endpoints {
    uint64_t rollout;
    struct endpoint_table table;
    struct left_counts {
        uint64_t hung, unjudged;
    } counts[ENDPOINT_PLACES];
};

/* Forgets all endpoints if the number of the open rollout has changed. */
void left_endpoints_set_rollout(struct left_endpoints *left, uint64_t rollout);

/* Records a request that the user with this slot has left on the target. */
void left_endpoints_add(struct left_endpoints *left, const struct endpoint_name *endpoint, uint16_t slot,
                        enum hang_verdict verdict);

/* The endpoint with the most hangs. ENDPOINT_OTHER_NAME: none is known, or the tracker must not learn its name. */
const char *left_endpoints_find_most_hung(const struct left_endpoints *left);

/* A path of few users may hold a secret. The proxy's own log may show it, but the tracker gets ENDPOINT_OTHER_NAME. */
enum left_reader { LEFT_FOR_LOG, LEFT_FOR_TRACKER };

/* Adds the endpoints that have unjudged requests, and that the target has never served. */
void left_endpoints_list_unanswered(const struct left_endpoints *left, const struct voter *voter,
                                    enum left_reader reader, struct endpoint_set *out);

#endif
