#include "server/propose/rollout_edit.h"

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/message.h"
#include "server/propose/audit.h"
#include "server/mirror/version_facts.h"

void rollout_edit_init(struct rollout_edit *edit, struct draft *draft)
{
    *edit = (struct rollout_edit){.draft = draft};
    arena_init(&edit->arena, SIZE_MAX);
    quark__version__v1__step_state__init(&edit->step_state);
}

void rollout_edit_deinit(struct rollout_edit *edit)
{
    arena_deinit(&edit->arena);
}

void *rollout_edit_alloc(struct rollout_edit *edit, size_t size)
{
    void *memory = arena_alloc(&edit->arena, size);
    return memory == NULL ? NULL : memset(memory, 0, size);
}

void *rollout_edit_grow(struct rollout_edit *edit, const void *pointers, size_t count)
{
    void *grown = rollout_edit_alloc(edit, (count + 1) * sizeof(void *));
    return grown == NULL || count == 0 ? grown : memcpy(grown, pointers, count * sizeof(void *));
}

qvt_status rollout_edit_load_states(struct rollout_edit *edit)
{
    size_t count = edit->rollout->n_actor_types;
    edit->states = rollout_edit_alloc(edit, count * sizeof *edit->states);
    if (edit->states == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        char *actor_type = edit->rollout->actor_types[i]->actor_type;
        struct image *image = batch_image(edit->draft->batch, RECORD_ACTOR_TYPE, qvt_slice_text(actor_type));
        const type_state_message *known = image == NULL ? NULL : message_clone(&edit->arena, image_message(image));
        if (image != NULL && known == NULL) {
            return QVT_NO_MEMORY;
        }
        quark__version__v1__actor_type_state__init(&edit->states[i]);
        edit->states[i] = known == NULL ? edit->states[i] : *known;
        edit->states[i].actor_type = actor_type;
    }
    return QVT_OK;
}

qvt_status rollout_edit_open(struct rollout_edit *edit, struct image *image)
{
    edit->before = image;
    edit->rollout = message_clone(&edit->arena, image_message(image));
    if (edit->rollout == NULL) {
        return QVT_NO_MEMORY;
    }
    if (rollout_step_state(edit->rollout) != NULL) {
        edit->step_state = *edit->rollout->step_state;
    }
    edit->step_time = duration_of(rollout_noted_us(edit->rollout));
    return rollout_edit_load_states(edit);
}

/* The newest number is never deleted, because the oldest closed rollouts go first. */
uint64_t rollout_edit_next_number(const struct rollout_edit *edit)
{
    const struct batch *batch = edit->draft->batch;
    const struct image *image = registry_record_after(batch->registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    uint64_t last = 0;
    size_t cursor = 0;
    const struct overlay *overlay;
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(batch->registry, RECORD_ROLLOUT, image_key(image))) {
        uint64_t number = rollout_last_number(image);
        last = number > last ? number : last;
    }
    while ((overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        bool is_rollout = overlay->name.kind == RECORD_ROLLOUT && overlay->image != NULL;
        uint64_t number = is_rollout ? rollout_last_number(overlay->image) : 0;
        last = number > last ? number : last;
    }
    return last + 1;
}

/* ---- states ---- */

static void drop_suspicions(rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        rollout->actor_types[i]->suspicion = NULL;
    }
}

void rollout_edit_set_state(struct rollout_edit *edit, enum rollout_state state)
{
    edit->rollout->state = (Quark__Version__V1__RolloutState)state;
    if (state != ROLLOUT_RUNNING && state != ROLLOUT_PAUSED) {
        drop_suspicions(edit->rollout);
    }
}

static bool is_version(const char *text, const struct semver *version)
{
    struct semver other;
    const char *why;
    return semver_parse(&other, qvt_slice_text(text), &why) == QVT_OK && semver_compare(&other, version) == 0;
}

/* Takes the rollout's target version off the list of those that were rolled back. */
static void forgive(const struct rollout_edit *edit, type_state_message *state)
{
    struct semver target;
    const char *why;
    size_t kept = 0;
    if (semver_parse(&target, qvt_slice_text(edit->rollout->target_version), &why) != QVT_OK) {
        return;
    }
    for (size_t i = 0; i < state->n_rolled_back_versions; i++) {
        if (!is_version(state->rolled_back_versions[i], &target)) {
            state->rolled_back_versions[kept++] = state->rolled_back_versions[i];
        }
    }
    state->n_rolled_back_versions = kept;
}

/* Silos that cannot read what the target version writes are not offered any more. */
static void raise_floor(const struct rollout_edit *edit, type_state_message *state)
{
    struct semver target;
    const char *why;
    if (semver_parse(&target, qvt_slice_text(edit->rollout->target_version), &why) == QVT_OK) {
        struct version_facts facts =
            registry_version_facts(edit->draft->batch->registry, qvt_slice_text(state->actor_type), &target);
        state->state_floor = facts.schema.writes > state->state_floor ? facts.schema.writes : state->state_floor;
    }
}

static void complete(struct rollout_edit *edit)
{
    rollout_edit_set_state(edit, ROLLOUT_COMPLETED);
    edit->rollout->nothing_compared = !rollout_compared_any(edit->rollout);
    for (size_t i = 0; i < edit->rollout->n_actor_types; i++) {
        edit->states[i].current_version = edit->rollout->target_version;
        raise_floor(edit, &edit->states[i]);
    }
}

void rollout_edit_begin_step(struct rollout_edit *edit, uint32_t step)
{
    if (step == edit->rollout->n_steps) {
        complete(edit);
        return;
    }
    if (edit->rollout->crashes != NULL && rollout_has_accepted(edit->rollout, NULL, COMPARISON_CRASHES)) {
        edit->rollout->crashes->accepted = edit->rollout->crashes->count;
    }
    edit->rollout->state = QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_RUNNING;
    edit->rollout->decision = NULL;
    edit->rollout->step = step;
    drop_suspicions(edit->rollout);
    quark__version__v1__step_state__init(&edit->step_state);
    edit->step_time = duration_of(0);
    for (size_t i = 0; step == 0 && i < edit->rollout->n_actor_types; i++) {
        forgive(edit, &edit->states[i]);
    }
}

/* Remembers that the target version was rolled back; the oldest such versions are forgotten. */
static qvt_status condemn(struct rollout_edit *edit, type_state_message *state)
{
    forgive(edit, state);
    size_t dropped = state->n_rolled_back_versions < ROLLED_BACK_MAX ? 0 : 1;
    size_t kept = state->n_rolled_back_versions - dropped;
    char **versions =
        rollout_edit_grow(edit, dropped > 0 ? &state->rolled_back_versions[1] : state->rolled_back_versions, kept);
    if (versions == NULL) {
        return QVT_NO_MEMORY;
    }
    versions[kept] = edit->rollout->target_version;
    state->rolled_back_versions = versions;
    state->n_rolled_back_versions = kept + 1;
    return QVT_OK;
}

qvt_status rollout_edit_roll_back(struct rollout_edit *edit)
{
    rollout_message *rollout = edit->rollout;
    bool was_completed = rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_COMPLETED;
    rollout_edit_set_state(edit, ROLLOUT_ROLLED_BACK);
    rollout->rolled_back_as = rollout_edit_next_number(edit);
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        QVT_TRY(condemn(edit, &edit->states[i]));
        if (was_completed) {
            edit->states[i].current_version = rollout->actor_types[i]->from_version;
        }
    }
    return QVT_OK;
}

/* ---- the change ---- */

/* The states follow from the rollout. If it stands still because the current version cannot read the target's states, no
 * actor belongs to the target. */
static void share_out(struct rollout_edit *edit, type_state_message *state)
{
    const rollout_message *rollout = edit->rollout;
    bool is_open = rollout_is_open((enum rollout_state)rollout->state);
    bool is_unreadable =
        rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_FROZEN && rollout->decision == NULL;
    state->rollout = is_open ? rollout->number : 0;
    state->target_version = is_open ? rollout->target_version : edit->nothing;
    state->basis_points = is_open && !is_unreadable ? rollout_basis_points(rollout) : 0;
    struct semver current;
    const char *why;
    if (semver_parse(&current, qvt_slice_text(state->current_version), &why) == QVT_OK) {
        const struct version_facts facts =
            registry_version_facts(edit->draft->batch->registry, qvt_slice_text(state->actor_type), &current);
        state->size = version_facts_size(&facts, state->size);
    }
}

/* A note keeps the rollout's etag. It leaves the states alone unless the share grows, because every caller of the types hears of a
 * new state. */
static qvt_status put_records(struct rollout_edit *edit, bool is_note)
{
    struct draft *draft = edit->draft;
    rollout_message *rollout = edit->rollout;
    char key[ROLLOUT_KEY_MAX];
    edit->step_state.step = rollout->step;
    edit->step_state.time = &edit->step_time;
    rollout->step_state = &edit->step_state;
    if (!is_note) {
        edit->changed_at = timestamp_of(draft->now_us);
        rollout->changed_at = &edit->changed_at;
        rollout->step_spent = &edit->step_time;
        rollout->etag = draft->etag;
    }
    QVT_TRY(
        draft_put_note(draft, RECORD_ROLLOUT, RECORD_FIELD_ROLLOUT, rollout_key(key, rollout->number), &rollout->base));
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        type_state_message *state = &edit->states[i];
        if (!is_note || state->basis_points != rollout_basis_points(rollout)) {
            share_out(edit, state);
            QVT_TRY(draft_put_message(draft, RECORD_ACTOR_TYPE, RECORD_FIELD_ACTOR_TYPE,
                                      qvt_slice_text(state->actor_type), &state->base));
        }
    }
    return QVT_OK;
}

/* The oldest closed rollout after this key, other than the one that changes; NULL: none. */
static const struct image *next_closed(const struct rollout_edit *edit, qvt_slice after)
{
    const struct batch *batch = edit->draft->batch;
    const struct image *image = registry_record_after(batch->registry, RECORD_ROLLOUT, after);
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(batch->registry, RECORD_ROLLOUT, image_key(image))) {
        bool is_this = edit->before != NULL && qvt_slice_equal(image_key(image), image_key(edit->before));
        if (!is_this && !batch_has_overlay(batch, RECORD_ROLLOUT, image_key(image)) &&
            !rollout_is_open(rollout_state_of(image))) {
            return image;
        }
    }
    return NULL;
}

static qvt_status purge(struct rollout_edit *edit)
{
    uint32_t limit = edit->draft->batch->registry->limits.closed_rollouts;
    uint32_t closed = rollout_is_open((enum rollout_state)edit->rollout->state) ? 0 : 1;
    qvt_slice start = qvt_slice_make(NULL, 0);
    for (const struct image *old = next_closed(edit, start); old != NULL; old = next_closed(edit, image_key(old))) {
        closed++;
    }
    for (const struct image *old = next_closed(edit, start); closed > limit && old != NULL;
         old = next_closed(edit, image_key(old))) {
        QVT_TRY(draft_delete(edit->draft, RECORD_ROLLOUT, image_key(old)));
        closed--;
    }
    return QVT_OK;
}

qvt_status rollout_edit_commit(struct rollout_edit *edit, enum change_event event, struct proposal *out)
{
    QVT_TRY(put_records(edit, event == CHANGE_ROLLOUT_NOTED));
    if (event != CHANGE_ROLLOUT_NOTED) {
        QVT_TRY(purge(edit));
        edit->draft->audit = AUDIT_FIRST;
    }
    return draft_commit(edit->draft, event, out);
}

qvt_status rollout_begin_write(struct draft *draft, const struct write_meta *meta, const char *actor_type,
                               struct proposal *out)
{
    QVT_TRY(draft_begin(draft, meta, RECORD_ACTOR_TYPE, qvt_slice_text(actor_type), out));
    const struct change *before = draft->repeats ? batch_request(draft->batch, draft->change.request_id) : NULL;
    for (size_t i = 0; before != NULL && i < before->put_count; i++) {
        if (image_kind(before->puts[i]) == RECORD_ROLLOUT) {
            image_unref(out->image);
            out->image = image_ref(before->puts[i]);
        }
    }
    return QVT_OK;
}
