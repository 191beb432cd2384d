/* The conversation with one connection of the program. It takes the bytes that arrive, and makes the answers. It does
 * no I/O of its own. */
#ifndef QVT_QVTCTL_LOCAL_WORKER_H
#define QVT_QVTCTL_LOCAL_WORKER_H

#include "qvtctl/local/needs.h"
#include "qvtctl/local/served.h"

enum { WORKER_SECRET_LEN = 32 };

/* What all connections share. */
struct worker_context {
    char secret[WORKER_SECRET_LEN + 1];
    char proof[WORKER_SECRET_LEN + 1];
    struct needs needs;
    struct served served;
};

/* Start from all zero. */
struct worker {
    bool has_secret;
    bool has_asked;    /* it has sent `need` or `next` */
    bool has_counted;  /* it has sent `begin` */
    struct buf unread; /* the beginning of a line */
    struct served_requests requests;
};

/* Reads the bytes, and appends the answers to `out`. False: send these answers, and then close the connection. */
bool worker_receive(struct worker *worker, struct worker_context *context, qvt_slice bytes, struct buf *out);

/* Whether the worker has so far only counted requests, and so waits for no answer. */
static inline bool worker_only_counts(const struct worker *worker)
{
    return worker->has_counted && !worker->has_asked;
}

/* The connection has ended. */
void worker_deinit(struct worker *worker, struct worker_context *context);

#endif
