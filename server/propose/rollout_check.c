#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/rollout_edit.h"

#define STEPS_MAX 100u
#define STEP_SECONDS_MAX (INT64_C(366) * 86400)

typedef Quark__Version__V1__RolloutType type_message;
typedef Quark__Version__V1__RolloutStep step_message;

struct rollout_path rollout_path(const char *list, size_t index, const char *field)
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
        const type_message *type = rollout->actor_types[i];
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
        return qvt_error_field(error, path.text, "%" PRIu32 ": 1 to %u", step->basis_points, ROLLOUT_BASIS_POINTS_ALL);
    }
    if (step->basis_points <= before) {
        return qvt_error_field(error, path.text,
                               "%" PRIu32 " (%g%%): must be more than in the step before, which has %" PRIu32 " (%g%%)",
                               step->basis_points, step->basis_points / 100.0, before, before / 100.0);
    }
    if (i + 1 == rollout->n_steps && step->basis_points != ROLLOUT_BASIS_POINTS_ALL) {
        return qvt_error_field(error, path.text, "%" PRIu32 ": the last step must have %u, which is 100 %%",
                               step->basis_points, ROLLOUT_BASIS_POINTS_ALL);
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

qvt_status rollout_check_request(const struct registry_limits *limits,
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

qvt_status rollout_refuse_unreadable(const rollout_message *rollout, size_t index, qvt_error *error)
{
    const type_message *type = rollout->actor_types[index];
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "STATE_UNREADABLE",
                         "version %s of actor type \"%s\" cannot read the states that version %s saves, so a rollback "
                         "would strand actors; a rollout with one_way goes on all the same",
                         type->from_version, UTF8_SHORT_TEXT(type->actor_type), rollout->target_version);
}
