#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/rollout_edit.h"
#include "server/mirror/version_facts.h"

#define STEP_SECONDS_DEFAULT 120

typedef Quark__Version__V1__StartRolloutRequest start_request;
typedef Quark__Version__V1__RolloutType type_message;
typedef Quark__Version__V1__RolloutStep step_message;

/* ---- the new rollout ---- */

static step_message *make_step(struct rollout_edit *edit, uint32_t basis_points, Google__Protobuf__Duration *time)
{
    step_message *step = rollout_edit_alloc(edit, sizeof *step);
    Google__Protobuf__Duration *usual = time != NULL ? time : rollout_edit_alloc(edit, sizeof *usual);
    if (step == NULL || usual == NULL) {
        return NULL;
    }
    if (time == NULL) {
        google__protobuf__duration__init(usual);
        usual->seconds = STEP_SECONDS_DEFAULT;
    }
    quark__version__v1__rollout_step__init(step);
    step->basis_points = basis_points;
    step->time = usual;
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
        steps[i] = asked->n_steps == 0 ? make_step(edit, USUAL[i], NULL)
                                       : make_step(edit, asked->steps[i]->basis_points, asked->steps[i]->time);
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
    type_message *types = rollout_edit_alloc(edit, count * sizeof *types);
    type_message **list = rollout_edit_alloc(edit, count * sizeof *list);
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
    type_message *type = edit->rollout->actor_types[i];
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

/* In a single step of 100 %, the current version gets no calls. The baseline is then all that the target can be compared with. */
static qvt_status take_baseline(struct rollout_edit *edit, size_t i, const struct semver *from, qvt_error *error)
{
    const struct rollout_witness *witness = edit->draft->witness;
    type_message *type = edit->rollout->actor_types[i];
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
    type_message *type = rollout->actor_types[i];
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
