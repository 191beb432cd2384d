/* Puts back the rollouts about which a store has lost a decision, with the records of their services and actor types. */
#include "base/check.h"
#include "base/message.h"
#include "base/minmax.h"
#include "server/mirror/rollouts/rollout.h"
#include "server/propose/audit.h"
#include "server/propose/recovery/put_back.h"
#include "server/propose/rollouts/owner.h"

/* The highest number that a rollout has taken, and the highest that a rollout or a rollback has taken. */
struct rollout_numbers {
    uint64_t last_rollout;
    uint64_t last;
};

/* The store's record of the same rollout, or NULL. Raises the numbers to those of the store. */
static const struct image *find_stored_rollout(const struct mirror *mirror, uint64_t identity,
                                               struct rollout_numbers *numbers)
{
    const struct image *found = NULL;
    const struct image *image = mirror_first_of_kind(mirror, RECORD_KIND_ROLLOUT);
    for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
        uint64_t number = ((const rollout_message *)image_message(image))->number;
        if (audit_rollout_identity(image_value(image)) == identity) {
            found = image;
        }
        numbers->last_rollout = max_u64(numbers->last_rollout, number);
        numbers->last = max_u64(numbers->last, rollout_last_number(image));
    }
    return found;
}

static bool is_undone(const struct image *rollout)
{
    return ((const rollout_message *)image_message(rollout))->undone;
}

/* Whether the store's record of the rollout stays as it is. A rollback is final, but an undo may become a rollback.
 * A rollout that nobody stopped keeps the steps that it has taken since, unless it lacks an operator's approval,
 * advance or skip. */
static bool is_rollout_settled(const struct lost_rollout *lost, const struct image *stored_image)
{
    const struct image *known_image = lost->image;
    enum proto_rollout_state known = rollout_state_of(known_image), stored = rollout_state_of(stored_image);
    if (known == ROLLOUT_STATE_RUNNING && stored == ROLLOUT_STATE_RUNNING) {
        const rollout_message *before = image_message(known_image), *now = image_message(stored_image);
        const bool lacks_approval = rollout_count_approvals(now) < rollout_count_approvals(before);
        const bool lacks_advance = lost->trail.lacks_advance && now->step < before->step;
        const bool lacks_skip = !lost->keeps_skip && now->skipped != before->skipped;
        return !lacks_approval && !lacks_advance && !lacks_skip;
    }
    if (known == ROLLOUT_STATE_ROLLED_BACK && is_undone(stored_image)) {
        return is_undone(known_image);
    }

    bool went_on = known == ROLLOUT_STATE_RUNNING || known == ROLLOUT_STATE_COMPLETED;
    return stored == ROLLOUT_STATE_ROLLED_BACK || (went_on && !rollout_is_open(stored));
}

/* Gives the rollout and its rollback their old numbers, or new ones if the store has given these again. */
static void number_rollout(rollout_message *rollout, const struct image *stored, struct rollout_numbers *numbers)
{
    if (stored != NULL) {
        rollout->number = ((const rollout_message *)image_message(stored))->number;
    } else {
        if (rollout->number <= numbers->last_rollout) {
            rollout->number = numbers->last + 1;
        }
        numbers->last_rollout = rollout->number;
    }
    numbers->last = max_u64(numbers->last, rollout->number);

    if (rollout->rolled_back_as != 0) {
        numbers->last = max_u64(rollout->rolled_back_as, numbers->last + 1);
        rollout->rolled_back_as = numbers->last;
    }
}

/* Adds the types that have joined the store's record of the rollout since the loss. */
static qvt_status keep_joined_types(struct draft *draft, rollout_message *rollout, const rollout_message *stored)
{
    size_t count = rollout->n_actor_types;
    rollout_type_message **types = arena_alloc(&draft->batch->memory, (count + stored->n_actor_types) * sizeof *types);
    if (types == NULL) {
        return QVT_NO_MEMORY;
    }

    memcpy(types, rollout->actor_types, count * sizeof *types);
    for (size_t i = 0; i < stored->n_actor_types; i++) {
        if (rollout_find_type(rollout, qvt_slice_text(stored->actor_types[i]->actor_type)) == NULL) {
            types[count++] = stored->actor_types[i];
        }
    }

    rollout->actor_types = types;
    rollout->n_actor_types = count;
    return QVT_OK;
}

/* Returns the owner's last rollout if it has the target of this rejection and is open or complete. Otherwise NULL. */
static struct image *find_retry(const struct draft *draft, const rollout_message *rejection, struct owner owner)
{
    struct image *last = batch_last_rollout(draft->batch, owner);
    const bool is_retry =
        last != NULL && rollout_state_of(last) != ROLLOUT_STATE_ROLLED_BACK &&
        rollout_state_of(last) != ROLLOUT_STATE_REPLACED &&
        rollout_find_transition(image_message(last), owner).target == rollout_find_transition(rejection, owner).target;
    return is_retry && draft_own_image(draft, RECORD_KIND_ROLLOUT, image_key(last)) == NULL ? last : NULL;
}

static qvt_status put_retry(struct rollout_draft *edit, const rollout_message *rejection, uint64_t rolled_back_as)
{
    static char why[] = "the target was rejected before, and the store had lost that";
    char room[ROLLOUT_KEY_MAX];
    struct draft *draft = edit->draft;
    const qvt_slice key = rollout_key(room, edit->rollout->number);

    rollout_draft_set_state(edit, ROLLOUT_STATE_ROLLED_BACK);
    edit->rollout->rolled_back_as = rolled_back_as;
    edit->rollout->absolute = rejection->absolute;
    edit->rollout->reason = why;
    edit->changed_at = timestamp_of(draft->now_us);
    edit->rollout->changed_at = &edit->changed_at;

    QVT_TRY(draft_put_message(draft, RECORD_KIND_ROLLOUT, RECORD_FIELD_ROLLOUT, key, &edit->rollout->base));
    QVT_TRY(owners_apply_rollout(draft, edit->rollout, LINEUP_PUT_ALWAYS));
    return audit_put_by_tracker(draft, CHANGE_EVENT_ROLLOUT_ROLLED_BACK,
                                draft_own_image(draft, RECORD_KIND_ROLLOUT, key), why);
}

/* Rolls back a rollout that could start only because the store had lost the rejection of its target. */
static qvt_status roll_back_retry(struct draft *draft, struct image *retry, const rollout_message *rejection,
                                  struct rollout_numbers *numbers)
{
    struct rollout_draft edit;
    rollout_draft_init(&edit, draft);
    qvt_status status = rollout_draft_open(&edit, retry);
    if (status == QVT_OK) {
        numbers->last++;
        status = put_retry(&edit, rejection, numbers->last);
    }
    rollout_draft_deinit(&edit);
    return status;
}

/* Lets the service or the actor type reject the rollout's target again, if its record does not do that yet. */
static qvt_status put_rejection(struct draft *draft, const rollout_message *rollout, struct owner owner,
                                struct rollout_numbers *numbers)
{
    const struct image *stored = draft_image(draft, owner.kind->record_kind, owner.name);
    const struct transition transition = rollout_find_transition(rollout, owner);
    if (stored == NULL || owner.kind->rejects(stored, transition.target)) {
        return QVT_OK;
    }

    struct image *retry = find_retry(draft, rollout, owner);
    if (retry == NULL) {
        return owner_writer(owner)->apply_rollout(draft, rollout, &transition, LINEUP_PUT_ALWAYS);
    }
    if (audit_rollout_is_automatic(image_value(retry))) {
        return roll_back_retry(draft, retry, rollout, numbers);
    }
    return QVT_OK;
}

/* Puts the rollout's service, or the states of its types. */
static qvt_status put_owners(struct draft *draft, const struct lost_rollout *lost, const rollout_message *rollout,
                             bool is_followed, struct rollout_numbers *numbers)
{
    for (size_t i = 0; i < rollout_owner_count(rollout); i++) {
        const struct transition transition = rollout_transition(rollout, i);
        QVT_TRY(owner_writer(transition.owner)->put_back(draft, lost, rollout, &transition, is_followed));
    }

    const struct image *owner;
    size_t cursor = 0;
    while ((owner = table_next(&lost->rejections.table, &cursor)) != NULL) {
        qvt_status status = put_rejection(draft, rollout, owner_of_record(owner), numbers);
        /* A type with too many versions must not keep the other decisions from coming back. */
        if (status != QVT_OK && status != QVT_RESOURCE_EXHAUSTED) {
            return status;
        }
    }
    return QVT_OK;
}

static qvt_status put_rollout(struct draft *draft, const struct lost_rollout *lost, struct rollout_numbers *numbers)
{
    char key[ROLLOUT_KEY_MAX];
    enum proto_rollout_state phase = rollout_state_of(lost->image);
    const struct image *stored = find_stored_rollout(draft->batch->mirror, lost->identity, numbers);
    if (stored != NULL && is_rollout_settled(lost, stored)) {
        return QVT_OK;
    }

    rollout_message *rollout = message_clone(&draft->batch->memory, image_message(lost->image));
    if (rollout == NULL) {
        return QVT_NO_MEMORY;
    }
    if (stored != NULL) {
        QVT_TRY(keep_joined_types(draft, rollout, image_message(stored)));
    }
    if (lost->keeps_skip && rollout_is_open(phase)) {
        rollout->skipped = stored != NULL && ((const rollout_message *)image_message(stored))->skipped;
    }
    number_rollout(rollout, stored, numbers);

    bool is_followed = lost->is_followed;
    for (size_t i = 0; !is_followed && i < rollout_owner_count(rollout); i++) {
        const uint64_t open = draft_open_number(draft, rollout_owner(rollout, i));
        is_followed = open != 0 && open != rollout->number;
    }
    if (is_followed && rollout_is_open(phase)) {
        return QVT_OK;
    }

    /* With a new number, the record would seem newer than the rollout that follows it. */
    if (stored != NULL || !is_followed) {
        QVT_TRY(draft_put_message(draft, RECORD_KIND_ROLLOUT, RECORD_FIELD_ROLLOUT, rollout_key(key, rollout->number),
                                  &rollout->base));
    }
    return put_owners(draft, lost, rollout, is_followed, numbers);
}

qvt_status put_rollouts(struct draft *draft, const struct lost_rollouts *lost)
{
    struct rollout_numbers numbers = {0, 0};
    for (size_t i = 0; i < lost->count; i++) {
        QVT_TRY(put_rollout(draft, &lost->items[i], &numbers));
    }
    return QVT_OK;
}
