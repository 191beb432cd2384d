/* Which saved states a silo can read for an actor type. */
#ifndef QVT_RULES_STATE_SCHEMA_H
#define QVT_RULES_STATE_SCHEMA_H

#include <stdbool.h>
#include <stdint.h>

/* The contract's StateSchema, from state_schema_make. */
struct state_schema {
    uint32_t reads_min;
    uint32_t reads_max;
    uint32_t writes;
};

/* The schema of a silo as it told it. A silo can also read what it writes, whatever else it says. */
static inline struct state_schema state_schema_make(uint32_t reads_min, uint32_t reads_max, uint32_t writes)
{
    return (struct state_schema){
        .reads_min = writes > 0 && writes < reads_min ? writes : reads_min,
        .reads_max = writes > reads_max ? writes : reads_max,
        .writes = writes,
    };
}

/* Whether the silo can read states of the schema `number`. */
static inline bool state_schema_reads(const struct state_schema *schema, uint32_t number)
{
    return schema->reads_min <= number && number <= schema->reads_max;
}

#endif
