/* A sum of calls as trackers tell it to each other. */
#ifndef QVT_SERVER_UPGRADE_TOLD_CALLS_H
#define QVT_SERVER_UPGRADE_TOLD_CALLS_H

#include "base/check.h"
#include "base/wire.h"
#include "rules/comparison.h"

/* The fields of the buckets follow each other. */
enum { TOLD_CALLS_OK = 1, TOLD_CALLS_FAILED = 2, TOLD_CALLS_BUCKET = 3 };

QVT_MUST_CHECK static inline qvt_status told_calls_put(struct buf *out, uint32_t field,
                                                       const struct comparison_calls *calls)
{
    size_t mark = 0;
    QVT_TRY(wire_open(out, field, &mark));
    QVT_TRY(wire_put_uint(out, TOLD_CALLS_OK, calls->ok));
    QVT_TRY(wire_put_uint(out, TOLD_CALLS_FAILED, calls->failed));
    for (uint32_t i = 0; i < COMPARISON_BUCKETS; i++) {
        QVT_TRY(wire_put_uint(out, TOLD_CALLS_BUCKET + i, calls->buckets[i]));
    }
    return wire_close(out, mark);
}

static inline void told_calls_add(struct comparison_calls *sum, qvt_slice message)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        if (field.number == TOLD_CALLS_OK) {
            sum->ok += field.value;
        } else if (field.number == TOLD_CALLS_FAILED) {
            sum->failed += field.value;
        } else if (field.number - TOLD_CALLS_BUCKET < COMPARISON_BUCKETS) {
            sum->buckets[field.number - TOLD_CALLS_BUCKET] += field.value;
        }
    }
}

#endif
