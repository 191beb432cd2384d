/* Immutable bytes with a reference count. One encoding can serve a record, the history and every watcher. */
#ifndef QVT_BLOB_H
#define QVT_BLOB_H

#include "qvt/slice.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Use a blob on one thread at a time, because the count is not atomic. */
typedef struct qvt_blob qvt_blob;

/* Makes a blob of len bytes with one reference. Write the bytes to *bytes before you share the blob. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_blob_new(qvt_blob **out, size_t len, uint8_t **bytes);

/* Makes a blob with a copy of the slice, and with one reference. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_blob_copy(qvt_blob **out, qvt_slice slice);

QVT_API qvt_blob *qvt_blob_ref(qvt_blob *blob);

/* Drops one reference. The last one frees the blob. NULL is fine. */
QVT_API void qvt_blob_unref(qvt_blob *blob);

/* The bytes. Borrowed, valid while you hold a reference. */
QVT_API qvt_slice qvt_blob_slice(const qvt_blob *blob);

/* A part of a message. If blob is NULL, the bytes are copied. If not, they must be part of the blob, which is
 * shared. */
typedef struct qvt_blob_part {
    qvt_slice bytes;
    qvt_blob *blob;
} qvt_blob_part;

#ifdef __cplusplus
}
#endif

#endif
