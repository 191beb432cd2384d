/* The headers of calls to the tracker: the token, and the caller's trace. Loop thread, or before it runs. */
#ifndef QVT_CLIENT_LIB_CORE_HEADERS_H
#define QVT_CLIENT_LIB_CORE_HEADERS_H

#include "base/environment.h"
#include "base/trace.h"
#include "qvt/rpc/metadata.h"

/* Starts from all zero. */
struct headers {
    char authorization[AUTHORIZATION_MAX]; /* "": no token */
    char *token_file;                      /* NULL: the token is not from a file */
    uint64_t stamp;                        /* the file_stamp of token_file when it was last read */
    qvt_rpc_metadata_entry entries[2];
};

/* Chooses the token as environment_authorize does. Returns the same errors, or NO_MEMORY. */
QVT_MUST_CHECK qvt_status headers_init(struct headers *headers, const struct environment *environment,
                                       const char *token, const char *file, qvt_error *error);

/* The headers of a call that begins now; borrowed until the next call. Reads the token again if its file has changed.
 * If the file holds no token, the previous token stays. trace may be NULL. */
qvt_rpc_metadata headers_for_call(struct headers *headers, const struct trace *trace);

/* Overwrites the token. */
void headers_deinit(struct headers *headers);

#endif
