#include "server/service/methods/rollout_warnings.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/utf8.h"

static const char *describe_calls(int verdict)
{
    return verdict == COMPARISON_SLOWER ? "take longer" : "fail more often";
}

static void describe_frozen(char out[ROLLOUT_WORDS_MAX], const rollout_message *rollout,
                            const struct rollout_view *view)
{
    const comparison_message *decision = rollout->decision;
    if (decision != NULL && (int)decision->verdict == COMPARISON_CRASHES) {
        snprintf(out, ROLLOUT_WORDS_MAX, "an operator: the rollout is frozen, because silos of version %s crash",
                 rollout->target_version);
        return;
    }
    if (decision != NULL) {
        snprintf(out, ROLLOUT_WORDS_MAX,
                 "an operator: the rollout is frozen, because calls of \"%s\" %s at version %s than before",
                 UTF8_SHORT_TEXT(decision->actor_type), describe_calls((int)decision->verdict),
                 rollout->target_version);
        return;
    }
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const rollout_type_message *type = rollout->actor_types[i];
        if ((view->types[i].marks & ROLLOUT_UNREADABLE) != 0) {
            snprintf(
                out, ROLLOUT_WORDS_MAX,
                "an operator: the rollout is frozen, because version %s of \"%s\" cannot read the states that version "
                "%s saves; roll back, and start again with one_way if actors may be stranded",
                type->from_version, UTF8_SHORT_TEXT(type->actor_type), rollout->target_version);
            return;
        }
    }
    snprintf(out, ROLLOUT_WORDS_MAX, "an operator: the rollout is frozen, and can be resumed");
}

static void describe_silos(char out[ROLLOUT_WORDS_MAX], const rollout_message *rollout, const struct rollout_view *view)
{
    const struct rollout_plan *plan = &view->plan;
    bool has_passed = view->question.has_passed || plan->next == ROLLOUT_GROWS;
    snprintf(out, ROLLOUT_WORDS_MAX, "silos: \"%s\" has %" PRIu32 " eligible %s at version %s, and %s needs %" PRIu32,
             UTF8_SHORT_TEXT(rollout->actor_types[plan->type]->actor_type), plan->silos,
             plan->silos == 1 ? "silo" : "silos", rollout->target_version, has_passed ? "the next step" : "this step",
             plan->needed);
}

static void describe_suspicion(char out[ROLLOUT_WORDS_MAX], const rollout_message *rollout,
                               const struct rollout_view *view)
{
    const rollout_type_message *type = rollout->actor_types[view->plan.type];
    int verdict = type->suspicion != NULL ? (int)type->suspicion->verdict
                                          : (int)view->evidence->types[view->plan.type].verdict.reason.verdict;
    snprintf(out, ROLLOUT_WORDS_MAX, "fresh calls: calls of \"%s\" seem to %s at version %s than before",
             UTF8_SHORT_TEXT(type->actor_type), describe_calls(verdict), rollout->target_version);
}

void rollout_describe_wait(char out[ROLLOUT_WORDS_MAX], const rollout_message *rollout, const struct rollout_view *view)
{
    const char *actor_type = rollout->actor_types[view->plan.type]->actor_type;
    switch (view->plan.waits_for) {
    case ROLLOUT_WAITS_FOR_NOTHING: snprintf(out, ROLLOUT_WORDS_MAX, "nothing: it goes on now"); break;
    case ROLLOUT_WAITS_FOR_TIME:
        snprintf(out, ROLLOUT_WORDS_MAX, "time: the step has %" PRId64 " s left",
                 (view->question.left_us + 999999) / 1000000);
        break;
    case ROLLOUT_WAITS_FOR_SILOS: describe_silos(out, rollout, view); break;
    case ROLLOUT_WAITS_FOR_REPORTS:
        snprintf(
            out, ROLLOUT_WORDS_MAX,
            "reports: the tracker has just started or reached its store again, and waits for two heartbeats of each "
            "silo at version %s",
            rollout->target_version);
        break;
    case ROLLOUT_WAITS_FOR_EXPIRY:
        snprintf(out, ROLLOUT_WORDS_MAX,
                 "heartbeats: silos at version %s are suspect while expiry is paused, so they may have crashed",
                 rollout->target_version);
        break;
    case ROLLOUT_WAITS_FOR_FRESH_CALLS: describe_suspicion(out, rollout, view); break;
    case ROLLOUT_WAITS_FOR_ANSWERS:
        snprintf(
            out, ROLLOUT_WORDS_MAX,
            "answers: \"%s\" is silent at version %s, although calls were to be expected. Its calls hang, or no caller "
            "gets this version, or its silos do not report their calls",
            UTF8_SHORT_TEXT(actor_type), rollout->target_version);
        break;
    case ROLLOUT_WAITS_FOR_COMPARISON:
        snprintf(out, ROLLOUT_WORDS_MAX, "calls: \"%s\" has too few of them in this step for a comparison",
                 UTF8_SHORT_TEXT(actor_type));
        break;
    case ROLLOUT_WAITS_FOR_RESUME: snprintf(out, ROLLOUT_WORDS_MAX, "an operator: the rollout is paused"); break;
    case ROLLOUT_WAITS_FOR_OPERATOR:
        if (view->plan.next == ROLLOUT_STAYS) {
            describe_frozen(out, rollout, view);
        } else {
            snprintf(out, ROLLOUT_WORDS_MAX, "nothing: it stops now");
        }
        break;
    }
}
