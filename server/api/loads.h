/* Where the actors of a service or of an actor type belong: now, or after an action on a rollout or a build. */
#ifndef QVT_SERVER_API_LOADS_H
#define QVT_SERVER_API_LOADS_H

#include "server/mirror/rollouts/lineup.h"
#include "server/api/api_impl.h"

#define LOADS_EFFECT_MAX 1024u

/* As mirror_read_lineup, but the shares are those that callers really use. */
void loads_read_lineup(struct lineup *out, const struct cluster *cluster, const struct image *record);

/* Describes in words where the actors of the rollout belong now. */
void loads_describe(char out[LOADS_EFFECT_MAX], const struct cluster *cluster, const rollout_message *rollout);

/* The fields `loads` and `effect` of an answer. */
struct loads_fields {
    uint32_t loads;
    uint32_t effect;
};

/* Appends these fields. after: NULL if it is no preview. Otherwise it is the rollout as the action would leave it, or
 * `rollout` itself if the action would change nothing. */
void loads_encode(struct encoder *encoder, struct loads_fields fields, const struct cluster *cluster,
                  const rollout_message *rollout, const rollout_message *after);

/* The same for the preview of a change of a service's record. `after` is its lineup as the change would leave it. */
void loads_encode_service_preview(struct encoder *encoder, struct loads_fields fields, const struct cluster *cluster,
                                  const struct mirror_service *service, const struct lineup *after);

#endif
