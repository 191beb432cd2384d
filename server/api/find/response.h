/* Encodes the silos and the home in an answer to FindCompatibleSilos. */
#ifndef QVT_SERVER_API_FIND_RESPONSE_H
#define QVT_SERVER_API_FIND_RESPONSE_H

#include "rules/homes/home.h"
#include "server/mirror/mirror.h"
#include "server/api/encode.h"

/* These encode a silo that the answer offers, and a silo that `explain` lists as dropped. */
void find_encode_chosen(struct encoder *encoder, const struct mirror_silo *silo, const struct mirror_version *version);
void find_encode_dropped(struct encoder *encoder, const struct mirror_silo *silo, const struct mirror_version *version,
                         enum proto_drop_reason drop);

/* Encodes the Home of the slot with this index, as field `field`. */
void find_encode_home(struct encoder *encoder, uint32_t field, const struct mirror *mirror, uint32_t index,
                      const struct home_slot *slot);

/* Encodes the id of the silo with this incarnation, if one is on record. */
void find_encode_silo_id(struct encoder *encoder, uint32_t field, const struct mirror *mirror, uint64_t incarnation);

#endif
