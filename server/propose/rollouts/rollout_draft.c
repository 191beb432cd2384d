/* Writes the records of rollouts. rollout.c decides what happens to a rollout, and mirror/rollouts/rollout.c reads the
 * records.
 *
 * An edit works on a copy of the rollout. rollout_draft_commit applies the rollout to the lineup of its service, or to
 * those of its actor types, and puts all of them in one change. It also deletes the oldest closed rollouts if they are
 * too many or too large.
 *
 * The rules here refuse nothing. A function may run out of memory, and a put fails if the store has the older
 * format. */
#include "server/propose/rollouts/rollout_draft.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/message.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "server/mirror/rollouts/type_rollout.h"
#include "server/mirror/rollouts/witness.h"
#include "server/propose/audit.h"
#include "server/propose/rollouts/owner.h"

struct image *batch_rollout(const struct batch *batch, uint64_t number)
{
    char key[ROLLOUT_KEY_MAX];
    return batch_image(batch, RECORD_KIND_ROLLOUT, rollout_key(key, number));
}

struct image *batch_last_rollout(const struct batch *batch, struct owner owner)
{
    struct image *last = mirror_last_rollout(batch->mirror, owner);
    if (last != NULL) {
        last = batch_image(batch, RECORD_KIND_ROLLOUT, image_key(last));
    }

    size_t cursor = 0;
    const struct overlay *overlay;
    while (batch->has_rollouts && (overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        if (overlay->name.kind == RECORD_KIND_ROLLOUT && overlay->image != NULL &&
            rollout_has_owner(image_message(overlay->image), owner) &&
            (last == NULL || qvt_slice_compare(overlay->name.key, image_key(last)) > 0)) {
            last = overlay->image;
        }
    }
    return last;
}

rollout_policy_message batch_rollout_policy(const struct batch *batch, qvt_slice name)
{
    return rollout_policy_in_force(batch_image(batch, RECORD_KIND_POLICY, name),
                                   batch_image(batch, RECORD_KIND_POLICY, qvt_slice_make(NULL, 0)));
}

bool draft_has_rollout(const struct draft *draft)
{
    for (size_t i = 0; i < draft->change.put_count; i++) {
        if (image_kind(draft->change.puts[i]) == RECORD_KIND_ROLLOUT) {
            return true;
        }
    }
    return false;
}

void rollout_draft_init(struct rollout_draft *edit, struct draft *draft)
{
    *edit = (struct rollout_draft){.draft = draft};
    arena_init(&edit->arena, SIZE_MAX);
    quark__version__v1__step_state__init(&edit->step_state);
}

void rollout_draft_deinit(struct rollout_draft *edit)
{
    arena_deinit(&edit->arena);
}

void *rollout_draft_alloc(struct rollout_draft *edit, size_t size)
{
    void *memory = arena_alloc(&edit->arena, size);
    if (memory != NULL) {
        memset(memory, 0, size);
    }
    return memory;
}

void *rollout_draft_grow(struct rollout_draft *edit, const void *pointers, size_t count)
{
    void *grown = rollout_draft_alloc(edit, (count + 1) * sizeof(void *));
    if (grown != NULL && count > 0) {
        memcpy(grown, pointers, count * sizeof(void *));
    }
    return grown;
}

/* Moves the rollout's types into an array with a capacity of `room`. */
static qvt_status make_room(struct rollout_draft *edit, size_t room)
{
    rollout_type_message **types = rollout_draft_alloc(edit, room * sizeof *types);
    if (types == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < edit->rollout->n_actor_types; i++) {
        types[i] = edit->rollout->actor_types[i];
    }
    edit->rollout->actor_types = types;
    edit->room = room;
    return QVT_OK;
}

qvt_status rollout_draft_open(struct rollout_draft *edit, struct image *image)
{
    edit->before = image;
    edit->rollout = message_clone(&edit->arena, image_message(image));
    if (edit->rollout == NULL) {
        return QVT_NO_MEMORY;
    }

    if (rollout_step_state(edit->rollout) != NULL) {
        edit->step_state = *edit->rollout->step_state;
    }
    edit->step_time = duration_of(rollout_recorded_us(edit->rollout));
    return QVT_OK;
}

const struct rollout_evidence *rollout_draft_evidence(const struct rollout_draft *edit)
{
    const struct rollout_witness *witness = edit->draft->witness;
    if (witness == NULL) {
        return NULL;
    }
    return witness->evidence(witness->data, edit->rollout, true);
}

/* The highest number is always in some record, because purge_closed_rollouts keeps that rollout. */
uint64_t rollout_draft_next_number(const struct rollout_draft *edit)
{
    const struct batch *batch = edit->draft->batch;
    const struct image *image = mirror_first_of_kind(batch->mirror, RECORD_KIND_ROLLOUT);
    uint64_t last = 0;
    for (; image != NULL; image = mirror_next_of_kind(batch->mirror, image)) {
        last = max_u64(last, rollout_last_number(image));
    }

    size_t cursor = 0;
    const struct overlay *overlay;
    while ((overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        if (overlay->name.kind == RECORD_KIND_ROLLOUT && overlay->image != NULL) {
            last = max_u64(last, rollout_last_number(overlay->image));
        }
    }
    return last + 1;
}

/* ---- the state of the rollout ---- */

static void drop_suspicions(rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        rollout->actor_types[i]->suspicion = NULL;
    }
}

void rollout_draft_set_state(struct rollout_draft *edit, enum proto_rollout_state state)
{
    edit->rollout->state = (Quark__Version__V1__RolloutState)state;
    if (state != ROLLOUT_STATE_RUNNING && state != ROLLOUT_STATE_PAUSED) {
        drop_suspicions(edit->rollout);
    }
    if (!rollout_is_open(state)) {
        edit->rollout->tester_token = edit->nothing;
        edit->step_state.vote_suspicion = NULL;
    }
}

/* Whether some type had enough calls for a comparison in all steps together. */
static bool rollout_compared_any(const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const struct comparison_past past = rollout_read_past(rollout->actor_types[i], UINT32_MAX).past;
        if (comparison_count(&past.steps.target) >= COMPARISON_CALLS_MIN &&
            comparison_count(&past.steps.current) + comparison_count(&past.baseline) >= COMPARISON_CALLS_MIN) {
            return true;
        }
    }
    return false;
}

static void complete_rollout(struct rollout_draft *edit)
{
    rollout_draft_set_state(edit, ROLLOUT_STATE_COMPLETED);
    edit->rollout->nothing_compared = !rollout_compared_any(edit->rollout);
}

void rollout_draft_begin_step(struct rollout_draft *edit, uint32_t step)
{
    if (step == edit->rollout->n_steps) {
        complete_rollout(edit);
        return;
    }

    if (edit->rollout->crashes != NULL && rollout_has_accepted_crashes(edit->rollout)) {
        edit->rollout->crashes->accepted = edit->rollout->crashes->count;
    }

    edit->rollout->state = QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_RUNNING;
    edit->rollout->decision = NULL;
    edit->rollout->step = step;
    drop_suspicions(edit->rollout);
    quark__version__v1__step_state__init(&edit->step_state);
    edit->step_time = duration_of(0);
}

void rollout_draft_roll_back(struct rollout_draft *edit)
{
    rollout_draft_set_state(edit, ROLLOUT_STATE_ROLLED_BACK);
    edit->rollout->rolled_back_as = rollout_draft_next_number(edit);
}

/* ---- types that join, and rollouts that are replaced ---- */

qvt_status rollout_draft_add_type(struct rollout_draft *edit, qvt_slice actor_type, qvt_slice target, qvt_slice from)
{
    rollout_message *rollout = edit->rollout;
    size_t i = rollout->n_actor_types;
    if (i >= edit->room) {
        QVT_TRY(make_room(edit, 2 * i + 1));
    }

    rollout_type_message *type = rollout_draft_alloc(edit, sizeof *type);
    if (type == NULL) {
        return QVT_NO_MEMORY;
    }
    quark__version__v1__rollout_type__init(type);
    type->actor_type = draft_text(edit->draft, actor_type);
    type->from_version = draft_text(edit->draft, from);
    if (version_order(target, rollout->target_version) != 0) {
        type->target_version = draft_text(edit->draft, target);
    }
    if (type->actor_type == NULL || type->from_version == NULL || type->target_version == NULL) {
        return QVT_NO_MEMORY;
    }

    rollout->actor_types[rollout->n_actor_types++] = type;
    return QVT_OK;
}

bool rollout_draft_replaces(const struct rollout_draft *edit, uint64_t number)
{
    for (size_t i = 0; i < edit->replaced_count; i++) {
        if (edit->replaced[i]->number == number) {
            return true;
        }
    }
    return false;
}

qvt_status rollout_draft_will_replace(struct rollout_draft *edit, uint64_t number)
{
    if (rollout_draft_replaces(edit, number)) {
        return QVT_OK;
    }

    edit->replaced = rollout_draft_grow(edit, edit->replaced, edit->replaced_count);
    if (edit->replaced == NULL) {
        return QVT_NO_MEMORY;
    }
    edit->replaced[edit->replaced_count++] = image_message(batch_rollout(edit->draft->batch, number));
    return QVT_OK;
}

/* ---- the change ---- */

/* Puts the rollout, and its service or the states of its types. If the change only stores progress, the rollout keeps
 * its etag, and the other records are put only if their shares change. */
static qvt_status put_records(struct rollout_draft *edit, bool is_progress)
{
    struct draft *draft = edit->draft;
    rollout_message *rollout = edit->rollout;
    char key[ROLLOUT_KEY_MAX];
    edit->step_state.step = rollout->step;
    edit->step_state.time = &edit->step_time;
    rollout->step_state = &edit->step_state;

    if (rollout_lacks_token(rollout)) {
        uint8_t token[TESTER_TOKEN_BYTES];
        entropy_fill(draft->entropy, token, sizeof token);
        *hex_write(edit->tester_token, token, sizeof token) = '\0';
        rollout->tester_token = edit->tester_token;
    }

    if (!is_progress) {
        edit->changed_at = timestamp_of(draft->now_us);
        rollout->changed_at = &edit->changed_at;
        rollout->step_spent = &edit->step_time;
        rollout->etag = draft->etag;
    }

    QVT_TRY(draft_put_keeping_etag(draft, RECORD_KIND_ROLLOUT, RECORD_FIELD_ROLLOUT, rollout_key(key, rollout->number),
                                   &rollout->base));
    return owners_apply_rollout(draft, rollout, is_progress ? LINEUP_PUT_MOVES : LINEUP_PUT_ALWAYS);
}

/* Marks the rollout's types as required if one old silo has all of them, because the rollout is then about one
 * deployment. New types are never required. */
static void require_types(const struct mirror *mirror, rollout_message *rollout)
{
    const struct silo_view *silo;
    size_t cursor = 0, old = 0, found = 0;
    const rollout_type_message *first = NULL;
    for (size_t i = rollout->n_actor_types; i-- > 0;) {
        if (!rollout_type_is_new(rollout->actor_types[i])) {
            old++;
            first = rollout->actor_types[i];
        }
    }

    while (first != NULL && old > 1 && found < old &&
           (silo = mirror_next_build(mirror, qvt_slice_text(first->actor_type), &cursor)) != NULL) {
        found = 0;
        for (size_t i = 0; i < rollout->n_actor_types; i++) {
            const rollout_type_message *type = rollout->actor_types[i];
            const qvt_slice actor_type = qvt_slice_text(type->actor_type);
            if (rollout_type_is_new(type)) {
                continue;
            }
            const struct semver *version = mirror_silo_semver(mirror, silo, actor_type);
            if (version != NULL &&
                (type != first || version_key(actor_type, version) !=
                                      version_text_key(actor_type, qvt_slice_text(rollout_target(rollout, type))))) {
                found++;
            }
        }
    }

    for (size_t i = 0; old > 1 && found == old && i < rollout->n_actor_types; i++) {
        rollout->actor_types[i]->required = !rollout_type_is_new(rollout->actor_types[i]);
    }
}

/* The oldest closed rollout after this key, other than the one that changes; NULL: none. */
static const struct image *next_closed_rollout(const struct rollout_draft *edit, qvt_slice after)
{
    const struct batch *batch = edit->draft->batch;
    const struct image *image = mirror_record_after(batch->mirror, RECORD_KIND_ROLLOUT, after);
    for (; image != NULL && image_kind(image) == RECORD_KIND_ROLLOUT;
         image = mirror_record_after(batch->mirror, RECORD_KIND_ROLLOUT, image_key(image))) {
        bool is_this = edit->before != NULL && qvt_slice_equal(image_key(image), image_key(edit->before));
        if (!is_this && !batch_has_overlay(batch, RECORD_KIND_ROLLOUT, image_key(image)) &&
            !rollout_is_open(rollout_state_of(image))) {
            return image;
        }
    }
    return NULL;
}

/* Whether the rollout is the last one of some owner. With needs_silos, some owner must also have a silo on record. */
static bool may_be_rolled_back(const struct mirror *mirror, const struct image *image, bool needs_silos)
{
    const rollout_message *rollout = image_message(image);
    bool is_last = false, has_silos = !needs_silos;
    for (size_t i = 0; !(is_last && has_silos) && i < rollout_owner_count(rollout); i++) {
        const struct owner owner = rollout_owner(rollout, i);
        is_last = is_last || mirror_last_rollout(mirror, owner) == image;
        has_silos = has_silos || owner.kind->has_silos(mirror, owner.name);
    }
    return is_last && has_silos;
}

/* Deletes the oldest closed rollouts while they are too many or too large. The last one of each service and type stays,
 * because somebody may want to roll it back. If bytes are short, it stays only while it has silos. */
static qvt_status purge_closed_rollouts(struct rollout_draft *edit)
{
    const struct mirror *mirror = edit->draft->batch->mirror;
    const uint64_t most_bytes = limits_closed_rollout_bytes(&mirror->limits);
    const uint64_t newest = rollout_draft_next_number(edit) - 1;

    uint32_t closed = rollout_is_open((enum proto_rollout_state)edit->rollout->state) ? 0 : 1;
    uint64_t bytes = 0;
    qvt_slice start = qvt_slice_make(NULL, 0);
    for (const struct image *old = next_closed_rollout(edit, start); old != NULL;
         old = next_closed_rollout(edit, image_key(old))) {
        closed++;
        bytes += image_memory_bytes(old);
    }

    for (const struct image *old = next_closed_rollout(edit, start);
         old != NULL && (closed > mirror->limits.closed_rollouts || bytes > most_bytes);
         old = next_closed_rollout(edit, image_key(old))) {
        if (rollout_last_number(old) != newest && !may_be_rolled_back(mirror, old, bytes > most_bytes)) {
            QVT_TRY(draft_delete(edit->draft, RECORD_KIND_ROLLOUT, image_key(old)));
        }
        closed--;
        bytes -= image_memory_bytes(old);
    }
    return QVT_OK;
}

/* The record of the rollout, which the draft has put. */
static struct image *find_put(const struct rollout_draft *edit)
{
    char key[ROLLOUT_KEY_MAX];
    return draft_own_image(edit->draft, RECORD_KIND_ROLLOUT, rollout_key(key, edit->rollout->number));
}

/* Closes a rollout that `next` replaces. The types that `next` took over stay as the draft has put them. `who` has
 * started `next`. */
static qvt_status close_replaced_rollout(struct rollout_draft *edit, const rollout_message *old,
                                         const rollout_message *next, qvt_slice who)
{
    struct draft *draft = edit->draft;
    char why[512];
    QVT_TRY(rollout_draft_open(edit, batch_rollout(draft->batch, old->number)));
    rollout_draft_set_state(edit, ROLLOUT_STATE_REPLACED);
    edit->rollout->replaced_by = next->number;
    QVT_TRY(put_records(edit, false));

    const struct rollout_words words = rollout_words(next, NULL);
    (void)utf8_format(why, sizeof why, "rollout %" PRIu64 " to %s %s took its place", next->number, words.noun,
                      words.target);
    return audit_put_side_effect(draft, CHANGE_EVENT_ROLLOUT_REPLACED, find_put(edit), who, why);
}

static qvt_status put_rollout(struct rollout_draft *edit, enum proto_change_event event, qvt_slice who)
{
    if (edit->before == NULL) {
        QVT_TRY(rollout_check_first_step(edit));
        QVT_TRY(rollout_check_baselines(edit));
    }
    if (edit->before == NULL && !rollout_has_service(edit->rollout)) {
        require_types(edit->draft->batch->mirror, edit->rollout);
    }

    QVT_TRY(put_records(edit, event == CHANGE_EVENT_ROLLOUT_NOTED));
    for (size_t i = 0; i < edit->replaced_count; i++) {
        struct rollout_draft old;
        rollout_draft_init(&old, edit->draft);
        qvt_status status = close_replaced_rollout(&old, edit->replaced[i], edit->rollout, who);
        rollout_draft_deinit(&old);
        QVT_TRY(status);
    }

    if (event == CHANGE_EVENT_ROLLOUT_NOTED) {
        return QVT_OK;
    }
    return purge_closed_rollouts(edit);
}

qvt_status rollout_draft_put(struct rollout_draft *edit, enum proto_change_event event)
{
    return put_rollout(edit, event, edit->draft->change.who);
}

qvt_status rollout_draft_put_side_effect(struct rollout_draft *edit, enum proto_change_event event, qvt_slice who,
                                         const char *why)
{
    bool was_frozen = edit->before != NULL && rollout_state_of(edit->before) == ROLLOUT_STATE_FROZEN;
    QVT_TRY(put_rollout(edit, event, who));

    struct image *image = find_put(edit);
    QVT_TRY(audit_put_side_effect(edit->draft, event, image, who, why));
    if (rollout_state_of(image) == ROLLOUT_STATE_FROZEN && !was_frozen && event != CHANGE_EVENT_ROLLOUT_FROZEN) {
        return audit_put_by_tracker(edit->draft, CHANGE_EVENT_ROLLOUT_FROZEN, image, edit->rollout->reason);
    }
    return QVT_OK;
}

qvt_status rollout_draft_put_by_tracker(struct rollout_draft *edit, enum proto_change_event event, const char *why)
{
    return rollout_draft_put_side_effect(edit, event, AUDIT_TRACKER, why);
}

qvt_status rollout_draft_commit(struct rollout_draft *edit, enum proto_change_event event, struct proposal *out)
{
    QVT_TRY(rollout_draft_put(edit, event));
    if (event != CHANGE_EVENT_ROLLOUT_NOTED) {
        edit->draft->audit = AUDIT_FIRST;
    }
    return draft_commit(edit->draft, event, out);
}

/* A repeated request is recognised by the first put of its change, which is the rollout. */
qvt_status rollout_begin_write(struct draft *draft, const struct write_meta *meta, struct proposal *out)
{
    qvt_slice request_id = qvt_slice_text(meta->request_id);
    qvt_slice key = qvt_slice_make(NULL, 0);
    if (request_id.len > 0) {
        const struct change *before = batch_request(draft->batch, request_id);
        if (before != NULL && before->put_count > 0) {
            key = image_key(before->puts[0]);
        }
    }

    return draft_begin(draft, meta, RECORD_KIND_ROLLOUT, key, out);
}

qvt_status rollout_check_caller(const struct draft *draft, const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout_owner_count(rollout); i++) {
        QVT_TRY(draft_check_deployer(draft, rollout_owner(rollout, i)));
    }
    return QVT_OK;
}
