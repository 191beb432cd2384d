/* Messages of protobuf-c: decodes them safely, even from a hostile peer, and packs replies. */
#ifndef QVT_RPC_MESSAGE_H
#define QVT_RPC_MESSAGE_H

#include <protobuf-c/protobuf-c.h>

#include "qvt/error.h"
#include "qvt/rpc/server.h"
#include "qvt/rpc/unary.h"
#include "qvt/slice.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Where a decoded message lives. */
typedef struct qvt_rpc_message_memory {
    /* Returns memory that is valid as long as the message, aligned for any type. Called once for each message. NULL:
     * refused. */
    void *(*alloc)(void *data, size_t size);
    void *data;
    size_t budget_bytes; /* how much memory the decoded message may take; 0: 16 MiB */
} qvt_rpc_message_memory;

/* Decodes and checks a message. It may be nested 64 deep, its strings must be UTF-8 without NUL, and it must fit the
 * budget. The message is one block of memory and needs no freeing: do not call protobuf_c_message_free_unpacked. error
 * may be NULL. It names the field by its path ("silo.address", "labels[2].key"), and the rule.
 *   INTERNAL            the bytes are no such message ("unparsable", grpc statuscodes)
 *   INVALID_ARGUMENT    a bad string, or nested too deep
 *   RESOURCE_EXHAUSTED  over the budget, or alloc refused
 *   NO_MEMORY
 * A map is a list of entries. If a key comes twice, the last one counts. A value may be NULL, which means the empty
 * message. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_message_decode(ProtobufCMessage **out, const ProtobufCMessageDescriptor *type,
                                                         qvt_slice wire, const qvt_rpc_message_memory *memory,
                                                         qvt_error *error);

/* The same, with the memory of the call and a budget of 16 MiB. The message is valid until the call is answered. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_unary_decode(qvt_rpc_unary *unary, const ProtobufCMessageDescriptor *type,
                                                       qvt_slice wire, ProtobufCMessage **out, qvt_error *error);

/* Ends the call with OK and the message, or with RESOURCE_EXHAUSTED if there is no memory for it. The strings in the
 * message must be valid UTF-8. */
QVT_API void qvt_rpc_unary_reply_message(qvt_rpc_unary *unary, const ProtobufCMessage *message);

/* As qvt_rpc_server_call_send, with this message. NO_MEMORY; CANCELLED if the call was cancelled. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_server_call_send_message(qvt_rpc_server_call *call,
                                                                   const ProtobufCMessage *message);

#ifdef __cplusplus
}
#endif

#endif
