#include "server/upgrade/rollout.h"

#include <stdlib.h>

#include "base/check.h"

/* After a look, other work has its turn for so long. */
#define REST_US INT64_C(50000)
#define REST_A_TYPE_US INT64_C(100)

#define RETRY_US INT64_C(1000000)

struct open_rollout {
    uint64_t number;
    struct measure *measure;
    int64_t retry_us; /* no command before, unless the record changes */
};

static bool has_number(const void *item, const void *key)
{
    return ((const struct open_rollout *)item)->number == *(const uint64_t *)key;
}

static struct open_rollout *find_number(const struct rollouts *rollouts, uint64_t number)
{
    return table_find(&rollouts->open, table_hash_number(number), has_number, &number);
}

static struct measure *find_measure(const struct rollouts *rollouts, const rollout_message *rollout)
{
    const struct open_rollout *open = find_number(rollouts, rollout->number);
    return open != NULL && measure_is_of(open->measure, rollout) ? open->measure : NULL;
}

/* ---- following the mirror ---- */

static void drop(struct rollouts *rollouts, struct open_rollout *open)
{
    table_remove(&rollouts->open, table_hash_number(open->number), open);
    measure_free(open->measure);
    free(open);
}

static qvt_status add(struct rollouts *rollouts, struct image *image, bool was_open)
{
    const rollout_message *rollout = image_message(image);
    struct measure *measure = NULL;
    QVT_TRY(table_reserve(&rollouts->open, 1));
    QVT_TRY(measure_new(&measure, rollouts->calls, image, was_open));
    struct open_rollout *open = malloc(sizeof *open);
    if (open == NULL) {
        measure_free(measure);
        return QVT_NO_MEMORY;
    }
    *open = (struct open_rollout){rollout->number, measure, INT64_MIN};
    table_add(&rollouts->open, table_hash_number(open->number), open);
    return QVT_OK;
}

static void take(struct rollouts *rollouts, struct image *image, bool was_open)
{
    const rollout_message *rollout = image_message(image);
    struct open_rollout *open = find_number(rollouts, rollout->number);
    bool is_open = rollout_is_open(rollout_state_of(image));
    if (is_open && find_measure(rollouts, rollout) != NULL) {
        measure_follow(open->measure, image);
        open->retry_us = INT64_MIN;
        return;
    }
    if (open != NULL) {
        drop(rollouts, open);
    }
    rollouts->is_stale |= is_open && add(rollouts, image, was_open) != QVT_OK;
}

/* Dropping a rollout may move another one into its slot, so that slot is looked at again. registry NULL: drops all. */
static void drop_gone(struct rollouts *rollouts, const struct registry *registry)
{
    struct open_rollout *open;
    size_t cursor = 0;
    while ((open = table_next(&rollouts->open, &cursor)) != NULL) {
        if (registry == NULL || registry_rollout(registry, open->number) == NULL) {
            drop(rollouts, open);
            cursor--;
        }
    }
}

static void read_all(struct rollouts *rollouts)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    struct image *image = registry_record_after(registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    rollouts->is_stale = false;
    drop_gone(rollouts, registry);
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(registry, RECORD_ROLLOUT, image_key(image))) {
        take(rollouts, image, true);
    }
}

void rollouts_note(struct rollouts *rollouts, const struct change *change)
{
    rollouts->has_news = true;
    if (change == NULL || change->event == CHANGE_CLUSTER_DELETED) {
        read_all(rollouts);
        return;
    }
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_ROLLOUT) {
            take(rollouts, change->puts[i], change->event != CHANGE_ROLLOUT_STARTED);
        }
    }
}

/* ---- what commands and operators ask ---- */

static const struct rollout_evidence *tell_evidence(void *data, const rollout_message *rollout)
{
    struct measure *measure = find_measure(data, rollout);
    return measure == NULL ? NULL : measure_evidence(measure, rollout);
}

static struct rollout_baseline tell_baseline(void *data, qvt_slice actor_type, const struct semver *version)
{
    const struct rollouts *rollouts = data;
    return baseline_read(&rollouts->calls->baseline, actor_type, version);
}

qvt_status rollouts_status(struct rollouts *rollouts, const rollout_message *rollout, struct rollout_status *status)
{
    const struct registry *registry = replica_registry(rollouts->replica);
    struct measure *measure = find_measure(rollouts, rollout);
    *status = (struct rollout_status){.is_stalled = false};
    if (measure == NULL) {
        return QVT_NOT_FOUND;
    }
    QVT_TRY(measure_view(measure, &status->view));
    status->is_stalled = measure_waited_us(measure) > registry_limits(registry)->stalled_after_us;
    return QVT_OK;
}

/* ---- turns ---- */

/* Whatever became of the command, the next look sees what is left to do. */
static void on_outcome(void *data, const struct replica_outcome *outcome)
{
    (void)data;
    (void)outcome;
}

static void submit_move(struct rollouts *rollouts, struct open_rollout *open, int64_t now_us)
{
    const struct command command = {
        .kind = COMMAND_MOVE_ROLLOUT,
        .witness = &rollouts->witness,
        .move_rollout = {open->number, image_origin(measure_image(open->measure)).revision},
    };
    open->retry_us = now_us + RETRY_US;
    replica_submit(rollouts->replica, &command, on_outcome, NULL);
}

static void look_at(struct rollouts *rollouts, struct open_rollout *open, int64_t now_us)
{
    struct rollout_view view;
    if (measure_view(open->measure, &view) == QVT_OK) {
        bool is_due = view.plan.next != ROLLOUT_STAYS || view.has_news;
        if (is_due && open->retry_us <= now_us && replica_may_step(rollouts->replica)) {
            submit_move(rollouts, open, now_us);
        }
        int64_t left_us = view.question.left_us;
        if (view.plan.time_runs && left_us > 0 && now_us + left_us < rollouts->next_us) {
            rollouts->next_us = now_us + left_us;
        }
    }
    rollout_view_deinit(&view);
}

int64_t rollouts_deadline_us(const struct rollouts *rollouts)
{
    if (rollouts->open.count == 0 && !rollouts->is_stale) {
        return INT64_MAX;
    }
    bool has_news = rollouts->has_news || rollouts->calls->has_news;
    return has_news && rollouts->may_look_us < rollouts->next_us ? rollouts->may_look_us : rollouts->next_us;
}

void rollouts_turn(struct rollouts *rollouts, int64_t now_us)
{
    struct open_rollout *open;
    size_t cursor = 0;
    if (rollouts_deadline_us(rollouts) > now_us) {
        return;
    }
    if (rollouts->is_stale) {
        read_all(rollouts);
    }
    rollouts->has_news = rollouts->calls->has_news = false;
    rollouts->may_look_us = now_us + REST_US + REST_A_TYPE_US * (int64_t)rollouts->calls->types.count;
    rollouts->next_us = now_us + MEASURE_EVERY_US;
    while ((open = table_next(&rollouts->open, &cursor)) != NULL) {
        look_at(rollouts, open, now_us);
    }
}

void rollouts_init(struct rollouts *rollouts, struct replica *replica, struct store *store, struct calls *calls)
{
    *rollouts = (struct rollouts){.replica = replica, .store = store, .calls = calls, .is_stale = true};
    rollouts->witness = (struct rollout_witness){tell_evidence, tell_baseline, rollouts};
}

void rollouts_deinit(struct rollouts *rollouts)
{
    drop_gone(rollouts, NULL);
    table_deinit(&rollouts->open);
}
