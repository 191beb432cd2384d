#include "server/mirror/rollout_view.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/mirror/version_facts.h"

#define NOTE_EVERY_MIN_US INT64_C(5000000)

qvt_status rollout_read_type(const struct registry *registry, const rollout_message *rollout, size_t index,
                             struct rollout_plan_type *out)
{
    const rollout_type_message *type = rollout->actor_types[index];
    qvt_slice actor_type = qvt_slice_text(type->actor_type);
    struct placement_rules rules;
    struct semver target;
    struct semver from;
    const char *why;
    if (semver_parse(&target, qvt_slice_text(rollout->target_version), &why) != QVT_OK ||
        semver_parse(&from, qvt_slice_text(type->from_version), &why) != QVT_OK) {
        return QVT_DATA_LOSS;
    }
    struct version_facts facts = registry_version_facts(registry, actor_type, &target);
    struct version_facts before = registry_version_facts(registry, actor_type, &from);
    (void)registry_policy_for(registry, actor_type, &rules);
    *out = (struct rollout_plan_type){
        .size = registry_type_size(registry, registry_type_state(registry, actor_type)),
        .min_ready = rules.min_ready,
        .target = facts.silos,
        .current = before.silos,
        .marks = version_schema_reads(&before.schema, facts.schema.writes) ? 0 : ROLLOUT_UNREADABLE,
    };
    if (registry_counts(registry)->expiry_paused && facts.silos.eligible < facts.silos.offered) {
        out->marks |= ROLLOUT_UNHEARD;
    }
    return QVT_OK;
}

int64_t rollout_note_every_us(const rollout_message *rollout)
{
    int64_t tenth_us = rollout_step_us(rollout) / 10;
    return tenth_us > NOTE_EVERY_MIN_US ? tenth_us : NOTE_EVERY_MIN_US;
}

static unsigned mark_verdict(const struct verdict *verdict)
{
    return (verdict->move == VERDICT_FINDS ? ROLLOUT_WORSE : 0u) |
           (verdict->move == VERDICT_SUSPECTS ? ROLLOUT_SUSPECTED : 0u) | (verdict->is_silent ? ROLLOUT_SILENT : 0u) |
           (verdict->step.verdict == COMPARISON_TOO_FEW ? ROLLOUT_UNCOMPARED : 0u);
}

static bool crashes_too_often(const rollout_message *rollout)
{
    const struct crashes target = rollout_read_crashes(rollout->crashes);
    const struct crashes current = rollout_read_crashes(rollout->current_crashes);
    return crashes_are_too_many(&target, &current) && !rollout_has_accepted(rollout, NULL, COMPARISON_CRASHES);
}

static struct rollout_plan_question make_question(const rollout_message *rollout,
                                                  const struct rollout_evidence *evidence)
{
    const step_state_message *step = rollout_step_state(rollout);
    return (struct rollout_plan_question){
        .state = (enum rollout_state)rollout->state,
        .step_basis_points = rollout->steps[rollout->step]->basis_points,
        .next_basis_points = rollout_next_basis_points(rollout),
        .basis_points = rollout_basis_points(rollout),
        .has_passed = step != NULL && step->passed,
        .left_us = rollout_step_us(rollout) - (evidence != NULL ? evidence->time_us : rollout_noted_us(rollout)),
        .lacks_reports = evidence == NULL || evidence->lacks_reports,
        .one_way = rollout->one_way != 0,
        .require_comparison = rollout->require_comparison != 0,
        .rolls_back = rollout->on_bad_version == QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK,
        .count = rollout->n_actor_types,
    };
}

static bool is_time_to_note(const rollout_message *rollout, const struct rollout_evidence *evidence)
{
    int64_t noted_us = rollout_noted_us(rollout), step_us = rollout_step_us(rollout);
    return noted_us < step_us &&
           (evidence->time_us >= step_us || evidence->time_us - noted_us >= rollout_note_every_us(rollout));
}

qvt_status rollout_view_init(struct rollout_view *view, const struct registry *registry, const rollout_message *rollout,
                             const struct rollout_evidence *evidence)
{
    *view = (struct rollout_view){.question = make_question(rollout, evidence), .evidence = evidence};
    view->question.types = view->types = calloc(rollout->n_actor_types, sizeof *view->types);
    if (view->types == NULL) {
        return QVT_NO_MEMORY;
    }
    unsigned crashes = crashes_too_often(rollout) ? ROLLOUT_CRASHES : 0u;
    view->has_news = evidence != NULL && is_time_to_note(rollout, evidence);
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        QVT_TRY(rollout_read_type(registry, rollout, i, &view->types[i]));
        view->types[i].marks |= crashes | (rollout->actor_types[i]->suspicion != NULL ? ROLLOUT_SUSPECTED : 0u);
        if (evidence != NULL) {
            view->types[i].marks |= mark_verdict(&evidence->types[i].verdict);
            view->has_news |= evidence->types[i].verdict.move != VERDICT_STAYS;
        }
    }
    view->plan = rollout_plan_make(&view->question);
    view->has_news &= view->question.state != ROLLOUT_FROZEN;
    return QVT_OK;
}

void rollout_view_deinit(struct rollout_view *view)
{
    free(view->types);
}
