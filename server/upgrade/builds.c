#include "server/upgrade/builds.h"

#include "server/mirror/build.h"

#define RETRY_US INT64_C(1000000)

void builds_init(struct builds *builds, struct replica *replica, struct store *store,
                 const struct rollout_witness *witness)
{
    *builds = (struct builds){.replica = replica, .store = store, .witness = witness, .due_us = INT64_MAX};
}

static bool changes_rules(const struct change *change)
{
    for (size_t i = 0; change->event != CHANGE_EVENT_ROLLOUT_NOTED && i < change->put_count; i++) {
        uint32_t kind = image_kind(change->puts[i]);
        if (kind == RECORD_KIND_POLICY || kind == RECORD_KIND_ROLLOUT) {
            return true;
        }
    }
    return false;
}

/* Another tracker may have made the change while its own steps were held. */
static bool may_bring_build(const struct builds *builds, const struct change *change)
{
    return store_is_shared(builds->store) &&
           (change->event == CHANGE_EVENT_SILO_REGISTERED || change->event == CHANGE_EVENT_SILO_VERSIONS_REGISTERED ||
            change->event == CHANGE_EVENT_SILO_UPDATED);
}

/* While steps are held, registrations start nothing. */
void builds_note(struct builds *builds, const struct change *change)
{
    if ((change == NULL || changes_rules(change) || may_bring_build(builds, change) ||
         !replica_may_step(builds->replica)) &&
        builds->due_us == INT64_MAX && registry_follows_builds(replica_registry(builds->replica))) {
        builds->due_us = store_monotonic_us(builds->store);
    }
}

/* A command changes one build, so another one follows each change. */
static void on_outcome(void *data, const struct replica_outcome *outcome)
{
    struct builds *builds = data;
    builds->is_busy = false;
    if (outcome->status != QVT_OK || outcome->changed) {
        builds->due_us = store_monotonic_us(builds->store) + (outcome->status == QVT_OK ? 0 : RETRY_US);
    }
}

int64_t builds_deadline_us(const struct builds *builds)
{
    return builds->is_busy || replica_ready(builds->replica, NULL) != QVT_OK ? INT64_MAX : builds->due_us;
}

void builds_turn(struct builds *builds, int64_t now_us)
{
    const struct command command = {.kind = COMMAND_FOLLOW_BUILDS, .witness = builds->witness};
    if (builds_deadline_us(builds) <= now_us) {
        builds->due_us = INT64_MAX;
        builds->is_busy = true;
        replica_submit(builds->replica, &command, on_outcome, builds);
    }
}
