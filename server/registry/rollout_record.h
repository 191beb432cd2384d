/* Reads rollouts from their records, and what the silos of a cluster mean for them. */
#ifndef QVT_SERVER_REGISTRY_ROLLOUT_RECORD_H
#define QVT_SERVER_REGISTRY_ROLLOUT_RECORD_H

#include "qvt/error.h"
#include "quark/version/v1/upgrade.pb-c.h"
#include "rules/rollout_plan.h"
#include "server/registry/message_time.h"
#include "server/registry/registry.h"

#define ROLLOUT_KEY_MAX 21u

/* The key of the record: the number with 20 digits, and a NUL. */
qvt_slice rollout_key(char out[ROLLOUT_KEY_MAX], uint64_t number);

/* Whether the rollout has the actor type. */
bool rollout_has_type(const struct image *image, qvt_slice actor_type);
enum rollout_state rollout_state_of(const struct image *image);

/* The highest number that the rollout took: its own, or that of its rollback. */
uint64_t rollout_last_number(const struct image *image);

/* The newest rollout of the actor type, borrowed until the next apply; NULL: it never had one. */
struct image *registry_last_rollout(const struct registry *registry, qvt_slice actor_type);

/* NOT_FOUND ROLLOUT_NOT_FOUND. */
QVT_MUST_CHECK qvt_status rollout_refuse_unknown(const char *actor_type, qvt_error *error);

/* How much of the step's time is left at `now_us` by the store's wall clock, from 0 to all of it. */
int64_t rollout_left_us(const Quark__Version__V1__Rollout *rollout, int64_t now_us);

/* The share of the step that follows; 0: the last one runs. */
uint32_t rollout_next_basis_points(const Quark__Version__V1__Rollout *rollout);

/* What the plan needs to know of one of the rollout's types; the comparison is left open. DATA_LOSS: a version cannot be read. */
QVT_MUST_CHECK qvt_status rollout_read_type(const struct registry *registry, const Quark__Version__V1__Rollout *rollout,
                                            size_t index, struct rollout_plan_type *out);

/* The plan's question without types; the step's time counts as over. */
struct rollout_plan_question rollout_question(const Quark__Version__V1__Rollout *rollout);

#endif
