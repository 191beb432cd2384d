/* What people are told about a rollout. */
#ifndef QVT_SERVER_SERVICE_ROLLOUT_WORDS_H
#define QVT_SERVER_SERVICE_ROLLOUT_WORDS_H

#include "server/service/encode.h"
#include "server/upgrade/demand.h"
#include "server/upgrade/rollout_view.h"

#define ROLLOUT_WORDS_MAX 1024u

/* What the open rollout waits for. left_us: the rest of the step's time. */
void rollout_describe_wait(char out[ROLLOUT_WORDS_MAX], const Quark__Version__V1__Rollout *rollout,
                           const struct rollout_view *view, int64_t left_us);

/* ---- rollout_warnings.c ---- */

/* Adds a warning to the answer for each actor type whose policy keeps callers of the version before from the target. It
 * names those who asked in the last 10 minutes. */
void rollout_encode_warnings(struct encoder *encoder, uint32_t field, const struct registry *registry,
                             struct demand *demand, const struct image *rollout);

/* ---- rollout_homes.c ---- */

struct service;

/* FAILED_PRECONDITION, reason CALLERS_CUT_OFF: a type of the rollout has homes, and a caller of the last 10 minutes cannot use
 * the target. NO_MEMORY. A malformed request passes, because the registry refuses it. */
QVT_MUST_CHECK qvt_status rollout_check_homes(const struct service *service,
                                              const Quark__Version__V1__StartRolloutRequest *request, qvt_error *error);

#endif
