/* One unary call over gRPC, over HTTP as JSON, or in a test. The same handler serves all of them. */
#ifndef QVT_RPC_UNARY_H
#define QVT_RPC_UNARY_H

#include <stdint.h>

#include "qvt/error.h"
#include "qvt/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_unary qvt_rpc_unary;

/* The functions of a carrier, which is the protocol below the call. */
typedef struct qvt_rpc_unary_carrier {
    void (*reply)(qvt_rpc_unary *unary, const qvt_slice *parts, size_t part_count);
    void (*fail)(qvt_rpc_unary *unary, const qvt_error *error);
    void *(*alloc)(qvt_rpc_unary *unary, size_t size);
    const char *name; /* the protocol's name, for logs: "grpc" */
} qvt_rpc_unary_carrier;

/* A unary call. The carrier's own struct begins with it.
 *
 * The handler must reply or fail exactly once, at once or later, on the thread of the loop. It must do so even if the
 * caller has gone away. The unary and the request message are valid until then. */
struct qvt_rpc_unary {
    const qvt_rpc_unary_carrier *carrier;
    uint64_t id;     /* the number of the call at its carrier, for logs; 0: none */
    uint64_t caller; /* a number for the caller, from the code that identified the caller; 0: nobody did */
};

/* Ends the call with OK. The response is an encoded message, which is made of the parts in their order. Copied. */
static inline void qvt_rpc_unary_reply(qvt_rpc_unary *unary, const qvt_slice *parts, size_t part_count)
{
    unary->carrier->reply(unary, parts, part_count);
}

/* Ends the call with an error, whose status is not OK. Copied. */
static inline void qvt_rpc_unary_fail(qvt_rpc_unary *unary, const qvt_error *error)
{
    unary->carrier->fail(unary, error);
}

/* Allocates memory that is valid as long as the call, aligned for any type, not zeroed. NULL if the call has used up
 * its memory. */
static inline void *qvt_rpc_unary_alloc(qvt_rpc_unary *unary, size_t size)
{
    return unary->carrier->alloc(unary, size);
}

#ifdef __cplusplus
}
#endif

#endif
