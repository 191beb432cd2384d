/* What becomes of a rollout after its start: by its operators, and by the trackers. */
#include <inttypes.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/rollout_edit.h"
#include "server/mirror/version_facts.h"

typedef Quark__Version__V1__ControlRolloutRequest control_request;

#define ACTION(name) QUARK__VERSION__V1__ROLLOUT_ACTION__ROLLOUT_ACTION_##name

/* The newest rollout of the type as the batch leaves it; NULL: it never had one. */
static struct image *find_rollout(const struct batch *batch, qvt_slice actor_type)
{
    struct image *last = registry_last_rollout(batch->registry, actor_type);
    last = last == NULL ? NULL : batch_image(batch, RECORD_ROLLOUT, image_key(last));
    size_t cursor = 0;
    const struct overlay *overlay;
    while ((overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        if (overlay->name.kind == RECORD_ROLLOUT && overlay->image != NULL &&
            rollout_has_type(overlay->image, actor_type) &&
            (last == NULL || qvt_slice_compare(overlay->name.key, image_key(last)) > 0)) {
            last = overlay->image;
        }
    }
    return last;
}

static const struct rollout_evidence *ask_witness(const struct rollout_edit *edit)
{
    const struct rollout_witness *witness = edit->draft->witness;
    return witness == NULL ? NULL : witness->evidence(witness->data, edit->rollout);
}

/* After the last step the rollout is complete. */
static qvt_status take_next_step(struct rollout_edit *edit, struct proposal *out)
{
    uint32_t next = edit->rollout->step + 1;
    rollout_edit_begin_step(edit, next);
    return rollout_edit_commit(edit, next == edit->rollout->n_steps ? CHANGE_ROLLOUT_COMPLETED : CHANGE_ROLLOUT_STEPPED,
                               out);
}

/* ---- operators ---- */

static qvt_status refuse_closed(const rollout_message *rollout, qvt_error *error)
{
    bool was_completed = rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_COMPLETED;
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "ROLLOUT_CLOSED", "rollout %" PRIu64 " %s already",
                         rollout->number, was_completed ? "is complete" : "was rolled back");
}

/* Resumes or advances the rollout, unless a rollback would then strand actors. */
static qvt_status go_on(struct rollout_edit *edit, int action, struct proposal *out)
{
    const rollout_message *rollout = edit->rollout;
    for (size_t i = 0; !rollout->one_way && i < rollout->n_actor_types; i++) {
        struct rollout_plan_type type;
        QVT_TRY(rollout_read_type(edit->draft->batch->registry, rollout, i, &type));
        if ((type.marks & ROLLOUT_UNREADABLE) != 0) {
            return rollout_refuse_unreadable(rollout, i, edit->draft->error);
        }
    }
    if (action == ACTION(ADVANCE)) {
        return take_next_step(edit, out);
    }
    rollout_edit_set_state(edit, ROLLOUT_RUNNING);
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_RESUMED, out);
}

/* A completed rollout can be rolled back while it is the last one of all its types, and while the version before can still read
 * the saved states. */
static qvt_status check_completed(const struct rollout_edit *edit, qvt_error *error)
{
    const rollout_message *rollout = edit->rollout;
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const Quark__Version__V1__RolloutType *type = rollout->actor_types[i];
        qvt_slice actor_type = qvt_slice_text(type->actor_type);
        struct semver from;
        const char *why;
        if (find_rollout(edit->draft->batch, actor_type) != edit->before) {
            return qvt_error_set(error, QVT_FAILED_PRECONDITION, "ROLLOUT_CLOSED",
                                 "actor type \"%s\" has had another rollout since rollout %" PRIu64
                                 "; to go back, start a rollout to the version before",
                                 UTF8_SHORT_TEXT(type->actor_type), rollout->number);
        }
        if (semver_parse(&from, qvt_slice_text(type->from_version), &why) != QVT_OK) {
            return QVT_DATA_LOSS;
        }
        struct version_facts facts = registry_version_facts(edit->draft->batch->registry, actor_type, &from);
        if (edit->states[i].rollout == PLACEMENT_OVERFLOW && facts.silos.living == 0) {
            return qvt_error_set(
                error, QVT_FAILED_PRECONDITION, "ROLLOUT_CLOSED",
                "no silo has version %s of \"%s\", so the overflow to version %s would get all actors; to "
                "stop that version, start a rollout to it and roll that one back",
                type->from_version, UTF8_SHORT_TEXT(type->actor_type), edit->states[i].target_version);
        }
        if (!version_schema_reads(&facts.schema, edit->states[i].state_floor)) {
            return qvt_error_set(
                error, QVT_FAILED_PRECONDITION, "STATE_UNREADABLE",
                "version %s of actor type \"%s\" cannot read states of schema %" PRIu32
                ", which the type has now; to roll back all the same, lower the type's state floor first",
                type->from_version, UTF8_SHORT_TEXT(type->actor_type), edit->states[i].state_floor);
        }
    }
    return QVT_OK;
}

static qvt_status roll_back(struct rollout_edit *edit, struct proposal *out)
{
    if (!rollout_is_open((enum rollout_state)edit->rollout->state)) {
        QVT_TRY(check_completed(edit, edit->draft->error));
    }
    QVT_TRY(rollout_edit_roll_back(edit));
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_ROLLED_BACK, out);
}

/* Whether the rollout is as the action would leave it. A frozen one stands still already. */
static bool is_done(enum rollout_state state, int action)
{
    return (action == ACTION(PAUSE) && (state == ROLLOUT_PAUSED || state == ROLLOUT_FROZEN)) ||
           (action == ACTION(RESUME) && state == ROLLOUT_RUNNING) ||
           (action == ACTION(ROLL_BACK) && state == ROLLOUT_ROLLED_BACK);
}

static qvt_status control(struct rollout_edit *edit, int action, struct proposal *out)
{
    enum rollout_state state = (enum rollout_state)edit->rollout->state;
    if (is_done(state, action)) {
        draft_keep(edit->draft, edit->before, out);
        return QVT_OK;
    }
    QVT_TRY(rollout_note_step(edit, ask_witness(edit)));
    if (action == ACTION(ROLL_BACK)) {
        return roll_back(edit, out);
    }
    if (!rollout_is_open(state)) {
        return refuse_closed(edit->rollout, edit->draft->error);
    }
    if (action == ACTION(PAUSE)) {
        rollout_edit_set_state(edit, ROLLOUT_PAUSED);
        return rollout_edit_commit(edit, CHANGE_ROLLOUT_PAUSED, out);
    }
    return go_on(edit, action, out);
}

qvt_status propose_control_rollout(struct draft *draft, const struct command *command, struct proposal *out)
{
    const control_request *request = command->control_rollout;
    const struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    int action = (int)request->action;
    struct rollout_edit edit;
    QVT_TRY(validate_actor_type(actor_type, "actor_type", draft->error));
    if (action < ACTION(PAUSE) || action > ACTION(ROLL_BACK)) {
        return qvt_error_field(draft->error, "action", "%d: PAUSE, RESUME, ADVANCE or ROLL_BACK", action);
    }
    QVT_TRY(rollout_begin_write(draft, &meta, request->actor_type, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    struct image *image = find_rollout(draft->batch, actor_type);
    if (image == NULL) {
        return rollout_refuse_unknown(request->actor_type, draft->error);
    }
    if (command->ends_freeze != NULL) {
        *command->ends_freeze =
            (action == ACTION(ADVANCE) || action == ACTION(RESUME)) && rollout_state_of(image) == ROLLOUT_FROZEN;
    }
    rollout_edit_init(&edit, draft);
    qvt_status status = rollout_edit_open(&edit, image);
    status = status == QVT_OK ? draft_match(draft, qvt_slice_text(edit.rollout->etag)) : status;
    status = status == QVT_OK ? control(&edit, action, out) : status;
    rollout_edit_deinit(&edit);
    return status;
}

/* ---- trackers ---- */

static qvt_status stop(struct rollout_edit *edit, const struct rollout_plan *plan,
                       const struct rollout_evidence *evidence, struct proposal *out)
{
    const struct verdict *verdict = &evidence->types[plan->type].verdict;
    struct comparison finding = plan->objection == ROLLOUT_WORSE ? verdict->reason : verdict->step;
    const char *why = "the target version is worse than the current one";
    if (plan->objection == ROLLOUT_CRASHES) {
        finding.verdict = COMPARISON_CRASHES;
        why = "silos of the target version crash";
    } else if (plan->objection == ROLLOUT_UNREADABLE) {
        why = "the current version cannot read the states that the target saves";
    }
    edit->draft->change.why = qvt_slice_text(why);
    QVT_TRY(rollout_note_finding(edit, plan->type, plan->objection == ROLLOUT_UNREADABLE ? NULL : &finding));
    if (plan->next == ROLLOUT_ROLLS_BACK) {
        return roll_back(edit, out);
    }
    rollout_edit_set_state(edit, ROLLOUT_FROZEN);
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_FROZEN, out);
}

static qvt_status follow_plan(struct rollout_edit *edit, const struct rollout_plan *plan,
                              const struct rollout_evidence *evidence, struct proposal *out)
{
    edit->draft->change.who = qvt_slice_text("qvtd");
    QVT_TRY(rollout_note_step(edit, evidence));
    if (plan->next == ROLLOUT_FREEZES || plan->next == ROLLOUT_ROLLS_BACK) {
        return stop(edit, plan, evidence, out);
    }
    if (plan->next == ROLLOUT_STEPS) {
        edit->draft->change.why = qvt_slice_text("the step is over");
        return take_next_step(edit, out);
    }
    if (plan->next == ROLLOUT_GROWS) {
        edit->step_state.passed = true;
        edit->step_state.basis_points = plan->basis_points;
    }
    QVT_TRY(rollout_note_suspicions(edit, evidence));
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_NOTED, out);
}

/* The tracker saw that something is due. The plan is made again here, on the newest silos and calls. */
static qvt_status move(struct rollout_edit *edit, struct proposal *out)
{
    const struct rollout_evidence *evidence = ask_witness(edit);
    struct rollout_view view;
    qvt_status status = rollout_view_init(&view, edit->draft->batch->registry, edit->rollout, evidence);
    rollout_view_deinit(&view);
    QVT_TRY(status);
    if (evidence == NULL || (view.plan.next == ROLLOUT_STAYS && !view.has_news)) {
        draft_keep(edit->draft, edit->before, out);
        return QVT_OK;
    }
    return follow_plan(edit, &view.plan, evidence, out);
}

qvt_status propose_move_rollout(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct rollout_move *move_asked = &command->move_rollout;
    char key[ROLLOUT_KEY_MAX];
    struct image *image = batch_image(draft->batch, RECORD_ROLLOUT, rollout_key(key, move_asked->number));
    struct rollout_edit edit;
    if (image == NULL || image_origin(image).revision != move_asked->mod_revision) {
        draft_keep(draft, image, out);
        return QVT_OK;
    }
    rollout_edit_init(&edit, draft);
    qvt_status status = rollout_edit_open(&edit, image);
    status = status == QVT_OK ? move(&edit, out) : status;
    rollout_edit_deinit(&edit);
    return status;
}
