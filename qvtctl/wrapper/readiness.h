/* Offers a silo while its program passes its checks. The caller runs the checks.
 *
 * The silo is JOINING until a check passes. A status only moves forward. So if checks fail later, the silo leaves, and
 * the caller lets it join again. */
#ifndef QVT_QVTCTL_WRAPPER_READINESS_H
#define QVT_QVTCTL_WRAPPER_READINESS_H

#include "qvtctl/wrapper/membership.h"
#include "qvtctl/wrapper/tracker_poller.h"

enum check_result {
    CHECK_CLOSED, /* the port refuses connections, so the program serves nobody */
    CHECK_FAILED, /* the program may still serve most requests, so its silo stays if no other silo is healthy */
    CHECK_UNFIT,  /* as CHECK_FAILED, but no further check needs to confirm the failure */
    CHECK_PASSED
};

/* Set the first four members, which are borrowed, and leave the others zero. */
struct readiness {
    struct membership *membership;
    struct tracker_poller *poller;
    const char *log_prefix;
    const char *condition; /* what ends CHECK_FAILED, for the log, such as "--check passes" */
    enum check_result last;
    unsigned failures; /* how many checks in a row have failed */
    bool was_ready;
    bool has_logged_others;
};

void readiness_record(struct readiness *readiness, enum check_result result);

/* Offers or withdraws the silo, if that is due. */
void readiness_advance(struct readiness *readiness, int64_t now_ms);

/* Whether the program fails its check but may serve, and the tracker knows no other healthy silo. Asks the tracker once
 * after each check. */
bool readiness_is_last_resort(struct readiness *readiness, int64_t now_ms);

/* Whether the port has refused several connections in a row. */
bool readiness_is_port_closed(const struct readiness *readiness);

#endif
