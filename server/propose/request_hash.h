/* What a write asks for, as a number: a repeat has the same one, another write with the same request id has not. */
#ifndef QVT_SERVER_PROPOSE_REQUEST_HASH_H
#define QVT_SERVER_PROPOSE_REQUEST_HASH_H

#include <protobuf-c/protobuf-c.h>

#include "base/buf.h"

/* Hashes one of the contract's write requests, but not its cluster, if_match, request_id, who and why. The order of map
 * entries makes no difference. Never 0. The number is kept in changes, so it must stay the same in later versions. `scratch`
 * is overwritten. NO_MEMORY. */
QVT_MUST_CHECK qvt_status request_hash(const ProtobufCMessage *request, struct buf *scratch, uint64_t *out);

#endif
