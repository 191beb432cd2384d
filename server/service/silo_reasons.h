/* Who cordoned, staged or drained a silo, and why: as far as the kept history tells. */
#ifndef QVT_SERVER_SERVICE_SILO_REASONS_H
#define QVT_SERVER_SERVICE_SILO_REASONS_H

#include "server/mirror/registry.h"
#include "server/record/table.h"

/* Start from {0}. */
struct silo_reasons {
    struct table table;
};

/* Whether operators have cordoned or staged the silo, or it drains. */
bool silo_reasons_concern(const struct registry_silo *silo);

/* Asks for the silo, which must stay until silo_reasons_deinit. NO_MEMORY. */
QVT_MUST_CHECK qvt_status silo_reasons_add(struct silo_reasons *reasons, const struct registry_silo *silo);

/* Reads the history once, up to the change with the revision `last`. DATA_LOSS. */
QVT_MUST_CHECK qvt_status silo_reasons_read(struct silo_reasons *reasons, const struct registry *registry,
                                            uint64_t last);
void silo_reasons_deinit(struct silo_reasons *reasons);

/* The change since which the silo is so, or NULL: the history does not have it any more. Borrowed. */
const struct change *silo_reasons_find(const struct silo_reasons *reasons, qvt_slice silo_id);

#endif
