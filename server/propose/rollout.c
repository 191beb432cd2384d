/* The commands of rollouts: an operator starts and controls one, and a tracker moves it on.
 *
 * A start checks the request, finds the version that each type comes from, and begins the first step. An operator
 * can then pause, resume, advance, approve, freeze or roll back. A tracker's command names the record that the tracker saw. It makes
 * the plan again and follows it: the share grows, the next step begins, or the rollout stops. rollout_edit.c writes
 * the records.
 *
 * A request is refused if it is invalid, if a type is in another rollout, if the rollout is closed, or if a rollback
 * would strand actors. A tracker's command is skipped without an error if the record has changed, so only one
 * tracker takes each step. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/amount.h"
#include "base/check.h"
#include "base/utf8.h"
#include "server/mirror/version_facts.h"
#include "server/propose/rollout_edit.h"

typedef Quark__Version__V1__RolloutStep step_message;
typedef Quark__Version__V1__StartRolloutRequest start_request;
typedef Quark__Version__V1__ControlRolloutRequest control_request;

/* ---- the request to start ---- */

#define STEPS_MAX 100u
#define STEP_SECONDS_MAX (INT64_C(366) * 86400)

/* The path of a field in an entry of one of the rollout's lists. */
struct rollout_path {
    char text[QVT_ERROR_FIELD_MAX];
};

static struct rollout_path rollout_path(const char *list, size_t index, const char *field)
{
    struct rollout_path path;
    snprintf(path.text, sizeof path.text, "rollout.%s[%zu].%s", list, index, field);
    return path;
}

static qvt_status check_version(const char *text, const char *field, qvt_error *error)
{
    struct semver version;
    const char *why;
    if (text[0] == '\0') {
        return qvt_error_field(error, field, "missing");
    }
    if (semver_parse(&version, qvt_slice_text(text), &why) != QVT_OK) {
        return qvt_error_field(error, field, "\"%s\" is no version: %s", UTF8_SHORT_TEXT(text), why);
    }
    return QVT_OK;
}

static qvt_status check_types(const struct registry_limits *limits, const rollout_message *rollout, qvt_error *error)
{
    if (rollout->n_actor_types == 0) {
        return qvt_error_field(error, "rollout.actor_types", "missing: name at least one actor type");
    }
    QVT_TRY(validate_type_count(rollout->n_actor_types, limits, "rollout.actor_types", error));
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const rollout_type_message *type = rollout->actor_types[i];
        qvt_slice name = qvt_slice_text(type->actor_type);
        struct rollout_path path = rollout_path("actor_types", i, "actor_type");
        QVT_TRY(validate_actor_type(name, path.text, error));
        QVT_TRY(validate_ends(name, path.text, error));
        for (size_t k = 0; k < i; k++) {
            if (strcmp(rollout->actor_types[k]->actor_type, type->actor_type) == 0) {
                return qvt_error_field(error, path.text, "\"%s\" is there twice", UTF8_SHORT_TEXT(type->actor_type));
            }
        }
        if (type->from_version[0] != '\0') {
            path = rollout_path("actor_types", i, "from_version");
            QVT_TRY(check_version(type->from_version, path.text, error));
        }
    }
    return QVT_OK;
}

static qvt_status check_step(const rollout_message *rollout, size_t i, qvt_error *error)
{
    const step_message *step = rollout->steps[i];
    uint32_t before = i == 0 ? 0 : rollout->steps[i - 1]->basis_points;
    struct rollout_path path = rollout_path("steps", i, "basis_points");
    if (step->basis_points == 0 || step->basis_points > ROLLOUT_BASIS_POINTS_ALL) {
        return qvt_error_field(error, path.text, "%s: a step has 0.01%% to 100%%", AMOUNT_PERCENT(step->basis_points));
    }
    if (step->basis_points <= before) {
        return qvt_error_field(error, path.text, "%s: must be more than in the step before, which has %s",
                               AMOUNT_PERCENT(step->basis_points), AMOUNT_PERCENT(before));
    }
    if (i + 1 == rollout->n_steps && step->basis_points != ROLLOUT_BASIS_POINTS_ALL) {
        return qvt_error_field(error, path.text, "%s: the last step must have 100%%",
                               AMOUNT_PERCENT(step->basis_points));
    }
    const Google__Protobuf__Duration *time = step->time;
    path = rollout_path("steps", i, "time");
    if (time != NULL && (time->seconds < 0 || time->nanos < 0 || time->nanos > 999999999)) {
        return qvt_error_field(error, path.text, "%" PRId64 " s %" PRId32 " ns: must not be negative", time->seconds,
                               time->nanos);
    }
    if (time != NULL && time->seconds > STEP_SECONDS_MAX) {
        return qvt_error_field(error, path.text, "%" PRId64 " s: at most %" PRId64 " s, which is 366 days",
                               time->seconds, STEP_SECONDS_MAX);
    }
    return QVT_OK;
}

/* What the request alone tells. INVALID_ARGUMENT. */
static qvt_status rollout_check_request(const struct registry_limits *limits,
                                        const Quark__Version__V1__StartRolloutRequest *request, qvt_error *error)
{
    const rollout_message *rollout = request->rollout;
    if (rollout == NULL) {
        return qvt_error_field(error, "rollout", "missing");
    }
    QVT_TRY(check_version(rollout->target_version, "rollout.target_version", error));
    QVT_TRY(check_types(limits, rollout, error));
    QVT_TRY(validate_count(rollout->n_steps, STEPS_MAX, "steps", "rollout.steps", error));
    for (size_t i = 0; i < rollout->n_steps; i++) {
        QVT_TRY(check_step(rollout, i, error));
    }
    int action = (int)rollout->on_bad_version;
    if (action < 0 || action > QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK) {
        return qvt_error_field(error, "rollout.on_bad_version", "%d: FREEZE or ROLL_BACK", action);
    }
    return QVT_OK;
}

/* FAILED_PRECONDITION STATE_UNREADABLE: a rollback of this type would strand actors. */
static qvt_status rollout_refuse_unreadable(const rollout_message *rollout, size_t index, qvt_error *error)
{
    const rollout_type_message *type = rollout->actor_types[index];
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "STATE_UNREADABLE",
                         "version %s of actor type \"%s\" cannot read the states that version %s saves, so a rollback "
                         "would strand actors; a rollout with one_way goes on all the same",
                         type->from_version, UTF8_SHORT_TEXT(type->actor_type), rollout->target_version);
}

#define STEP_SECONDS_DEFAULT 120

/* ---- the new rollout ---- */

/* An approval stands in place of the time, so such a step has no usual time. */
static step_message *make_step(struct rollout_edit *edit, uint32_t basis_points, Google__Protobuf__Duration *time,
                               bool approval)
{
    step_message *step = rollout_edit_alloc(edit, sizeof *step);
    Google__Protobuf__Duration *usual = time != NULL ? time : rollout_edit_alloc(edit, sizeof *usual);
    if (step == NULL || usual == NULL) {
        return NULL;
    }
    if (time == NULL) {
        google__protobuf__duration__init(usual);
        usual->seconds = approval ? 0 : STEP_SECONDS_DEFAULT;
    }
    quark__version__v1__rollout_step__init(step);
    step->basis_points = basis_points;
    step->time = usual;
    step->approval = approval;
    return step;
}

static qvt_status set_steps(struct rollout_edit *edit, const rollout_message *asked)
{
    static const uint32_t USUAL[] = {100, 500, 2500, ROLLOUT_BASIS_POINTS_ALL};
    size_t count = asked->n_steps == 0 ? sizeof USUAL / sizeof USUAL[0] : asked->n_steps;
    step_message **steps = rollout_edit_alloc(edit, count * sizeof *steps);
    if (steps == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        steps[i] = asked->n_steps == 0 ? make_step(edit, USUAL[i], NULL, false)
                                       : make_step(edit, asked->steps[i]->basis_points, asked->steps[i]->time,
                                                   asked->steps[i]->approval);
        if (steps[i] == NULL) {
            return QVT_NO_MEMORY;
        }
    }
    edit->rollout->steps = steps;
    edit->rollout->n_steps = count;
    return QVT_OK;
}

static qvt_status set_types(struct rollout_edit *edit, const rollout_message *asked)
{
    size_t count = asked->n_actor_types;
    rollout_type_message *types = rollout_edit_alloc(edit, count * sizeof *types);
    rollout_type_message **list = rollout_edit_alloc(edit, count * sizeof *list);
    if (types == NULL || list == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        quark__version__v1__rollout_type__init(&types[i]);
        types[i].actor_type = asked->actor_types[i]->actor_type;
        types[i].from_version = asked->actor_types[i]->from_version;
        list[i] = &types[i];
    }
    edit->rollout->actor_types = list;
    edit->rollout->n_actor_types = count;
    return QVT_OK;
}

static qvt_status make_rollout(struct rollout_edit *edit, const rollout_message *asked)
{
    rollout_message *rollout = rollout_edit_alloc(edit, sizeof *rollout);
    if (rollout == NULL) {
        return QVT_NO_MEMORY;
    }
    quark__version__v1__rollout__init(rollout);
    edit->rollout = rollout;
    rollout->number = rollout_edit_next_number(edit);
    rollout->target_version = asked->target_version;
    rollout->one_way = asked->one_way;
    rollout->require_comparison = asked->require_comparison;
    rollout->on_bad_version = asked->on_bad_version;
    rollout->started_at = &edit->changed_at;
    QVT_TRY(set_steps(edit, asked));
    return set_types(edit, asked);
}

/* ---- the versions that the types come from ---- */

static bool differs(const void *data, const struct semver *version)
{
    return semver_compare(data, version) != 0;
}

static qvt_status refuse_open(const type_state_message *state, qvt_error *error)
{
    (void)qvt_error_set(error, QVT_FAILED_PRECONDITION, "ROLLOUT_OPEN",
                        "actor type \"%s\" is in rollout %" PRIu64 " to version %s: let it end, or roll it back",
                        UTF8_SHORT_TEXT(state->actor_type), state->rollout, state->target_version);
    qvt_error_fact(error, "rollout", "%" PRIu64, state->rollout);
    return QVT_FAILED_PRECONDITION;
}

/* Copies the text, which may belong to the registry. */
static char *copy_text(struct rollout_edit *edit, qvt_slice text)
{
    char *copy = rollout_edit_alloc(edit, text.len + 1);
    return copy == NULL ? NULL : memcpy(copy, text.data, text.len);
}

static bool is_same_version(const char *a, const char *b)
{
    struct semver left;
    struct semver right;
    const char *why;
    return semver_parse(&left, qvt_slice_text(a), &why) == QVT_OK &&
           semver_parse(&right, qvt_slice_text(b), &why) == QVT_OK && semver_compare(&left, &right) == 0;
}

/* Suggests a type that begins like the unknown one, in upper or lower case. */
static qvt_status refuse_unknown(const struct registry *registry, const char *actor_type, size_t index,
                                 qvt_error *error)
{
    struct rollout_path path = rollout_path("actor_types", index, "actor_type");
    size_t cursor = 0, len = strlen(actor_type);
    qvt_slice known;
    while (registry_next_type(registry, &cursor, &known)) {
        if (strncasecmp(actor_type, (const char *)known.data, len < known.len ? len : known.len) == 0) {
            return qvt_error_field(error, path.text, "no silo has the actor type \"%s\"; did you mean \"%s\"?",
                                   UTF8_SHORT_TEXT(actor_type), UTF8_SHORT(known));
        }
    }
    return qvt_error_field(error, path.text,
                           "no silo has the actor type \"%s\"; `qvtctl versions` lists the types. If its silos start "
                           "later, give from_version (--from)",
                           UTF8_SHORT_TEXT(actor_type));
}

static qvt_status find_from_version(struct rollout_edit *edit, size_t i, const struct semver *target, qvt_error *error)
{
    rollout_type_message *type = edit->rollout->actor_types[i];
    const char *current = edit->states[i].current_version;
    struct rollout_path path = rollout_path("actor_types", i, "from_version");
    if (current[0] != '\0' && type->from_version[0] != '\0' && !is_same_version(type->from_version, current)) {
        return qvt_error_field(error, path.text, "\"%s\": the current version of actor type \"%s\" is %s",
                               type->from_version, UTF8_SHORT_TEXT(type->actor_type), current);
    }
    if (current[0] != '\0') {
        type->from_version = edit->states[i].current_version;
    }
    if (type->from_version[0] == '\0') {
        const struct registry *registry = edit->draft->batch->registry;
        if (registry_candidate_count(registry, qvt_slice_text(type->actor_type)) == 0) {
            return refuse_unknown(registry, type->actor_type, i, error);
        }
        qvt_slice found = registry_pick_version(registry, qvt_slice_text(type->actor_type), REGISTRY_PICK_MOST_OFFERED,
                                                differs, target);
        if (found.len == 0) {
            return qvt_error_field(error, path.text,
                                   "missing: actor type \"%s\" has no current version, and no silo offers another "
                                   "version than the target",
                                   UTF8_SHORT_TEXT(type->actor_type));
        }
        type->from_version = copy_text(edit, found);
    }
    return type->from_version == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static qvt_status refuse_same(const rollout_message *rollout, size_t i, qvt_error *error)
{
    return qvt_error_field(error, "rollout.target_version", "\"%s\" is the version that actor type \"%s\" has already",
                           rollout->target_version, UTF8_SHORT_TEXT(rollout->actor_types[i]->actor_type));
}

/* In a single step of 100 %, the current version gets no calls. The baseline is then all that the target can be
 * compared with. */
static qvt_status take_baseline(struct rollout_edit *edit, size_t i, const struct semver *from, qvt_error *error)
{
    const struct rollout_witness *witness = edit->draft->witness;
    rollout_type_message *type = edit->rollout->actor_types[i];
    struct rollout_baseline baseline = {.time_us = 0};
    if (witness != NULL) {
        baseline = witness->baseline(witness->data, qvt_slice_text(type->actor_type), from);
    }
    QVT_TRY(rollout_note_baseline(edit, type, baseline));
    if (edit->rollout->require_comparison && rollout_lacks_control(edit->rollout, type)) {
        return qvt_error_field(error, "rollout.require_comparison",
                               "a single step of 100%% can only be compared with earlier calls, and version %s of "
                               "\"%s\" has reported fewer than %u in the last 10 minutes: add a smaller step",
                               type->from_version, UTF8_SHORT_TEXT(type->actor_type), COMPARISON_CALLS_MIN);
    }
    return QVT_OK;
}

static qvt_status start_type(struct rollout_edit *edit, size_t i, qvt_error *error)
{
    rollout_message *rollout = edit->rollout;
    struct rollout_plan_type facts;
    struct semver target;
    struct semver from;
    const char *why;
    if (edit->states[i].rollout != 0 && edit->states[i].rollout != PLACEMENT_OVERFLOW) {
        return refuse_open(&edit->states[i], error);
    }
    if (semver_parse(&target, qvt_slice_text(rollout->target_version), &why) != QVT_OK) {
        return QVT_INTERNAL;
    }
    QVT_TRY(find_from_version(edit, i, &target, error));
    if (semver_parse(&from, qvt_slice_text(rollout->actor_types[i]->from_version), &why) != QVT_OK ||
        semver_compare(&from, &target) == 0) {
        return refuse_same(rollout, i, error);
    }
    QVT_TRY(rollout_read_type(edit->draft->batch->registry, rollout, i, &facts));
    if ((facts.marks & ROLLOUT_UNREADABLE) != 0 && !rollout->one_way) {
        return rollout_refuse_unreadable(rollout, i, error);
    }
    rollout_type_message *type = rollout->actor_types[i];
    type->silos =
        registry_version_facts(edit->draft->batch->registry, qvt_slice_text(type->actor_type), &target).others.eligible;
    edit->states[i].size = edit->states[i].size > 0 ? edit->states[i].size : type->silos;
    edit->states[i].current_version = type->from_version;
    return take_baseline(edit, i, &from, error);
}

static qvt_status start(struct rollout_edit *edit, const start_request *request, struct proposal *out)
{
    QVT_TRY(make_rollout(edit, request->rollout));
    QVT_TRY(rollout_edit_load_states(edit));
    for (size_t i = 0; i < edit->rollout->n_actor_types; i++) {
        QVT_TRY(start_type(edit, i, edit->draft->error));
    }
    rollout_edit_begin_step(edit, 0);
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_STARTED, out);
}

qvt_status propose_start_rollout(struct draft *draft, const struct command *command, struct proposal *out)
{
    const start_request *request = command->start_rollout;
    const struct write_meta meta = {&request->base, request->request_id, "", request->who, request->why};
    struct rollout_edit edit;
    QVT_TRY(rollout_check_request(&draft->batch->registry->limits, request, draft->error));
    QVT_TRY(rollout_begin_write(draft, &meta, request->rollout->actor_types[0]->actor_type, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    rollout_edit_init(&edit, draft);
    qvt_status status = start(&edit, request, out);
    rollout_edit_deinit(&edit);
    return status;
}

/* ---- after the start ---- */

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

/* A finding stays in the record as accepted. A freeze by hand has nothing to accept. */
static void forget_freeze(struct rollout_edit *edit)
{
    edit->rollout->reason = edit->nothing;
    if (edit->rollout->decision != NULL && (int)edit->rollout->decision->verdict == COMPARISON_STOPPED) {
        edit->rollout->decision = NULL;
    }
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
    forget_freeze(edit);
    if (action == ACTION(ADVANCE)) {
        return take_next_step(edit, out);
    }
    rollout_edit_set_state(edit, ROLLOUT_RUNNING);
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_RESUMED, out);
}

/* A completed rollout can be rolled back while it is the last one of all its types, and while the version before can
 * still read the saved states. */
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

/* Stops the rollout as a finding against the type would. */
static qvt_status freeze(struct rollout_edit *edit, size_t type, char *why, struct proposal *out)
{
    QVT_TRY(rollout_note_finding(edit, type, &(const struct comparison){.verdict = COMPARISON_STOPPED}));
    edit->rollout->reason = why;
    if (edit->rollout->on_bad_version == QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK) {
        return roll_back(edit, out);
    }
    rollout_edit_set_state(edit, ROLLOUT_FROZEN);
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_FROZEN, out);
}

/* Only notes the approval. The trackers end the step when it has its evidence too. */
static qvt_status approve(struct rollout_edit *edit, struct proposal *out)
{
    const rollout_message *rollout = edit->rollout;
    if ((enum rollout_state)rollout->state == ROLLOUT_FROZEN) {
        return qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "CANNOT_APPROVE",
                             "rollout %" PRIu64
                             " is frozen, and an approval does not override that: resume it first, or roll it back",
                             rollout->number);
    }
    if (!rollout_lacks_approval(rollout)) {
        return qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "CANNOT_APPROVE",
                             "rollout %" PRIu64 " is in step %" PRIu32 " of %zu, which needs no approval",
                             rollout->number, rollout->step + 1, rollout->n_steps);
    }
    edit->step_state.approved = true;
    return rollout_edit_commit(edit, CHANGE_ROLLOUT_APPROVED, out);
}

/* Whether the rollout is as the action would leave it. A frozen one stands still already. An approval is repeated also if its
 * step has ended since. */
static bool is_done(const rollout_message *rollout, int action)
{
    enum rollout_state state = (enum rollout_state)rollout->state;
    switch (action) {
    case ACTION(PAUSE): return state == ROLLOUT_PAUSED || state == ROLLOUT_FROZEN;
    case ACTION(RESUME): return state == ROLLOUT_RUNNING;
    case ACTION(ROLL_BACK): return state == ROLLOUT_ROLLED_BACK;
    case ACTION(FREEZE): return state == ROLLOUT_FROZEN || state == ROLLOUT_ROLLED_BACK;
    case ACTION(APPROVE):
        return (state == ROLLOUT_RUNNING || state == ROLLOUT_PAUSED || state == ROLLOUT_COMPLETED) &&
               !rollout_lacks_approval(rollout) && rollout_count_approvals(rollout) > 0;
    default: return false;
    }
}

static qvt_status control(struct rollout_edit *edit, const control_request *request, struct proposal *out)
{
    rollout_message *rollout = edit->rollout;
    int action = (int)request->action;
    size_t type = 0;
    while (strcmp(rollout->actor_types[type]->actor_type, request->actor_type) != 0) {
        type++;
    }
    const char *target = rollout_target(rollout, rollout->actor_types[type]);
    if (request->version[0] != '\0' && !is_same_version(target, request->version)) {
        return qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "OTHER_TARGET",
                             "the last rollout of actor type \"%s\" is number %" PRIu64
                             ", and its target is %s, not %s",
                             UTF8_SHORT_TEXT(request->actor_type), rollout->number, target, request->version);
    }
    if (is_done(rollout, action)) {
        draft_keep(edit->draft, edit->before, out);
        return QVT_OK;
    }
    QVT_TRY(rollout_note_step(edit, ask_witness(edit)));
    if (action == ACTION(ROLL_BACK)) {
        rollout->reason = request->why[0] != '\0' ? request->why : rollout->reason;
        return roll_back(edit, out);
    }
    if (!rollout_is_open((enum rollout_state)rollout->state)) {
        return refuse_closed(rollout, edit->draft->error);
    }
    switch (action) {
    case ACTION(PAUSE):
        rollout_edit_set_state(edit, ROLLOUT_PAUSED);
        return rollout_edit_commit(edit, CHANGE_ROLLOUT_PAUSED, out);
    case ACTION(APPROVE): return approve(edit, out);
    case ACTION(FREEZE): return freeze(edit, type, request->why, out);
    default: return go_on(edit, action, out);
    }
}

static qvt_status check_control(const control_request *request, qvt_error *error)
{
    int action = (int)request->action;
    QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    if (action < ACTION(PAUSE) || action > ACTION(FREEZE)) {
        return qvt_error_field(error, "action", "%d: PAUSE, RESUME, ADVANCE, ROLL_BACK, APPROVE or FREEZE", action);
    }
    if (action == ACTION(FREEZE) && request->why[0] == '\0') {
        return qvt_error_field(error, "why", "missing: a freeze needs a reason");
    }
    return request->version[0] == '\0' ? QVT_OK : check_version(request->version, "version", error);
}

qvt_status propose_control_rollout(struct draft *draft, const struct command *command, struct proposal *out)
{
    const control_request *request = command->control_rollout;
    const struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    int action = (int)request->action;
    struct rollout_edit edit;
    QVT_TRY(check_control(request, draft->error));
    QVT_TRY(rollout_begin_write(draft, &meta, request->actor_type, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    struct image *image = find_rollout(draft->batch, actor_type);
    if (image == NULL) {
        return rollout_refuse_unknown(request->actor_type, draft->error);
    }
    QVT_TRY(rollout_check_caller(draft, image_message(image)));
    if (command->ends_freeze != NULL) {
        *command->ends_freeze =
            (action == ACTION(ADVANCE) || action == ACTION(RESUME)) && rollout_state_of(image) == ROLLOUT_FROZEN;
    }
    rollout_edit_init(&edit, draft);
    qvt_status status = rollout_edit_open(&edit, image);
    status = status == QVT_OK ? draft_match(draft, qvt_slice_text(edit.rollout->etag)) : status;
    status = status == QVT_OK ? control(&edit, request, out) : status;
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
