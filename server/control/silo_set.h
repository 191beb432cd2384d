/* A set of silo processes. It keeps only their incarnations, so it may outlive their records. */
#ifndef QVT_SERVER_CONTROL_SILO_SET_H
#define QVT_SERVER_CONTROL_SILO_SET_H

#include "base/table.h"
#include "server/record/silo_view.h"

/* Start from all zero. */
struct silo_set {
    struct table table;
};

/* Frees the memory. The set is then empty. */
void silo_set_deinit(struct silo_set *set);

/* Adds the silo, unless the set has it. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_set_add(struct silo_set *set, const struct silo_view *silo);

bool silo_set_has(const struct silo_set *set, const struct silo_view *silo);

static inline size_t silo_set_count(const struct silo_set *set)
{
    return set->table.count;
}

#endif
