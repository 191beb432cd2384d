/* Scenes that lose writes. One scene is the store, and the others are the mirrors of trackers. All share one clock. */
#ifndef QVT_TESTS_UNIT_SERVER_MIRROR_RECOVERY_LOSS_SCENE_H
#define QVT_TESTS_UNIT_SERVER_MIRROR_RECOVERY_LOSS_SCENE_H

#include "server/mirror/recovery/decisions.h"
#include "tests/unit/server/propose/rollouts/rollout_scene.h"

#define SECOND_US INT64_C(1000000)
#define TYPES "Order=1.0.0 Cart=1.0.0"

extern const struct store_loss FAIL_OVER, EMPTIED;

struct scene *later(struct scene *scene);
void start(struct scene *scene, const char *actor_type, const char *other_type, const char *target);
void control(struct scene *scene, int action);
void complete(struct scene *scene);
void schedule(struct scene *scene, enum proto_scheduling scheduling);

/* An outdated stop check sends a careful drain to the queue. */
void drain(struct scene *scene, bool is_queued);

void cancel(struct scene *scene);
void register_as(struct scene *scene, uint8_t instance);
void begin(struct scene *scene);

/* A store that was emptied, and that somebody else has begun anew. */
void begin_empty(struct scene *store);

/* The records of the scene under another store id: a dump, or the mirror of a tracker that sees nothing more. */
void copy(struct scene *out, struct scene *scene);

/* Returns how many commands it took. */
unsigned put_back(struct decisions *decisions, struct scene *store);

/* The tracker finds the store, puts back what it knows, and ends. */
void restore_decisions(struct scene *tracker, struct scene *store, bool was_emptied);

/* The two trackers find the store in this order, or the other way round. */
void meet_both(struct scene *one, struct scene *other, struct scene *store, bool is_reversed, bool was_emptied);

unsigned count_entries(const struct scene *store, enum proto_change_event event);

/* `scheduling phase` of the silo s; `-` for what it lacks. */
void expect_silo(const struct scene *store, const char *expected);

/* Registers a silo of the service `orders`, whose id is the build's. */
void deploy(struct scene *scene, const char *build);

#endif
