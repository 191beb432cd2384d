/* Completes the policies that were stored by 0.9.0 or earlier. Their records leave `inherits` out if it is false, but a
 * missing field in a write means true. Answers must show the false, or a client that writes the policy back would
 * change it. */
#ifndef QVT_SERVER_RECORD_STORED_POLICY_H
#define QVT_SERVER_RECORD_STORED_POLICY_H

#include "base/buf.h"

/* If the value is such a policy, or an audit entry about one, appends the value with `inherits: false` to `out`.
 * Otherwise appends nothing. NO_MEMORY. */
QVT_MUST_CHECK qvt_status stored_policy_complete(struct buf *out, uint32_t kind, qvt_slice value);

#endif
