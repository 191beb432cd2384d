/* The warning about an endpoint that callers leave, and that the target of a rollout has never answered. The proxy,
 * `release` and `rollout status` use the same words. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_UNANSWERED_H
#define QVT_QVTCTL_CLI_OUTPUT_UNANSWERED_H

#include "rules/guard/endpoint.h"

enum { UNANSWERED_TEXT_MAX = ENDPOINT_NAME_MAX + 200 };

void unanswered_describe(char out[UNANSWERED_TEXT_MAX], const char *endpoint);

/* Private; start from all zero. */
struct unanswered_warnings {
    uint64_t rollout;
    struct endpoint_set printed;
};

/* Prints the warning once for each endpoint, and at most ENDPOINT_SET_MAX warnings for one rollout. */
void unanswered_warn_once(struct unanswered_warnings *warnings, uint64_t rollout, const char *endpoint);

#endif
