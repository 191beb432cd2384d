/* What the tracker adds to base/table.h: the hash of its keys, and the growth of its largest tables. */
#ifndef QVT_SERVER_RECORD_TABLE_H
#define QVT_SERVER_RECORD_TABLE_H

#include "qvt/slice.h"
#include "base/table.h"

/* XXH3 of the bytes, mixed with `seed` (a kind, a flag). */
uint64_t table_hash(qvt_slice bytes, uint64_t seed);

/* The tables that have an item for each silo. */
enum table_of {
    TABLE_OF_RECORDS = 1,
    TABLE_OF_INCARNATIONS,
    TABLE_OF_ADDRESSES,
    TABLE_OF_LIVE_SILOS,
    TABLE_OF_LEASES,
    TABLE_OF_LEASES_BY_ID
};

/* Like table_reserve, but each of these tables grows at a different number of silos. If all grew for the same
 * registration, other requests would wait for all of them. */
QVT_MUST_CHECK static inline qvt_status table_reserve_apart(struct table *table, size_t extra, enum table_of kind)
{
    return table_reserve(table, extra + table->capacity / 128 * kind);
}

#endif
