/* Counts the requests that the program's workers serve, for the guard. Only the socket's thread calls these functions,
 * except served_count_with and served_tolerate. */
#ifndef QVT_QVTCTL_LOCAL_SERVED_H
#define QVT_QVTCTL_LOCAL_SERVED_H

#include <pthread.h>

#include "qvt/silo.h"
#include "base/list.h"
#include "base/table.h"
#include "qvtctl/local/line.h"
#include "rules/guard/endpoint.h"

enum {
    SERVED_OPEN_MAX = 65536, /* of all workers together; further requests are not counted */
    SERVED_HANG_S = 30       /* a request fails if its answer has not begun after this time */
};

/* Set the first two members, leave the others zero, and call served_init. */
struct served {
    const qvt_silo_options *silo;     /* NULL: nothing is counted */
    const char *why_not;              /* if `silo` is NULL: a notice for the first request, or NULL */
    struct endpoint_table *endpoints; /* NULL until a request names its actor */
    struct list unanswered;           /* the requests whose answer has not begun, the oldest one first */
    size_t open_count;
    uint32_t seconds;     /* how often served_pass_second was called */
    pthread_mutex_t lock; /* guards the members below */
    qvt_client *client;
    struct endpoint_list tolerated;
    struct endpoint_list_room tolerated_room;
};

/* The open requests of one connection, by their ids. Start from all zero. */
struct served_requests {
    struct table table;
};

void served_init(struct served *served);

/* All connections must have ended. */
void served_deinit(struct served *served);

/* Names the client whose heartbeats report the calls, or NULL for none. When this returns, the earlier client is no
 * longer used. Any thread. */
void served_count_with(struct served *served, qvt_client *client);

/* Names the endpoints that the guard shall not judge. Their requests are not counted. Copies the list. Any thread. */
void served_tolerate(struct served *served, struct endpoint_list endpoints);

/* False: the id is in use. */
bool served_begin(struct served *served, struct served_requests *requests, const struct line_begin *line);

void served_end(struct served *served, struct served_requests *requests, const struct line_end *line);

/* The connection has ended, so its worker has died. Its open requests fail. */
void served_end_all(struct served *served, struct served_requests *requests);

/* Call this each second while a request is unanswered. It counts the requests that hang as failed. */
void served_pass_second(struct served *served);

static inline bool served_has_unanswered(const struct served *served)
{
    return !list_is_empty(&served->unanswered);
}

#endif
