/* Starts rollouts. docs/reference/releases.md has the rules.
 *
 * StartRollout checks the request, and makes a rollout without types. Each named type then joins it with the version
 * that it comes from. With whole_build, the other new versions of the target's silos join too. type_rollout.c uses the same
 * two steps for rollouts that start by themselves. Nothing changes if the types have the target already, or are on
 * their way to it, or if they are all new.
 *
 * If the request names a service, service.c makes the rollout.
 *
 * A request is refused if it is invalid, if a type is in another rollout that is not to be replaced, if a version
 * cannot read saved states, if callers would be cut off, or if the caller may not roll out one of the types. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/amount.h"
#include "base/check.h"
#include "base/message.h"
#include "base/utf8.h"
#include "server/mirror/build.h"
#include "server/mirror/rollout_silos.h"
#include "server/propose/rollout_draft.h"

typedef Quark__Version__V1__RolloutStep step_message;
typedef Quark__Version__V1__StartRolloutRequest start_request;

/* ---- the request to start ---- */

#define STEPS_MAX 100u
#define STEP_SECONDS_MAX (INT64_C(366) * 86400)

/* The path of a field in an entry of one of the rollout's lists. */
struct rollout_path {
    char text[QVT_ERROR_FIELD_MAX];
};

static struct rollout_path rollout_path(const char *root, const char *list, size_t index, const char *field)
{
    struct rollout_path path;
    snprintf(path.text, sizeof path.text, "%s.%s[%zu].%s", root, list, index, field);
    return path;
}

qvt_status rollout_check_version(const char *text, const char *field, qvt_error *error)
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
        struct rollout_path path = rollout_path("rollout", "actor_types", i, "actor_type");
        QVT_TRY(validate_actor_type(name, path.text, error));
        QVT_TRY(validate_ends(name, path.text, error));
        for (size_t k = 0; k < i; k++) {
            if (strcmp(rollout->actor_types[k]->actor_type, type->actor_type) == 0) {
                return qvt_error_field(error, path.text, "\"%s\" is there twice", UTF8_SHORT_TEXT(type->actor_type));
            }
        }
        if (type->from_version[0] != '\0') {
            path = rollout_path("rollout", "actor_types", i, "from_version");
            QVT_TRY(rollout_check_version(type->from_version, path.text, error));
        }
        if (type->target_version[0] != '\0') {
            path = rollout_path("rollout", "actor_types", i, "target_version");
            QVT_TRY(rollout_check_version(type->target_version, path.text, error));
        }
    }
    return QVT_OK;
}

static qvt_status check_step(const char *root, const rollout_message *rollout, size_t i, qvt_error *error)
{
    const step_message *step = rollout->steps[i];
    uint32_t before = i == 0 ? 0 : rollout->steps[i - 1]->basis_points;
    struct rollout_path path = rollout_path(root, "steps", i, "basis_points");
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
    path = rollout_path(root, "steps", i, "time");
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

/* root: the path of the message that has the steps. */
static qvt_status check_steps(const char *root, const rollout_message *rollout, qvt_error *error)
{
    struct rollout_path path;
    snprintf(path.text, sizeof path.text, "%s.steps", root);
    QVT_TRY(validate_count(rollout->n_steps, STEPS_MAX, "steps", path.text, error));
    for (size_t i = 0; i < rollout->n_steps; i++) {
        QVT_TRY(check_step(root, rollout, i, error));
    }
    int action = (int)rollout->on_bad_version;
    if (action < 0 || action > QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK) {
        snprintf(path.text, sizeof path.text, "%s.on_bad_version", root);
        return qvt_error_field(error, path.text, "%d: FREEZE or ROLL_BACK", action);
    }
    return QVT_OK;
}

qvt_status policy_check_steps(const Quark__Version__V1__Policy *whole, qvt_error *error)
{
    const rollout_policy_message *policy = whole->rollout;
    const rollout_message rollout = {
        .steps = policy->steps, .n_steps = policy->n_steps, .on_bad_version = policy->on_bad_version};
    if (policy->max_load != 0 && !(policy->max_load >= 2 && policy->max_load <= 100)) {
        return qvt_error_field(error, "policy.rollout.max_load", "%g: from 2 to 100", policy->max_load);
    }
    if (policy->n_steps == 0 && whole->service[0] == '\0' && !policy->keep_current && policy->max_load == 0) {
        return qvt_error_field(error, "policy.rollout.steps", "missing: give at least one step, or leave rollout out");
    }
    QVT_TRY(rollout_check_tolerance(policy->tolerate, "policy.rollout", error));
    return check_steps("policy.rollout", &rollout, error);
}

/* Validates the request. *service is the service that it means, or NULL if it is about actor types. */
static qvt_status check_request(const struct registry *registry, const start_request *request,
                                const struct registry_service **service, qvt_error *error)
{
    const rollout_message *rollout = request->rollout;
    if (rollout == NULL) {
        return qvt_error_field(error, "rollout", "missing");
    }
    if (rollout->n_actor_types > 0) {
        QVT_TRY(registry_service_meant(registry, qvt_slice_text(rollout->actor_types[0]->actor_type), service, error));
    }
    if (*service == NULL || rollout->target_version[0] == '\0') {
        QVT_TRY(rollout_check_version(rollout->target_version, "rollout.target_version", error));
    }
    if (*service != NULL && rollout->n_actor_types > 1) {
        return qvt_error_field(error, "rollout.actor_types",
                               "name only the service \"%s\": its rollout takes all types of the build",
                               UTF8_SHORT((*service)->name));
    }
    QVT_TRY(check_types(&registry->limits, rollout, error));
    QVT_TRY(rollout_check_tolerance(rollout->tolerate, "rollout", error));
    return check_steps("rollout", rollout, error);
}

/* ---- the new rollout ---- */

#define STEP_SECONDS_DEFAULT 120

/* Copies a step, and fills in its default time. For a step with an approval, that time is 0. */
static step_message *make_step(struct rollout_draft *edit, const step_message *asked)
{
    step_message *step = rollout_draft_alloc(edit, sizeof *step);
    Google__Protobuf__Duration *time = rollout_draft_alloc(edit, sizeof *time);
    if (step == NULL || time == NULL) {
        return NULL;
    }
    google__protobuf__duration__init(time);
    time->seconds = asked->approval ? 0 : STEP_SECONDS_DEFAULT;
    quark__version__v1__rollout_step__init(step);
    step->basis_points = asked->basis_points;
    step->approval = asked->approval;
    step->time = asked->time != NULL ? asked->time : time;
    return step;
}

static qvt_status set_steps(struct rollout_draft *edit, const rollout_message *asked)
{
    static const step_message USUAL[] = {
        {.basis_points = 100}, {.basis_points = 500}, {.basis_points = 2500}, {.basis_points = 10000}};
    size_t count = asked->n_steps == 0 ? sizeof USUAL / sizeof USUAL[0] : asked->n_steps;
    step_message **steps = rollout_draft_alloc(edit, count * sizeof *steps);
    if (steps == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        steps[i] = make_step(edit, asked->n_steps == 0 ? &USUAL[i] : asked->steps[i]);
        if (steps[i] == NULL) {
            return QVT_NO_MEMORY;
        }
    }
    edit->rollout->steps = steps;
    edit->rollout->n_steps = count;
    return QVT_OK;
}

qvt_status rollout_start_empty(struct rollout_draft *edit, const rollout_message *asked)
{
    rollout_message *rollout = rollout_draft_alloc(edit, sizeof *rollout);
    if (rollout == NULL) {
        return QVT_NO_MEMORY;
    }
    quark__version__v1__rollout__init(rollout);
    edit->rollout = rollout;
    rollout->number = rollout_draft_next_number(edit);
    rollout->target_version = asked->target_version;
    rollout->one_way = asked->one_way;
    rollout->require_comparison = asked->require_comparison;
    rollout->tolerate = asked->tolerate;
    rollout->on_bad_version = asked->on_bad_version;
    rollout->whole_build = asked->whole_build;
    rollout->automatic = edit->freezes_if_refused;
    rollout->started_at = &edit->changed_at;
    QVT_TRY(set_steps(edit, asked));
    rollout_draft_begin_step(edit, 0);
    return QVT_OK;
}

/* ---- a type joins ---- */

qvt_status rollout_carry_crashes(struct rollout_draft *edit, const struct build *build)
{
    if (build == NULL || !build_was_given_up(build) || build_record_of(build)->crashes->count == 0) {
        return QVT_OK;
    }
    edit->rollout->crashes = message_clone(&edit->arena, &build_record_of(build)->crashes->base);
    return edit->rollout->crashes == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static struct version_facts facts_of(const struct rollout_draft *edit, const rollout_message *rollout,
                                     const rollout_type_message *type, enum rollout_side side)
{
    return rollout_side_facts(edit->draft->batch->registry, rollout, type, side);
}

qvt_status rollout_refuse_unreadable(const rollout_message *rollout, size_t index, qvt_error *error)
{
    const rollout_type_message *type = rollout->actor_types[index];
    const struct rollout_words words = rollout_words(rollout, type);
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "STATE_UNREADABLE",
                         "%s %s of actor type \"%s\" cannot read the states that %s %s saves, so a rollback "
                         "would strand actors; a rollout with one_way goes on all the same",
                         words.noun, words.from, UTF8_SHORT_TEXT(type->actor_type), words.noun, words.target);
}

static struct version_schema schema_of(const struct rollout_draft *edit, const rollout_type_message *type,
                                       const struct silo_view_version *offer)
{
    if (!offer->has_schema) {
        return facts_of(edit, edit->rollout, type, ROLLOUT_SIDE_TARGET).schema;
    }
    return (struct version_schema){true, offer->schema.reads_min, offer->schema.reads_max, offer->schema.writes};
}

/* Refuses if the new target cannot read the states that the target of the replaced rollout has saved. */
static qvt_status check_replaced(const struct rollout_draft *edit, const rollout_type_message *type,
                                 const struct silo_view_version *offer, const rollout_message *replaced,
                                 qvt_error *error)
{
    const struct version_schema schema = schema_of(edit, type, offer);
    const struct rollout_words words = rollout_words(edit->rollout, type);
    const rollout_type_message *old = rollout_find_type(replaced, offer->actor_type);
    if (old == NULL ||
        version_schema_reads(&schema, facts_of(edit, replaced, old, ROLLOUT_SIDE_TARGET).schema.writes)) {
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "STATE_UNREADABLE",
                         "%s %s of actor type \"%s\" cannot read the states that %s %s saves, which is the "
                         "target of rollout %" PRIu64,
                         words.noun, words.target, UTF8_SHORT_TEXT(type->actor_type), words.noun,
                         rollout_words(replaced, old).target, replaced->number);
}

static qvt_status check_states(const struct rollout_draft *edit, size_t i, const struct silo_view_version *offer,
                               qvt_error *error)
{
    const rollout_type_message *type = edit->rollout->actor_types[i];
    const struct version_schema before = facts_of(edit, edit->rollout, type, ROLLOUT_SIDE_CURRENT).schema;
    if (!edit->rollout->one_way && !version_schema_reads(&before, schema_of(edit, type, offer).writes)) {
        return rollout_refuse_unreadable(edit->rollout, i, error);
    }
    for (size_t k = 0; k < edit->replaced_count; k++) {
        QVT_TRY(check_replaced(edit, type, offer, edit->replaced[k], error));
    }
    return QVT_OK;
}

static qvt_status check_type(const struct rollout_draft *edit, size_t i, const struct silo_view_version *offer,
                             qvt_error *error)
{
    const struct rollout_witness *witness = edit->draft->witness;
    QVT_TRY(check_states(edit, i, offer, error));
    return witness == NULL || witness->check_callers == NULL
               ? QVT_OK
               : witness->check_callers(witness->data, offer->actor_type, offer->text, error);
}

/* The build that has the most actors of the rollout's service, the target aside. NULL: there is none. */
static build_message *find_busiest_build(const struct rollout_draft *edit)
{
    const service_message *service = draft_service(edit->draft, qvt_slice_text(edit->rollout->service));
    build_message *busiest = NULL;
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        build_message *build = service->builds[i];
        if (build->key != edit->rollout->target_build->key && build->slots > (busiest == NULL ? 0 : busiest->slots)) {
            busiest = build;
        }
    }
    return busiest;
}

/* The baseline of another build than the current one. It says nothing about speed, because that build may be quick only
 * by failing. */
static struct rollout_baseline baseline_of_build(const struct rollout_draft *edit, const rollout_type_message *type,
                                                 build_message *build)
{
    const struct rollout_witness *witness = edit->draft->witness;
    rollout_message rollout = *edit->rollout;
    rollout.from_build = build;
    struct rollout_baseline baseline = witness->baseline(witness->data, &rollout, type);
    baseline.calls = (struct comparison_calls){.ok = baseline.calls.ok, .failed = baseline.calls.failed};
    return baseline;
}

/* The baseline of the build that failed least, the target aside. A build that failed half of its calls gives none,
 * because it would excuse a hopeless target. */
static struct rollout_baseline find_best_baseline(const struct rollout_draft *edit, const rollout_type_message *type)
{
    const service_message *service = draft_service(edit->draft, qvt_slice_text(edit->rollout->service));
    struct rollout_baseline best = {.time_us = 0};
    double best_rate = 0.5;
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const struct rollout_baseline other = baseline_of_build(edit, type, service->builds[i]);
        const double calls = (double)comparison_count(&other.calls), failed = (double)other.calls.failed;
        if (service->builds[i]->key != edit->rollout->target_build->key && calls >= COMPARISON_CALLS_MIN &&
            failed / calls < best_rate) {
            best = other;
            best_rate = failed / calls;
        }
    }
    return best;
}

/* The baseline of the build that serves in the place of the current one, or else of one that has served lately. */
static struct rollout_baseline borrow_baseline(const struct rollout_draft *edit, const rollout_type_message *type)
{
    build_message *busiest = find_busiest_build(edit);
    return busiest != NULL ? baseline_of_build(edit, type, busiest) : find_best_baseline(edit, type);
}

static bool lacks_current_silos(const struct rollout_draft *edit, const rollout_type_message *type)
{
    return facts_of(edit, edit->rollout, type, ROLLOUT_SIDE_CURRENT).silos.eligible == 0;
}

/* Any baseline is better than none, and one that is enough for a comparison is better than one that is not. */
static bool is_better_baseline(const struct comparison_calls *found, const struct comparison_calls *known)
{
    return comparison_count(known) == 0 ||
           (comparison_count(known) < COMPARISON_CALLS_MIN && comparison_count(found) >= COMPARISON_CALLS_MIN);
}

static qvt_status take_baseline(struct rollout_draft *edit, rollout_type_message *type)
{
    const struct rollout_witness *witness = edit->draft->witness;
    if (witness == NULL || witness->baseline == NULL || rollout_type_is_new(type)) {
        return QVT_OK;
    }
    const struct comparison_calls noted = rollout_read_past(type, 0).past.baseline;
    struct rollout_baseline found = witness->baseline(witness->data, edit->rollout, type);
    if (comparison_count(&found.calls) < COMPARISON_CALLS_MIN && lacks_current_silos(edit, type)) {
        const struct rollout_baseline borrowed = borrow_baseline(edit, type);
        found = is_better_baseline(&borrowed.calls, &found.calls) ? borrowed : found;
    }
    return is_better_baseline(&found.calls, &noted) ? rollout_note_baseline(edit, type, found) : QVT_OK;
}

static bool lacks_current_calls(const rollout_type_message *type)
{
    const struct comparison_past past = rollout_read_past(type, UINT32_MAX).past;
    return comparison_count(&past.baseline) < COMPARISON_CALLS_MIN &&
           comparison_count(&past.steps.current) < COMPARISON_CALLS_MIN;
}

qvt_status rollout_take_late_baselines(struct rollout_draft *edit)
{
    for (size_t i = 0; i < edit->rollout->n_actor_types; i++) {
        rollout_type_message *type = edit->rollout->actor_types[i];
        if (lacks_current_calls(type) && lacks_current_silos(edit, type)) {
            QVT_TRY(take_baseline(edit, type));
        }
    }
    return QVT_OK;
}

/* Freezes the rollout without a finding, so that its target gets no actors. */
static qvt_status freeze_at_zero(struct rollout_draft *edit, const char *reason)
{
    if (edit->rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_FROZEN) {
        return QVT_OK;
    }
    rollout_draft_set_state(edit, ROLLOUT_STATE_FROZEN);
    edit->rollout->reason = draft_text(edit->draft, qvt_slice_text(reason));
    return edit->rollout->reason == NULL ? QVT_NO_MEMORY : rollout_note_finding(edit, 0, NULL);
}

static qvt_status add_type(struct rollout_draft *edit, const struct silo_view_version *offer, qvt_slice from,
                           qvt_error *error)
{
    size_t i = edit->rollout->n_actor_types;
    QVT_TRY(validate_type_count(i + 1, &edit->draft->batch->registry->limits, "rollout.actor_types", error));
    QVT_TRY(rollout_draft_add_type(edit, offer->actor_type, offer->text, from));
    rollout_type_message *type = edit->rollout->actor_types[i];
    type->silos = facts_of(edit, edit->rollout, type, ROLLOUT_SIDE_CURRENT).silos.eligible;
    QVT_TRY(take_baseline(edit, type));
    return check_type(edit, i, offer, error);
}

qvt_status rollout_start_type(struct rollout_draft *edit, const struct silo_view_version *offer, qvt_slice from)
{
    qvt_error error;
    qvt_status status = add_type(edit, offer, from, edit->freezes_if_refused ? &error : edit->draft->error);
    bool is_refused = status == QVT_FAILED_PRECONDITION || status == QVT_INVALID_ARGUMENT;
    return is_refused && edit->freezes_if_refused ? freeze_at_zero(edit, error.message) : status;
}

/* With a single step of 100 %, the current version gets no calls. So the target can be compared only with the
 * baselines. */
qvt_status rollout_check_baselines(struct rollout_draft *edit)
{
    const rollout_message *rollout = edit->rollout;
    const rollout_type_message *first = NULL;
    uint64_t calls = 0;
    qvt_error error;
    for (size_t i = rollout->n_actor_types; rollout->require_comparison && rollout->n_steps == 1 && i-- > 0;) {
        const struct comparison_calls baseline = rollout_read_past(rollout->actor_types[i], 0).past.baseline;
        calls += comparison_count(&baseline);
        first = rollout_type_is_new(rollout->actor_types[i]) ? first : rollout->actor_types[i];
    }
    if (first == NULL || calls >= COMPARISON_CALLS_MIN) {
        return QVT_OK;
    }
    const struct rollout_words words = rollout_words(rollout, first);
    qvt_status status =
        qvt_error_field(edit->freezes_if_refused ? &error : edit->draft->error, "rollout.require_comparison",
                        "a single step of 100%% can only be compared with earlier calls, and %s %s of "
                        "\"%s\" has reported fewer than %u in the last 10 minutes: add a smaller step",
                        words.noun, words.from, UTF8_SHORT_TEXT(words.owner), COMPARISON_CALLS_MIN);
    return edit->freezes_if_refused ? freeze_at_zero(edit, error.message) : status;
}

qvt_status rollout_check_first_silo(struct rollout_draft *edit, const struct registry_silo *silo)
{
    const struct registry *registry = edit->draft->batch->registry;
    const rollout_message *replaced = NULL;
    while ((replaced = registry_next_replaced(registry, edit->rollout->number, replaced)) != NULL) {
        qvt_slice versions = silo->versions;
        struct silo_view_version offer;
        qvt_error error;
        while (silo_view_next_version(&versions, &offer)) {
            const rollout_type_message *type =
                offer.has_schema ? rollout_find_type(edit->rollout, offer.actor_type) : NULL;
            if (type != NULL && !facts_of(edit, edit->rollout, type, ROLLOUT_SIDE_TARGET).schema.is_known &&
                check_replaced(edit, type, &offer, replaced, &error) != QVT_OK) {
                return freeze_at_zero(edit, error.message);
            }
        }
    }
    return QVT_OK;
}

/* ---- StartRollout ---- */

static const type_state_message *state_of(const struct rollout_draft *edit, const rollout_type_message *type)
{
    return draft_type_state(edit->draft, qvt_slice_text(type->actor_type));
}

static struct silo_view_version offer_of(const rollout_message *asked, const rollout_type_message *type)
{
    return (struct silo_view_version){.actor_type = qvt_slice_text(type->actor_type),
                                      .text = qvt_slice_text(rollout_target(asked, type))};
}

/* Whether the type has the target already, or is on its way to it. */
static bool has_target(const type_state_message *state, qvt_slice target)
{
    return version_order(target, type_state_is_open(state) ? state->target_version : type_state_current(state)) == 0;
}

qvt_status rollout_check_replacement(const struct draft *draft, const start_request *request,
                                     const rollout_message *open, const rollout_type_message *type, bool is_current)
{
    const struct rollout_words words = rollout_words(open, type);
    if (!is_current && !open->one_way && request->replace) {
        return rollout_check_caller(draft, open);
    }
    (void)qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "ROLLOUT_OPEN",
                        "%s \"%s\" is in rollout %" PRIu64 " to %s %s: %s", type == NULL ? "service" : "actor type",
                        UTF8_SHORT_TEXT(words.owner), open->number, words.noun, words.target,
                        is_current      ? "to keep the current version, roll it back"
                        : open->one_way ? "it is one-way, so it cannot be replaced; let it end, or roll it back"
                                        : "let it end, roll it back, or replace it (--replace)");
    qvt_error_fact(draft->error, "rollout", "%" PRIu64, open->number);
    return QVT_FAILED_PRECONDITION;
}

static qvt_status replace_open(struct rollout_draft *edit, const start_request *request,
                               const type_state_message *state, qvt_slice target)
{
    const rollout_message *open = image_message(batch_rollout(edit->draft->batch, state->rollout));
    QVT_TRY(rollout_check_replacement(edit->draft, request, open,
                                      rollout_find_type(open, qvt_slice_text(state->actor_type)),
                                      version_order(target, type_state_current(state)) == 0));
    return rollout_draft_will_replace(edit, open->number);
}

/* Finds the version that the type comes from. *from is empty if the type is new. */
static qvt_status find_from(const struct rollout_draft *edit, const rollout_message *asked, size_t i, qvt_slice *from)
{
    const rollout_type_message *type = asked->actor_types[i];
    const struct silo_view_version offer = offer_of(asked, type);
    const char *current = type_state_current(state_of(edit, type));
    qvt_error *error = edit->draft->error;
    *from = qvt_slice_text(type->from_version);
    if (from->len > 0 && current[0] != '\0' && version_order(*from, current) != 0) {
        struct rollout_path path = rollout_path("rollout", "actor_types", i, "from_version");
        return qvt_error_field(error, path.text, "\"%s\": the current version of actor type \"%s\" is %s",
                               type->from_version, UTF8_SHORT_TEXT(type->actor_type), current);
    }
    if (version_order(offer.text, type->from_version) == 0) {
        return qvt_error_field(error, "rollout.target_version",
                               "\"%s\" is the version that actor type \"%s\" has already", rollout_target(asked, type),
                               UTF8_SHORT_TEXT(type->actor_type));
    }
    if (current[0] != '\0') {
        *from = qvt_slice_text(current);
    } else if (from->len == 0) {
        *from = registry_version_before(edit->draft->batch->registry, offer.actor_type, offer.text);
    }
    return QVT_OK;
}

static bool is_unknown(const struct rollout_draft *edit, const rollout_type_message *type)
{
    return type->from_version[0] == '\0' && state_of(edit, type)->actor_type[0] == '\0' &&
           registry_candidate_count(edit->draft->batch->registry, qvt_slice_text(type->actor_type)) == 0;
}

/* Refuses a type that no silo has, if its name looks mistyped. That is so if a known name differs only in case. If the
 * request names no known type, it is also so if one name begins like the other, or if the cluster has other types and
 * the request is not for a whole build. */
static qvt_status check_name(const struct rollout_draft *edit, const rollout_message *asked, size_t i, bool knows_some)
{
    const char *actor_type = asked->actor_types[i]->actor_type;
    struct rollout_path path = rollout_path("rollout", "actor_types", i, "actor_type");
    size_t cursor = 0, len = strlen(actor_type);
    bool has_others = false;
    qvt_slice known;
    while (registry_next_type(edit->draft->batch->registry, &cursor, &known)) {
        has_others = true;
        if ((len == known.len || !knows_some) &&
            strncasecmp(actor_type, (const char *)known.data, len < known.len ? len : known.len) == 0) {
            return qvt_error_field(edit->draft->error, path.text,
                                   "no silo has the actor type \"%s\"; did you mean \"%s\"? If the type is new, its "
                                   "first deployment needs no rollout",
                                   UTF8_SHORT_TEXT(actor_type), UTF8_SHORT(known));
        }
    }
    if (knows_some || !has_others || asked->whole_build) {
        return QVT_OK;
    }
    return qvt_error_field(edit->draft->error, path.text,
                           "no silo has the actor type \"%s\"; `qvtctl versions` lists the types. A first deployment "
                           "needs no rollout. If silos of the version before start later, give from_version (--from)",
                           UTF8_SHORT_TEXT(actor_type));
}

static qvt_status check_names(const struct rollout_draft *edit, const rollout_message *asked)
{
    bool knows_some = false;
    for (size_t i = 0; i < asked->n_actor_types; i++) {
        knows_some = knows_some || !is_unknown(edit, asked->actor_types[i]);
    }
    for (size_t i = 0; i < asked->n_actor_types; i++) {
        if (is_unknown(edit, asked->actor_types[i])) {
            QVT_TRY(check_name(edit, asked, i, knows_some));
        }
    }
    return QVT_OK;
}

/* Whether some type has the target or is on its way to it, and all others are new. *found: the rollout that took such
 * a type there; NULL: there is none. */
static bool is_repeated(const struct rollout_draft *edit, const rollout_message *asked, struct image **found)
{
    const struct batch *batch = edit->draft->batch;
    bool has_some = false;
    *found = NULL;
    for (size_t i = 0; i < asked->n_actor_types; i++) {
        const rollout_type_message *type = asked->actor_types[i];
        const struct silo_view_version offer = offer_of(asked, type);
        const type_state_message *state = state_of(edit, type);
        if (has_target(state, offer.text)) {
            struct image *last = *found != NULL ? NULL : batch_last_rollout(batch, offer.actor_type);
            const rollout_message *rollout = last == NULL ? NULL : image_message(last);
            bool is_it =
                rollout != NULL &&
                version_order(offer.text, rollout_target(rollout, rollout_find_type(rollout, offer.actor_type))) == 0;
            *found = is_it ? last : *found;
            has_some = true;
        } else if (state->current_version[0] != '\0' || type_state_is_open(state) || type->from_version[0] != '\0' ||
                   registry_version_before(batch->registry, offer.actor_type, offer.text).len > 0) {
            return false;
        }
    }
    return has_some;
}

/* Adds a type that the request names, unless it has the target already or is the same in the build before. */
static qvt_status add_named(struct rollout_draft *edit, const start_request *request, size_t i)
{
    const rollout_message *asked = request->rollout;
    const struct silo_view_version offer = offer_of(asked, asked->actor_types[i]);
    const type_state_message *state = state_of(edit, asked->actor_types[i]);
    qvt_slice from;
    if (type_state_is_open(state)) {
        QVT_TRY(replace_open(edit, request, state, offer.text));
    } else if (has_target(state, offer.text)) {
        return QVT_OK;
    }
    QVT_TRY(find_from(edit, asked, i, &from));
    bool is_unchanged = from.len == 0 && !type_state_is_open(state) &&
                        !rollout_brings_version(edit->draft->batch->registry, asked, state, &offer);
    return is_unchanged ? QVT_OK : rollout_start_type(edit, &offer, from);
}

/* Refuses unless the caller may deploy all types that silos offer together with this one. These may join the rollout
 * later, when there is no caller to check. */
static qvt_status check_companions(const struct rollout_draft *edit, const rollout_type_message *type)
{
    const struct draft *draft = edit->draft;
    const struct registry_silo *silo;
    size_t cursor = 0;
    while ((silo = registry_next_build(draft->batch->registry, qvt_slice_text(type->actor_type), &cursor)) != NULL) {
        qvt_slice versions = silo->versions;
        qvt_slice actor_type;
        while (silo_view_next_type(&versions, &actor_type)) {
            if (!caller_fits_type(draft->caller, ROLE_DEPLOYER, actor_type)) {
                return credential_refuse_rollout(draft->caller->name, actor_type, draft->error);
            }
        }
    }
    return QVT_OK;
}

static qvt_status add_builds(struct rollout_draft *edit, const rollout_message *asked)
{
    const struct registry *registry = edit->draft->batch->registry;
    const struct registry_silo *silo;
    size_t cursor = 0;
    bool is_known = false;
    while ((silo = registry_next_build(registry, qvt_slice_make(NULL, 0), &cursor)) != NULL) {
        if (rollout_brings_silo(registry, asked, silo) && rollout_brings_silo(registry, edit->rollout, silo)) {
            is_known = true;
            QVT_TRY(build_join(edit, silo));
        }
    }
    for (size_t i = 0; !is_known && caller_is_limited(edit->draft->caller) && i < asked->n_actor_types; i++) {
        QVT_TRY(check_companions(edit, asked->actor_types[i]));
    }
    return QVT_OK;
}

/* Whether the rollout is needed. One with only new types is not, unless it replaces another one or tries a rolled-back
 * version again. */
static bool is_needed(const struct rollout_draft *edit)
{
    for (size_t i = 0; i < edit->rollout->n_actor_types; i++) {
        const rollout_type_message *type = edit->rollout->actor_types[i];
        if (!rollout_type_is_new(type) ||
            type_state_has_rolled_back(state_of(edit, type), qvt_slice_text(rollout_target(edit->rollout, type)))) {
            return true;
        }
    }
    return edit->replaced_count > 0;
}

void rollout_complete_by_policy(rollout_message *asked, const rollout_policy_message *policy)
{
    if (asked->n_steps == 0) {
        asked->steps = policy->steps;
        asked->n_steps = policy->n_steps;
        asked->require_comparison = asked->require_comparison || policy->require_comparison;
    }
    if ((int)asked->on_bad_version == BAD_VERSION_ACTION_UNSPECIFIED) {
        asked->on_bad_version = policy->on_bad_version;
    }
    asked->tolerate = asked->tolerate != NULL ? asked->tolerate : policy->tolerate;
}

/* Makes the rollout of actor types that the request asks for, as service_start_asked does for a service. What the request leaves out
 * comes from the policy of the first named type that has steps. */
static qvt_status start_types(struct rollout_draft *edit, const start_request *request, struct image **found)
{
    const rollout_message *asked = request->rollout;
    rollout_message completed = *asked;
    rollout_policy_message policy = {.n_steps = 0};
    if (is_repeated(edit, asked, found)) {
        return QVT_OK;
    }
    *found = NULL;
    QVT_TRY(check_names(edit, asked));
    for (size_t i = 0; i < asked->n_actor_types && policy.n_steps == 0; i++) {
        policy = batch_rollout_policy(edit->draft->batch, qvt_slice_text(asked->actor_types[i]->actor_type));
    }
    rollout_complete_by_policy(&completed, &policy);
    QVT_TRY(rollout_start_empty(edit, &completed));
    for (size_t i = 0; i < asked->n_actor_types; i++) {
        QVT_TRY(add_named(edit, request, i));
    }
    if (asked->whole_build) {
        QVT_TRY(add_builds(edit, asked));
    }
    edit->rollout = is_needed(edit) ? edit->rollout : NULL;
    return QVT_OK;
}

/* Makes an open rollout one-way. If it was frozen only because a rollback would strand actors, it goes on. */
static qvt_status make_one_way(struct rollout_draft *edit, struct image *image, struct proposal *out)
{
    QVT_TRY(rollout_check_caller(edit->draft, image_message(image)));
    QVT_TRY(rollout_draft_open(edit, image));
    rollout_message *rollout = edit->rollout;
    bool goes_on = false;
    for (size_t i = 0;
         rollout_state_of(image) == ROLLOUT_STATE_FROZEN && rollout->decision == NULL && i < rollout->n_actor_types;
         i++) {
        goes_on = goes_on || rollout_is_unreadable(edit->draft->batch->registry, rollout, rollout->actor_types[i]);
    }
    rollout->one_way = true;
    if (goes_on) {
        rollout->reason = edit->nothing;
        rollout_draft_set_state(edit, ROLLOUT_STATE_RUNNING);
    }
    return rollout_draft_commit(edit, goes_on ? CHANGE_EVENT_ROLLOUT_RESUMED : CHANGE_EVENT_ROLLOUT_EXTENDED, out);
}

static qvt_status start_or_repeat(struct rollout_draft *edit, const start_request *request,
                                  const struct registry_service *service, struct proposal *out)
{
    struct image *found = NULL;
    QVT_TRY(service != NULL ? service_start_asked(edit, service->name, request, &found)
                            : start_types(edit, request, &found));
    if (edit->rollout != NULL) {
        QVT_TRY(rollout_check_caller(edit->draft, edit->rollout));
        return rollout_draft_commit(edit, CHANGE_EVENT_ROLLOUT_STARTED, out);
    }
    if (found != NULL && rollout_is_open(rollout_state_of(found)) &&
        request->rollout->one_way > ((const rollout_message *)image_message(found))->one_way) {
        return make_one_way(edit, found, out);
    }
    draft_keep(edit->draft, found, out);
    return QVT_OK;
}

qvt_status propose_start_rollout(struct draft *draft, const struct command *command, struct proposal *out)
{
    const start_request *request = command->start_rollout;
    const struct write_meta meta = {&request->base, request->request_id, "", request->who, request->why};
    struct rollout_draft edit;
    const struct registry_service *service = NULL;
    QVT_TRY(check_request(draft->batch->registry, request, &service, draft->error));
    QVT_TRY(rollout_begin_write(draft, &meta, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    rollout_draft_init(&edit, draft);
    qvt_status status = start_or_repeat(
        &edit, request,
        draft_service(draft, service == NULL ? qvt_slice_make(NULL, 0) : service->name) == NULL ? NULL : service, out);
    rollout_draft_deinit(&edit);
    return status;
}
