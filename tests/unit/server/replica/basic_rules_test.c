/* The basic rules on a replica over sqlite: between the writes and the questions everything is closed, and the file
 * is opened again. */
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "base/check.h"
#include "server/replica/replica.h"
#include "tests/support/suite.h"
#include "tests/unit/server/propose/basic_rules.h"
#include "tests/unit/server/store/scene.h"

struct durable {
    struct scene scene;
    uint64_t seed;
    struct entropy entropy;
    struct replica *replica;
    bool woken;
    bool ready;
    bool closed;
    bool answered;
    qvt_status status;
    qvt_error *error;
};

static void on_wake(void *data)
{
    ((struct durable *)data)->woken = true;
}

static void on_ready(void *data)
{
    ((struct durable *)data)->ready = true;
}

static void on_closed(void *data)
{
    ((struct durable *)data)->closed = true;
}

static void on_outcome(void *data, const struct replica_outcome *outcome)
{
    struct durable *durable = data;
    durable->answered = true;
    durable->status = outcome->status;
    if (outcome->error != NULL) {
        *durable->error = *outcome->error;
    }
}

/* The driver: turns when asked, else whatever the store has to say. */
static void drive(struct durable *durable, const bool *done)
{
    while (!*done) {
        if (durable->woken) {
            durable->woken = false;
            replica_turn(durable->replica);
        } else {
            QVT_ASSERT(uv_run(&durable->scene.loop, UV_RUN_ONCE) != 0 || *done || durable->woken);
        }
    }
}

static void open_replica(struct durable *durable)
{
    const struct replica_options options = {
        .store = durable->scene.store,
        .cluster = "default",
        .entropy = &durable->entropy,
        .limits = CLUSTER_LIMITS_DEFAULT,
        .observer = {.on_wake = on_wake, .on_ready = on_ready, .data = durable},
    };
    durable->ready = false;
    EXPECT_EQUAL_FATAL(replica_new(&durable->replica, &options), QVT_OK);
    drive(durable, &durable->ready);
}

static void close_replica(struct durable *durable)
{
    durable->woken = false;
    durable->closed = false;
    replica_close(durable->replica, on_closed, durable);
    durable->replica = NULL;
    scene_wait(&durable->scene, &durable->closed);
}

static qvt_status run(void *data, const struct command *command, qvt_error *error)
{
    struct durable *durable = data;
    durable->answered = false;
    durable->error = error;
    replica_submit(durable->replica, command, on_outcome, durable);
    drive(durable, &durable->answered);
    return durable->status;
}

static const struct mirror *restart(void *data)
{
    struct durable *durable = data;
    struct position before = *mirror_head(replica_mirror(durable->replica));
    close_replica(durable);
    scene_restart(&durable->scene);
    open_replica(durable);
    const struct mirror *mirror = replica_mirror(durable->replica);
    EXPECT_COMPARE(before.revision, !=, 0);
    CU_ASSERT_TRUE(position_equal(mirror_head(mirror), &before));
    return mirror;
}

static void close_durable(void *data)
{
    struct durable *durable = data;
    close_replica(durable);
    scene_deinit(&durable->scene);
}

static void open_durable(struct basic_rules_world *world)
{
    static struct durable durable;
    memset(&durable, 0, sizeof durable);
    scene_init(&durable.scene, SCENE_sqlite);
    durable.seed = 11;
    durable.entropy = entropy_seeded(&durable.seed);
    open_replica(&durable);
    *world = (struct basic_rules_world){run, restart, close_durable, &durable};
}

int main(int argc, char **argv)
{
    return basic_rules_run("server/replica/basic_rules", open_durable, argc, argv);
}
