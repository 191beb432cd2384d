/* Answers the lines `need` and `next`. libqvt picks the silo, and rules/attempts.h decides what the caller does. */
#ifndef QVT_QVTCTL_LOCAL_NEXT_ATTEMPT_H
#define QVT_QVTCTL_LOCAL_NEXT_ATTEMPT_H

#include "qvtctl/local/needs.h"

/* Both append one line to `out`, and never wait. NO_MEMORY. */
QVT_MUST_CHECK qvt_status next_attempt_prepare(struct buf *out, struct needs *needs,
                                               const struct line_service *service);
QVT_MUST_CHECK qvt_status next_attempt_answer(struct buf *out, struct needs *needs, struct line_next *line);

#endif
