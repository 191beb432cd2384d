/* google.rpc.Status with ErrorInfo, BadRequest and RetryInfo: how an error travels in `grpc-status-details-bin`. */
#ifndef QVT_RPC_WIRE_DETAILS_H
#define QVT_RPC_WIRE_DETAILS_H

#include <stdbool.h>

#include "base/buf.h"
#include "qvt/error.h"

/* Whether the error says more than a code and a message, so that details are worth sending. */
bool details_are_needed(const qvt_error *error);

/* Appends the error as an encoded google.rpc.Status. NO_MEMORY leaves out as it was. */
QVT_MUST_CHECK qvt_status details_write(struct buf *out, const qvt_error *error);

/* Write a Status with details that the caller has encoded: first the code and the message, then each detail. After
 * NO_MEMORY, the end of out is undefined. */
QVT_MUST_CHECK qvt_status details_write_status(struct buf *out, const qvt_error *error);
QVT_MUST_CHECK qvt_status details_write_any(struct buf *out, const char *type_url, qvt_slice value);

/* An error that was read: error.reason and the fact names point into the struct, which must not be moved. */
struct details {
    qvt_error error;
    char reason[64];
    char fact_names[QVT_ERROR_FACT_MAX][64];
};

/* Reads an encoded google.rpc.Status: its code, its message, and as much of its details as `out` has room for. Only
 * the first ErrorInfo, field violation and RetryInfo count. Unknown details are skipped. Texts pass through
 * utf8_show, and only the message may have several lines. INTERNAL for bytes that are not a Status; `out` is then an
 * empty error with that status. */
QVT_MUST_CHECK qvt_status details_read(struct details *out, qvt_slice bytes);

#endif
