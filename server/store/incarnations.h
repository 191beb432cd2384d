/* Tables of things that each belong to one incarnation of a silo. Their first member is its number, a uint64_t. */
#ifndef QVT_SERVER_STORE_INCARNATIONS_H
#define QVT_SERVER_STORE_INCARNATIONS_H

#include "server/record/table.h"

static inline bool incarnation_matches(const void *item, const void *incarnation)
{
    return *(const uint64_t *)item == *(const uint64_t *)incarnation;
}

/* The item, or NULL. */
static inline void *incarnation_find(const struct table *table, uint64_t incarnation)
{
    return table_find(table, table_hash_number(incarnation), incarnation_matches, &incarnation);
}

#endif
