#include "server/upgrade/rollouts.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "server/registry/version_facts.h"

#define LOOK_EVERY_US INT64_C(50000)
#define COMPARE_EVERY_US INT64_C(1000000)
#define RETRY_US INT64_C(1000000)

/* When something about a record is due: the end of a rollout's step, or a new current version of a type. Each change puts another
 * image, so the image says which state of the record is meant. */
struct rollouts_timer {
    struct image *image; /* with a reference */
    int64_t due_us;
    int64_t compared_us; /* when the calls of a rollout were compared last */
    bool is_needed;      /* by the look that is being made */
};

void rollouts_init(struct rollouts *rollouts, struct replica *replica, struct store *store, struct calls *calls)
{
    *rollouts = (struct rollouts){.replica = replica, .store = store, .calls = calls, .next_us = INT64_MAX};
}

void rollouts_deinit(struct rollouts *rollouts)
{
    for (size_t i = 0; i < rollouts->timer_count; i++) {
        image_unref(rollouts->timers[i].image);
    }
    free(rollouts->timers);
    image_unref(rollouts->image);
}

/* ---- timers ---- */

static struct rollouts_timer *find_timer(const struct rollouts *rollouts, const struct image *image)
{
    for (size_t i = 0; i < rollouts->timer_count; i++) {
        if (rollouts->timers[i].image == image) {
            return &rollouts->timers[i];
        }
    }
    return NULL;
}

/* Keeps the record's timer, or makes one that is due then. Borrowed until the next call; NULL: out of memory. */
static struct rollouts_timer *keep_timer(struct rollouts *rollouts, struct image *image, int64_t due_us)
{
    struct rollouts_timer *timer = find_timer(rollouts, image);
    if (timer == NULL) {
        struct rollouts_timer *timers = array_grow(rollouts->timers, rollouts->timer_count, sizeof *timers);
        if (timers == NULL) {
            return NULL;
        }
        rollouts->timers = timers;
        timer = &timers[rollouts->timer_count++];
        *timer = (struct rollouts_timer){.image = image_ref(image), .due_us = due_us};
    }
    timer->is_needed = true;
    return timer;
}

static void drop_timers(struct rollouts *rollouts)
{
    size_t kept = 0;
    for (size_t i = 0; i < rollouts->timer_count; i++) {
        struct rollouts_timer timer = rollouts->timers[i];
        if (timer.is_needed) {
            timer.is_needed = false;
            rollouts->timers[kept++] = timer;
        } else {
            image_unref(timer.image);
        }
    }
    rollouts->timer_count = kept;
}

int64_t rollouts_left_us(const struct rollouts *rollouts, const struct image *image,
                         const Quark__Version__V1__Rollout *rollout)
{
    const struct rollouts_timer *timer = find_timer(rollouts, image);
    if (timer == NULL || rollout->state != QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_RUNNING) {
        return rollout_left_us(rollout, store_wall_us(rollouts->store));
    }
    int64_t left_us = timer->due_us - store_monotonic_us(rollouts->store);
    return left_us < 0 ? 0 : left_us;
}

/* ---- commands ---- */

static void on_outcome(void *data, const struct replica_outcome *outcome)
{
    struct rollouts *rollouts = data;
    rollouts->is_busy = false;
    rollouts->next_us = store_monotonic_us(rollouts->store) + (outcome->status == QVT_OK ? LOOK_EVERY_US : RETRY_US);
    image_unref(rollouts->image);
    rollouts->image = NULL;
}

/* The image keeps what the command borrows. */
static void submit(struct rollouts *rollouts, struct image *image, const struct command *command)
{
    rollouts->is_busy = true;
    rollouts->image = image_ref(image);
    replica_submit(rollouts->replica, command, on_outcome, rollouts);
}

/* ---- rollouts ---- */

static void wake_at(struct rollouts *rollouts, int64_t at_us)
{
    rollouts->next_us = at_us < rollouts->next_us ? at_us : rollouts->next_us;
}

/* The first comparison that speaks against the target version, kept until the command ends; NULL: none does. */
static const Quark__Version__V1__Comparison *keep_decision(struct rollouts *rollouts, const struct rollout_view *view)
{
    const struct rollout_comparison *found = &view->comparisons[view->plan.type];
    if (!view->types[view->plan.type].is_worse) {
        return NULL;
    }
    rollouts->decision = *found;
    rollouts->decision.message.target = &rollouts->decision.target;
    rollouts->decision.message.current = &rollouts->decision.current;
    return &rollouts->decision.message;
}

static void act(struct rollouts *rollouts, struct image *image, const Quark__Version__V1__Rollout *rollout,
                const struct rollout_view *view)
{
    struct command command = {.kind = COMMAND_MOVE_ROLLOUT};
    command.move_rollout.number = rollout->number;
    command.move_rollout.mod_revision = image_origin(image).revision;
    command.move_rollout.decision = keep_decision(rollouts, view);
    command.move_rollout.decided_type = view->plan.type;
    submit(rollouts, image, &command);
}

/* Whether the calls may be compared now: at most once a second, and when the step's time is over. Each comparison could
 * be wrong by chance, so there must not be too many. */
static bool may_compare(const struct rollouts_timer *timer, int64_t now_us)
{
    bool became_due = timer->due_us <= now_us && timer->due_us > timer->compared_us;
    return became_due || now_us - timer->compared_us >= COMPARE_EVERY_US;
}

/* Between two comparisons a rollout does not go on, but it stops if the states of the target cannot be read. */
static qvt_status look_at_rollout(struct rollouts *rollouts, struct image *image,
                                  const Quark__Version__V1__Rollout *rollout, int64_t now_us)
{
    struct rollouts_timer *timer = keep_timer(rollouts, image, now_us + rollouts_left_us(rollouts, image, rollout));
    if (timer == NULL) {
        return QVT_NO_MEMORY;
    }
    bool compares = may_compare(timer, now_us);
    int64_t left_us = compares ? timer->due_us - now_us : INT64_MAX;
    struct rollout_view view;
    qvt_status status = rollout_view_init(&view, replica_registry(rollouts->replica), rollout, left_us,
                                          compares ? rollouts->calls : NULL);
    if (status == QVT_OK && view.plan.next != ROLLOUT_STAYS && !rollouts->is_busy) {
        act(rollouts, image, rollout, &view);
    }
    timer->compared_us = compares ? now_us : timer->compared_us;
    wake_at(rollouts, timer->due_us > now_us ? timer->due_us : INT64_MAX);
    wake_at(rollouts, timer->compared_us + COMPARE_EVERY_US);
    rollout_view_deinit(&view);
    return status;
}

static qvt_status look_at_rollouts(struct rollouts *rollouts, int64_t now_us)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    struct image *image = registry_record_after(registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(registry, RECORD_ROLLOUT, image_key(image))) {
        if (rollout_state_of(image) == ROLLOUT_RUNNING) {
            QVT_TRY(look_at_rollout(rollouts, image, image_message(image), now_us));
        }
    }
    return QVT_OK;
}

/* ---- current versions that nobody offers ---- */

/* Of the time for which no silo may offer the current version. */
static int64_t orphaned_left_us(const struct rollouts *rollouts, const struct registry_type_state *state)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    int64_t died_us = registry_version_died_us(registry, state->actor_type, state->placement.current);
    int64_t passed_us = died_us == 0 ? 0 : store_wall_us(rollouts->store) - died_us;
    passed_us = passed_us < 0 ? 0 : passed_us;
    return passed_us > ROLLOUTS_ORPHANED_US ? 0 : ROLLOUTS_ORPHANED_US - passed_us;
}

static void look_at_type(struct rollouts *rollouts, const struct registry_type_state *state, int64_t now_us)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    if (state->placement.current == NULL ||
        registry_version_is_offered(registry, state->actor_type, state->placement.current)) {
        return;
    }
    int64_t left_us = find_timer(rollouts, state->image) != NULL ? 0 : orphaned_left_us(rollouts, state);
    const struct rollouts_timer *timer = keep_timer(rollouts, state->image, now_us + left_us);
    if (timer == NULL) {
        wake_at(rollouts, now_us + RETRY_US);
    } else if (timer->due_us > now_us) {
        wake_at(rollouts, timer->due_us);
    } else if (!rollouts->is_busy && registry_next_current(registry, state).len > 0) {
        struct command command = {.kind = COMMAND_CHANGE_CURRENT};
        command.change_current = (struct current_change){image_key(state->image), state->mod_revision};
        submit(rollouts, state->image, &command);
    }
}

static void look_at_types(struct rollouts *rollouts, int64_t now_us)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    const struct image *image = registry_record_after(registry, RECORD_ACTOR_TYPE, qvt_slice_make(NULL, 0));
    for (; image != NULL && image_kind(image) == RECORD_ACTOR_TYPE;
         image = registry_record_after(registry, RECORD_ACTOR_TYPE, image_key(image))) {
        look_at_type(rollouts, registry_type_state(registry, image_key(image)), now_us);
    }
}

/* ---- turns ---- */

static uint64_t revision_of(const struct rollouts *rollouts)
{
    return registry_head(replica_registry(rollouts->replica))->revision;
}

int64_t rollouts_deadline_us(const struct rollouts *rollouts)
{
    if (rollouts->is_busy) {
        return INT64_MAX;
    }
    bool has_news = revision_of(rollouts) != rollouts->revision;
    return has_news && rollouts->may_look_us < rollouts->next_us ? rollouts->may_look_us : rollouts->next_us;
}

void rollouts_turn(struct rollouts *rollouts, int64_t now_us)
{
    if (rollouts_deadline_us(rollouts) > now_us || replica_ready(rollouts->replica, NULL) != QVT_OK) {
        return;
    }
    rollouts->revision = revision_of(rollouts);
    rollouts->next_us = INT64_MAX;
    if (look_at_rollouts(rollouts, now_us) != QVT_OK) {
        wake_at(rollouts, now_us + RETRY_US);
    }
    look_at_types(rollouts, now_us);
    drop_timers(rollouts);
    rollouts->may_look_us = now_us + LOOK_EVERY_US;
}
