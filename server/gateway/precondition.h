/* The headers If-Match and If-None-Match (RFC 9110 §13.1). A write hands them to its method as `if_match`. A read
 * compares them with the record that it shows. */
#ifndef QVT_SERVER_GATEWAY_PRECONDITION_H
#define QVT_SERVER_GATEWAY_PRECONDITION_H

#include <protobuf-c/protobuf-c.h>

#include "server/gateway/request.h"

/* Keeps the conditions of a read in the request, and sets if_match in the message of a write. Call it after the body
 * was read.
 *   INVALID_ARGUMENT  the condition cannot be read, so the method must not be called
 *   ABORTED           it cannot be met, reason ETAG_MISMATCH
 *   NO_MEMORY */
QVT_MUST_CHECK qvt_status precondition_read(struct request *request, ProtobufCMessage *message, bool is_write,
                                            qvt_error *error);

/* Compares a read's conditions with its encoded answer, and copies the etag of the answer's record to the request.
 *   ABORTED  If-Match is not met
 * Sets *is_known if the client has this record already, as If-None-Match says. */
QVT_MUST_CHECK qvt_status precondition_check(struct request *request, qvt_slice answer, bool *is_known,
                                             qvt_error *error);

/* Whether the error means that the record does not meet the condition of such a header. */
bool precondition_failed(const struct request *request, const qvt_error *error);

#endif
