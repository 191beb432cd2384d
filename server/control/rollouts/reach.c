#include "server/control/rollouts/reach.h"

#include "base/minmax.h"

/* A find that a library has answered itself takes at most so long to be known to all trackers. */
#define FIND_DELAY_US (DEMAND_WINDOW_US + EXCHANGE_EVERY_US)

/* ---- a target that no caller gets ---- */

/* What is known of the callers of one type. */
struct type_callers {
    bool has_callers;
    bool is_reached;     /* some of them can get the target, or the tracker cannot tell */
    bool lacks_actor_id; /* one that can gives no actor id */
};

static void keep_offers_of(struct type_offers *offers, uint64_t key)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < offers->count; i++) {
        if (offers->list[i].build_key == key) {
            offers->list[kept++] = offers->list[i];
        }
    }
    offers->count = kept;
}

/* A type may have thousands of callers, so the silo is looked up only for a caller that would change the result. */
static void add_callers(struct type_callers *reach, const struct mirror *mirror, const struct asked_question *asked,
                        bool is_served, int64_t now_us)
{
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        const bool adds_lack = caller->lacks_actor && !reach->lacks_actor_id;
        const bool is_news = !reach->has_callers || (is_served && (!reach->is_reached || adds_lack));
        if (is_news && demand_is_active(caller, now_us) && !question_caller_has_died(mirror, caller)) {
            reach->has_callers = true;
            reach->is_reached |= is_served;
            reach->lacks_actor_id |= is_served && caller->lacks_actor;
        }
    }
}

/* With homes, the target gets its slots whoever calls. */
static struct type_callers judge_type(struct callers *callers, struct type_offers *offers,
                                      const rollout_message *rollout, qvt_slice actor_type)
{
    const struct mirror *mirror = replica_mirror(callers->replica);
    const int64_t now_us = demand_now_us(callers->demand);
    const struct demand_type *questions = demand_about(callers->demand, actor_type);
    if (type_offers_read(offers, mirror, actor_type) != QVT_OK) {
        return (struct type_callers){.is_reached = true};
    }

    keep_offers_of(offers, rollout->target_build->key);
    struct type_callers reach = {.is_reached = offers->has_homes || offers->count == 0 ||
                                               demand_may_have_rest(questions, now_us)};
    for (size_t i = 0; i < questions->count; i++) {
        const struct asked_question *asked = questions->list[i];
        add_callers(&reach, mirror, asked, question_is_served(&asked->question, offers), now_us);
    }
    return reach;
}

static bool is_any_silent(const struct rollout_evidence *evidence, const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        if (evidence->types[i].verdict.is_silent) {
            return true;
        }
    }
    return false;
}

void reach_judge(struct rollout_evidence *evidence, struct callers *callers, const rollout_message *rollout,
                 bool is_ending)
{
    evidence->callers.is_unreached = false;
    if ((!is_ending && !is_any_silent(evidence, rollout)) || callers_doubt(callers) != NULL) {
        return;
    }

    struct type_offers offers = {.count = 0};
    struct type_callers all = {.has_callers = false};
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const struct type_callers type =
            judge_type(callers, &offers, rollout, qvt_slice_text(rollout->actor_types[i]->actor_type));
        evidence->types[i].verdict.is_silent &= type.is_reached || !type.has_callers;
        evidence->types[i].lacks_actor_id = type.lacks_actor_id;
        all.has_callers |= type.has_callers;
        all.is_reached |= type.is_reached;
    }
    type_offers_deinit(&offers);

    /* A type without known callers may be called only by the others, in the same process. */
    evidence->callers.is_unreached = all.has_callers && !all.is_reached;
    for (size_t i = 0; evidence->callers.is_unreached && i < rollout->n_actor_types; i++) {
        evidence->types[i].verdict.is_silent = false;
    }
}

/* ---- a target that callers get, and that has never answered ---- */

static bool was_asked_since(const struct asked_question *asked, int64_t since_us, int64_t now_us)
{
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        if (caller->last_us >= since_us && !caller->who.is_served && demand_is_active(caller, now_us)) {
            return true;
        }
    }
    return false;
}

/* Whether a find that was counted since then gets the target. True if the tracker cannot tell. */
static bool may_have_got_target(struct callers *callers, struct type_offers *offers, const rollout_message *rollout,
                                qvt_slice actor_type, int64_t since_us)
{
    if (callers_doubt(callers) != NULL ||
        type_offers_read(offers, replica_mirror(callers->replica), actor_type) != QVT_OK) {
        return true;
    }
    keep_offers_of(offers, rollout->target_build->key);

    const int64_t now_us = demand_now_us(callers->demand);
    const struct demand_type *questions = demand_about(callers->demand, actor_type);
    for (size_t i = 0; i < questions->count; i++) {
        const struct asked_question *asked = questions->list[i];
        if (was_asked_since(asked, since_us, now_us) &&
            (asked->question.is_rest || question_is_served(&asked->question, offers))) {
            return true;
        }
    }
    return false;
}

static bool has_target_answered(const struct rollout_evidence *evidence, const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        if (evidence->types[i].has_answered[SIDE_TARGET]) {
            return true;
        }
    }
    return false;
}

void reach_await_first_answer(struct rollout_evidence *evidence, struct callers *callers,
                              const rollout_message *rollout, int64_t step_age_us)
{
    /* A proxy asks for routes even if it has no users, and reports a target that it cannot reach. */
    if (rollout->proxied || rollout->skipped || has_target_answered(evidence, rollout)) {
        return;
    }

    /* Finds that were counted early in the step may be older than the step. They count only until the next ones would
     * have arrived. */
    const int64_t since_us = demand_now_us(callers->demand) - longer_of(step_age_us - FIND_DELAY_US, 2 * FIND_DELAY_US);

    struct type_offers offers = {.count = 0};
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        struct rollout_type_evidence *type = &evidence->types[i];
        const qvt_slice actor_type = qvt_slice_text(rollout->actor_types[i]->actor_type);
        if (type->has_answered[SIDE_CURRENT] && may_have_got_target(callers, &offers, rollout, actor_type, since_us)) {
            type->verdict.is_silent = true;
        }
    }
    type_offers_deinit(&offers);
}
