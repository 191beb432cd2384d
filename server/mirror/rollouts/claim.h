/* Makes the claims that silos keep. propose/rollouts/settling.c takes them back after a loss of data. */
#ifndef QVT_SERVER_MIRROR_ROLLOUTS_CLAIM_H
#define QVT_SERVER_MIRROR_ROLLOUTS_CLAIM_H

#include "server/mirror/rollouts/service.h"
#include "server/record/silo_claim.h"

/* When the build got its standing. 0: nobody has decided anything, as with the first build of a service. */
int64_t service_decided_us(const service_message *service, const build_message *build);

/* Encodes the claim for a silo of the registry; NULL is fine. While a service settles, its silos get none, because they may know more
 * than the record does. */
void registry_encode_claim(const struct registry *registry, const struct registry_silo *silo, struct encoder *encoder,
                           uint32_t field);

#endif
