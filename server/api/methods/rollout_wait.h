/* What an open rollout waits for. */
#ifndef QVT_SERVER_API_METHODS_ROLLOUT_WAIT_H
#define QVT_SERVER_API_METHODS_ROLLOUT_WAIT_H

#include "server/mirror/rollouts/rollout.h"
#include "server/api/encode.h"

enum { ROLLOUT_WAIT_TEXT_MAX = 1024 };

/* Describes the wait in words that may follow "it waits for". The text has no command in it. */
void rollout_wait_describe(char out[ROLLOUT_WAIT_TEXT_MAX], const rollout_message *rollout,
                           const struct rollout_view *view);

/* Appends the fields `waits_for` and `wait` of RolloutProgress. The text also has the commands that end the wait. */
void rollout_wait_encode(struct encoder *encoder, const char *cluster, const rollout_message *rollout,
                         const struct rollout_view *view);

#endif
