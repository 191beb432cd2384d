/* Which saved states a silo can read for an actor type. */
#ifndef QVT_RULES_STATE_SCHEMA_H
#define QVT_RULES_STATE_SCHEMA_H

#include <stdbool.h>
#include <stdint.h>

#include "base/minmax.h"

/* The contract's StateSchema, from state_schema_make. */
struct state_schema {
    uint32_t reads_min;
    uint32_t reads_max;
    uint32_t writes;
};

/* Makes the schema from the numbers that a silo has sent. A silo can always read what it writes, even if its range says
 * otherwise. */
static inline struct state_schema state_schema_make(uint32_t reads_min, uint32_t reads_max, uint32_t writes)
{
    return (struct state_schema){
        .reads_min = writes > 0 ? min_u32(writes, reads_min) : reads_min,
        .reads_max = max_u32(writes, reads_max),
        .writes = writes,
    };
}

/* Whether the silo can read states of the schema `number`. */
static inline bool state_schema_reads(const struct state_schema *schema, uint32_t number)
{
    return schema->reads_min <= number && number <= schema->reads_max;
}

#endif
