/* Base64 (RFC 4648). */
#ifndef QVT_BASE_BASE64_H
#define QVT_BASE_BASE64_H

#include <stdbool.h>

#include "base/buf.h"

/* Each appends the encoding in the standard alphabet, without or with padding. NO_MEMORY leaves out as it was. */
QVT_MUST_CHECK qvt_status base64_encode(struct buf *out, qvt_slice bytes);
QVT_MUST_CHECK qvt_status base64_encode_padded(struct buf *out, qvt_slice bytes);

/* Appends the bytes that the text stands for: the standard alphabet, padded or not. INVALID_ARGUMENT for anything else,
 * NO_MEMORY; both leave out as it was. */
QVT_MUST_CHECK qvt_status base64_decode(struct buf *out, qvt_slice text);

/* How many bytes base64_read may write for a text of len characters. */
static inline size_t base64_bytes_max(size_t len)
{
    return len / 4 * 3 + 2;
}

/* Decodes like base64_decode, but into the caller's memory, and takes the URL-safe alphabet too if it is allowed. false
 * for anything that is not base64; then what out holds is undefined. */
bool base64_read(uint8_t *out, size_t *out_len, qvt_slice text, bool allow_url_safe);

#endif
