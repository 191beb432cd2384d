/* The local tracker's answers, in the messages of the contract: what a tracker of the cluster says to the same
 * request. */
#ifndef QVT_CLIENT_LIB_LOCAL_CALL_H
#define QVT_CLIENT_LIB_LOCAL_CALL_H

#include "qvt/rpc/method.h"
#include "client/lib/local/cluster.h"

/* Answers one request of the library: writes the encoded answer to the buffer, which is empty. Not OK: the buffer stays
 * empty, and *error is what a tracker says. Takes the lock; any thread. */
QVT_MUST_CHECK qvt_status local_call(struct local_cluster *cluster, const qvt_rpc_method *method, qvt_slice request,
                                     struct buf *answer, qvt_error *error);

/* As decode_message, for a request: INVALID_ARGUMENT, NO_MEMORY. */
QVT_MUST_CHECK qvt_status local_decode(qvt_slice request, struct arena *arena, const pb_msgdesc_t *type, void *message,
                                       qvt_error *error);

/* ---- one method each, with the lock held ---- */

struct local_request {
    struct local_cluster *cluster;
    qvt_slice wire;
    struct arena arena; /* for what is decoded */
    struct buf *answer; /* without position and cache_ttl, which all answers have */
    qvt_error *error;
};

/* Decodes the request into the message. INVALID_ARGUMENT, NO_MEMORY. */
static inline qvt_status local_read(struct local_request *request, const pb_msgdesc_t *type, void *message)
{
    return local_decode(request->wire, &request->arena, type, message, request->error);
}

/* --- write.c --- */
QVT_MUST_CHECK qvt_status local_register(struct local_request *request);
QVT_MUST_CHECK qvt_status local_set_versions(struct local_request *request);
QVT_MUST_CHECK qvt_status local_update(struct local_request *request);
QVT_MUST_CHECK qvt_status local_unregister(struct local_request *request);
QVT_MUST_CHECK qvt_status local_heartbeat(struct local_request *request);

/* --- read.c --- */
QVT_MUST_CHECK qvt_status local_find(struct local_request *request);
QVT_MUST_CHECK qvt_status local_capabilities(struct local_request *request);
QVT_MUST_CHECK qvt_status local_list_capabilities(struct local_request *request);

#endif
