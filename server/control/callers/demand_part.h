/* Writes and reads one part of the saved callers: the message `SavedPart` of exchange.proto. Private to the files
 * demand*.c.
 *
 * A part says that each caller may go on asking for 5 more minutes. So a steady caller is saved only once in that time.
 * After a crash, a caller therefore counts up to 5 minutes longer, and never shorter. */
#ifndef QVT_SERVER_CONTROL_CALLERS_DEMAND_PART_H
#define QVT_SERVER_CONTROL_CALLERS_DEMAND_PART_H

#include "server/control/callers/demand.h"

enum demand_part_kind {
    DEMAND_PART_ALL,  /* all callers */
    DEMAND_PART_NEWS, /* the callers that the earlier parts do not cover, or soon will not */
    DEMAND_PART_FINAL /* all callers, without the 5 minutes, because the tracker counts no more finds */
};

/* Whether the caller has asked later than the saved parts allow for. */
bool demand_part_is_due(const struct demand *demand, const struct demand_caller *caller);

/* Writes a part into the empty buffer, and marks its callers as saved. Without callers, the buffer stays empty.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status demand_part_write(struct demand *demand, enum demand_part_kind kind, int64_t wall_us,
                                            struct buf *out);

/* Adds the callers of a part to the demand. Read the oldest part first. A damaged part is skipped. NO_MEMORY. */
QVT_MUST_CHECK qvt_status demand_part_read(struct demand *demand, const struct mirror *mirror, qvt_slice part);

#endif
