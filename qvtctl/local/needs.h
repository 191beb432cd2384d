/* The services that a program calls, and the client that finds their silos. Only the socket's thread uses them. */
#ifndef QVT_QVTCTL_LOCAL_NEEDS_H
#define QVT_QVTCTL_LOCAL_NEEDS_H

#include "qvt/find.h"
#include "base/table.h"
#include "qvtctl/local/line.h"

/* The limit has room for a program with one Service for each of its tenants. */
enum { NEEDS_MAX = 16384 };

/* One Service of the program. Equal ones of several workers share it. */
struct need {
    struct line_service service; /* points into `texts` */
    qvt_find_request request;    /* likewise */
    struct attempts_history history;
    char texts[];
};

/* Set the first two members, and leave the others zero. */
struct needs {
    const qvt_client_options *options;
    const char *caller; /* NULL: the wrapper's silo calls */
    qvt_client
        *client; /* NULL until the first need, so that a program that only serves requests has no second client */
    struct table table;
    int64_t inquiry_due_ms;
};

void needs_deinit(struct needs *needs);

/* Finds the need, or else checks and adds it. The tracker then counts the program as its caller. Returns NULL after an
 * error. */
struct need *needs_get(struct needs *needs, const struct line_service *service, qvt_error *error);

/* Call this while the routes of the need are missing or may be outdated. It asks the tracker now and then. So the client
 * leaves a hung tracker before a waiting call gives up, and qvt_client_last_error can tell why there are no routes. */
void needs_inquire(struct needs *needs, const struct need *need);

#endif
