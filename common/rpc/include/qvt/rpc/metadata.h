/* The metadata of a call: pairs of a name and a value, in their order. A name may come several times. */
#ifndef QVT_RPC_METADATA_H
#define QVT_RPC_METADATA_H

#include "qvt/slice.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* One entry. Borrowed. Names have the characters `[0-9a-z_.-]` and never begin with `grpc-`. If a name ends in `-bin`,
 * the value is any bytes, and the library does the base64 (grpc PROTOCOL-HTTP2). Other values are printable ASCII. The
 * library removes blanks at their ends, because HTTP/2 does not allow them. */
typedef struct qvt_rpc_metadata_entry {
    qvt_slice name;
    qvt_slice value;
} qvt_rpc_metadata_entry;

typedef struct qvt_rpc_metadata {
    const qvt_rpc_metadata_entry *entries;
    size_t count;
} qvt_rpc_metadata;

/* The first value with this name. If there is none, an empty slice whose data is NULL. */
QVT_API qvt_slice qvt_rpc_metadata_find(const qvt_rpc_metadata *metadata, const char *name);

/* Checks whether the name and the value may be sent. INVALID_ARGUMENT if not. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_metadata_check(const qvt_rpc_metadata_entry *entry);

#ifdef __cplusplus
}
#endif

#endif
