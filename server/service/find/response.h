/* The silos of an answer to FindCompatibleSilos, encoded. */
#ifndef QVT_SERVER_SERVICE_FIND_RESPONSE_H
#define QVT_SERVER_SERVICE_FIND_RESPONSE_H

#include "server/mirror/registry.h"
#include "server/service/encode.h"

/* Fields of FindCompatibleSilosResponse. */
enum { FIND_SILOS = 4, FIND_EMPTY_REASON = 5, FIND_DROPPED = 6, FIND_OTHER_VERSION = 7, FIND_HOME = 8 };

void find_encode_chosen(struct encoder *encoder, const struct registry_silo *silo,
                        const struct registry_version *version);
void find_encode_dropped(struct encoder *encoder, const struct registry_silo *silo,
                         const struct registry_version *version, enum placement_drop drop);

#endif
