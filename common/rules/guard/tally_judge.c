/* Compares the counted votes of both builds, and chooses the finding that is reported.
 *
 * A finding needs 5 bad votes of one kind, 25 points more than the current build, and a log-likelihood ratio of 9 +
 * ln(endpoints). The running step alone must show these points too, and half of that ratio. The table in vote_kind.c
 * says where a kind differs from this.
 *
 * At 100 %, the builds do not vote at the same time. The test of the running step then only asks whether the target's
 * newest votes are still bad, and vote_suspicion.c decides what follows from a finding.
 *
 * Nothing here fails. */
#include "rules/guard/tally_judge.h"

#include <math.h>

#include "base/minmax.h"
#include "rules/guard/tally_wording.h"

/* ---- thresholds; their tests are in tally_test.c ---- */

/* The running step alone needs the log-likelihood ratio divided by this. So good votes of the current build from before
 * an outage do not count against the target. Test: the_running_step_alone_needs_half_of_the_evidence. */
enum { STEP_EVIDENCE_DIVISOR = 2 };

/* At 100 %, a kind with is_suspected_early needs only the log-likelihood ratio divided by this, because fresh votes
 * must confirm it. So a small site does not complete a build that fails for all 5 users of an endpoint.
 * Test: at_100_percent_failures_need_less_evidence_than_refusals. */
enum { EARLY_SUSPICION_DIVISOR = 2 };

/* For VOTE_SHORTCUT_ALL_BAD, this many users and this log-likelihood ratio are enough: 4 of 4 against 0 of 5. Only
 * newcomers log in, so a broken login would pass with the usual numbers.
 * Test: a_post_that_no_longer_redirects_is_a_question. */
enum { ALL_BAD_USERS_MIN = 4, ALL_BAD_EVIDENCE = 6 };

/* For VOTE_SHORTCUT_SAME_USERS, this many users are enough. A site may have only five git clients.
 * Test: a_few_tokens_that_only_the_target_refuses_are_a_question. */
enum { SAME_USERS_MIN = 4 };

/* Harm counts as broad if this many bad votes, and this difference of shares, remain without the worst endpoint. So one
 * busy endpoint that changes on purpose rolls nothing back. Test: harm_to_all_endpoints_is_no_question. */
enum { BROAD_BAD_MIN = 2 };
#define BROAD_EXCESS_MIN 0.5

/* A build that refuses everything shows that first at its busiest endpoint, and would only be frozen. So a question
 * waits for other endpoints, at most until its own has this many calls of the target.
 * Test: a_question_waits_a_little_for_the_other_endpoints. */
enum { QUESTION_CALLS = 30 };

/* A question waits only if this many users of the current build ask for other endpoints. With fewer, the target may
 * never get a request for them. Test: a_question_does_not_wait_for_endpoints_with_few_users. */
enum { AWAITED_USERS_MIN = 5 };

/* An endpoint counts as broken if it has failed this many users, and has served nobody. So a quiet site does not
 * complete a build in which each save fails. One or two users may have damaged data.
 * Test: the_last_step_ends_with_a_question_if_an_endpoint_has_failed_all_its_users, in vote_suspicion_test.c. */
enum { BROKEN_USERS_MIN = 3 };

/* An endpoint is named as the cause of bad sums only above this log-likelihood ratio. This changes no verdict. */
enum { EXPLANATION_EVIDENCE = 2 };

/* ---- comparing the builds ---- */

/* How much larger the target's share of bad votes is. 0: a build has no votes. */
static double excess_of(const struct vote_group *group, enum tally_view view, unsigned fact)
{
    const struct tally_share target = tally_share_of(group, view, SIDE_TARGET, fact);
    const struct tally_share current = tally_share_of(group, view, SIDE_CURRENT, fact);
    if (target.all == 0 || current.all == 0) {
        return 0;
    }
    return (double)target.bad / target.all - (double)current.bad / current.all;
}

/* If the current build has no votes, this assumes as many good ones as the target has votes. */
static double evidence_of(const struct vote_group *group, enum tally_view view, unsigned fact)
{
    const struct tally_share target = tally_share_of(group, view, SIDE_TARGET, fact);
    const struct tally_share current = tally_share_of(group, view, SIDE_CURRENT, fact);
    return comparison_evidence(target.bad, target.all, current.bad, current.all > 0 ? current.all : target.all);
}

double tally_strongest_evidence(const struct vote_group *group)
{
    double strongest = 0;
    for (unsigned fact = 0; fact < FACT_COUNT; fact++) {
        if (fact_is_bad(fact)) {
            strongest = fmax(strongest, evidence_of(group, VIEW_TESTED, fact));
        }
    }
    return strongest;
}

/* The endpoint with the most evidence against the target. NULL: none has more than `least`. */
static const struct vote_group *find_worst_endpoint(const struct vote_groups *groups, enum tally_view view,
                                                    unsigned fact, double least)
{
    const struct vote_group *worst = NULL;
    for (const struct vote_group *group = groups->list; group < groups->list + groups->count; group++) {
        /* This view explains the sums of calls, and these have no times of first answers. */
        if (view == VIEW_EVER && group->is_first_answers) {
            continue;
        }

        const double evidence = evidence_of(group, view, fact);
        if (evidence > least && !tally_is_excused(groups->input, group->name, fact_kind(fact))) {
            worst = group;
            least = evidence;
        }
    }
    return worst;
}

/* ---- what is a finding ---- */

/* Whether the target's share of bad votes is so much larger that it matters. */
static bool differs_enough(const struct tally_input *input, const struct vote_group *group, unsigned fact)
{
    const struct vote_kind *rules = fact_rules(fact);
    const double excess = excess_of(group, VIEW_TESTED, fact);
    if (excess < rules->excess_min || excess_of(group, VIEW_STEP, fact) < rules->excess_min) {
        return false;
    }

    /* The tolerated latency has raised the mark for slow votes already. */
    return rules->source == VOTE_FROM_LATENCY || excess > input->tolerance.failures;
}

/* A client with a token asks both builds in turn. If only the target refuses it, its token is not the cause. */
static bool does_only_current_serve_same_users(const struct vote_group *group, enum proto_vote_kind kind)
{
    if (group->endpoint == NULL || group->endpoint->is_method || votes_count_served(&group->sides[SIDE_TARGET]) > 0) {
        return false;
    }

    const vote_kind_set served = vote_kinds_served();
    unsigned users = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        const struct votes_slot current = group->sides[SIDE_CURRENT].slots[i];
        const struct votes_slot target = group->sides[SIDE_TARGET].slots[i];
        const bool is_always_served = current.kinds != 0 && (current.kinds & ~served) == 0 && !current.is_warming;
        users += is_always_served && current.step >= target.step && target.kind == kind;
    }
    return users >= SAME_USERS_MIN;
}

/* Whether chance hardly explains the target's bad votes. */
static bool has_evidence(const struct vote_groups *groups, const struct vote_group *group, unsigned fact)
{
    const struct vote_kind *rules = fact_rules(fact);
    const struct tally_share target = tally_share_of(group, VIEW_TESTED, SIDE_TARGET, fact);
    const double evidence = evidence_of(group, VIEW_TESTED, fact);

    if (rules->shortcut == VOTE_SHORTCUT_ALL_BAD && target.bad == target.all) {
        return target.bad >= ALL_BAD_USERS_MIN && evidence >= ALL_BAD_EVIDENCE;
    }
    if (rules->shortcut == VOTE_SHORTCUT_SAME_USERS && does_only_current_serve_same_users(group, fact_kind(fact))) {
        return true;
    }
    if (target.bad < COMPARISON_BAD_MIN) {
        return false;
    }

    const double needed = COMPARISON_EVIDENCE + log((double)groups->count);
    if (!tally_is_last_step(groups->input)) {
        return evidence >= needed && evidence_of(group, VIEW_STEP, fact) >= needed / STEP_EVIDENCE_DIVISOR;
    }
    if (rules->is_suspected_early) {
        return evidence >= needed / EARLY_SUSPICION_DIVISOR;
    }
    return evidence >= needed;
}

/* At 100 %, the current build may have few votes or none, as after a restart of the tracker. If none of them was bad,
 * this assumes as many good ones as the target has votes. The control then shows whether that is true. */
static void assume_good_votes(struct vote_group *group, unsigned fact)
{
    if (group->counts[VIEW_EVER][SIDE_CURRENT][fact] > 0) {
        return;
    }

    for (enum tally_view view = VIEW_TESTED; view <= VIEW_STEP; view++) {
        uint32_t *current_votes = &group->counts[view][SIDE_CURRENT][FACT_VOTED];
        *current_votes = max_u32(*current_votes, group->counts[view][SIDE_TARGET][FACT_VOTED]);
    }
}

static bool is_finding(const struct vote_groups *groups, const struct vote_group *group, unsigned fact)
{
    const struct tally_input *input = groups->input;
    if (group->is_only_shown) {
        return false;
    }

    struct vote_group tested = *group;
    if (tally_is_last_step(input) && fact_rules(fact)->is_suspected_early) {
        assume_good_votes(&tested, fact);
    }

    return differs_enough(input, &tested, fact) && has_evidence(groups, &tested, fact) &&
           !tally_is_excused(input, group->name, fact_kind(fact));
}

/* ---- which finding is reported ---- */

/* A finding of a higher rank goes first. Within a rank, the one with more evidence does. */
enum finding_rank {
    RANK_NONE,
    RANK_QUESTION_ABOUT_ALL,
    RANK_QUESTION_ABOUT_ENDPOINT,
    RANK_FAULT_OF_ALL,
    RANK_FAULT_OF_ENDPOINT,
    RANK_BROAD_FAULT
};

struct ranked_finding {
    enum finding_rank rank;
    const struct vote_group *group;
    const struct vote_group *worst_endpoint; /* the group itself, unless that is all endpoints together */
    unsigned fact;
};

static bool may_be_meant(unsigned fact)
{
    return fact_rules(fact)->verdict == COMPARISON_ANSWERS_DIFFER;
}

static double evidence_of_finding(const struct ranked_finding *finding)
{
    return evidence_of(finding->group, VIEW_TESTED, finding->fact);
}

static void keep_graver_finding(struct ranked_finding *gravest, struct ranked_finding found)
{
    if (found.rank > gravest->rank ||
        (found.rank == gravest->rank && evidence_of_finding(&found) >= evidence_of_finding(gravest))) {
        *gravest = found;
    }
}

/* One busy endpoint can decide the votes for all endpoints. So the others must show the harm too, if there are any. */
static enum finding_rank rank_finding_about_all(const struct vote_groups *groups, const struct vote_group *worst,
                                                unsigned fact)
{
    const struct vote_group rest = tally_count_all(groups, worst, fact_rules(fact)->source);
    if (rest.counts[VIEW_TESTED][SIDE_TARGET][fact] >= BROAD_BAD_MIN &&
        excess_of(&rest, VIEW_TESTED, fact) >= BROAD_EXCESS_MIN) {
        return RANK_BROAD_FAULT;
    }
    return may_be_meant(fact) && groups->count > 1 ? RANK_QUESTION_ABOUT_ALL : RANK_FAULT_OF_ALL;
}

static void judge_all_endpoints(struct ranked_finding *gravest, const struct vote_groups *groups,
                                const struct vote_group *all, unsigned fact)
{
    if (!is_finding(groups, all, fact)) {
        return;
    }

    const struct vote_group *worst = find_worst_endpoint(groups, VIEW_TESTED, fact, 0);
    if (worst != NULL) {
        const enum finding_rank rank = rank_finding_about_all(groups, worst, fact);
        keep_graver_finding(gravest, (struct ranked_finding){rank, all, worst, fact});
    }
}

static void judge_each_endpoint(struct ranked_finding *gravest, const struct vote_groups *groups, unsigned fact)
{
    const enum finding_rank rank = may_be_meant(fact) ? RANK_QUESTION_ABOUT_ENDPOINT : RANK_FAULT_OF_ENDPOINT;
    for (const struct vote_group *group = groups->list; group < groups->list + groups->count; group++) {
        if (is_finding(groups, group, fact)) {
            keep_graver_finding(gravest, (struct ranked_finding){rank, group, group, fact});
        }
    }
}

/* The busiest endpoint is the first to show harm to all. So a question waits a little for the other endpoints, if they
 * have users and the target has given none of them another answer. */
static bool is_too_early_to_ask(const struct vote_groups *groups, unsigned fact)
{
    /* The votes for all endpoints together do not count POSTs, so waiting would change nothing. */
    if (fact_rules(fact)->source == VOTE_FROM_POSTS) {
        return false;
    }

    const struct vote_group *worst = find_worst_endpoint(groups, VIEW_TESTED, fact, 0);
    if (worst == NULL || worst->sides[SIDE_TARGET].calls >= QUESTION_CALLS) {
        return false;
    }

    const struct vote_group rest = tally_count_all(groups, worst, fact_rules(fact)->source);
    const struct tally_share target = tally_share_of(&rest, VIEW_TESTED, SIDE_TARGET, fact);
    return target.bad == target.all && rest.counts[VIEW_STEP][SIDE_CURRENT][FACT_VOTED] >= AWAITED_USERS_MIN;
}

void tally_find_gravest(struct tally_finding *out, const struct vote_groups *groups)
{
    const struct vote_group all_answers = tally_count_all(groups, NULL, VOTE_FROM_ANSWER);
    const struct vote_group all_times = tally_count_all(groups, NULL, VOTE_FROM_LATENCY);
    struct ranked_finding gravest = {.rank = RANK_NONE};

    for (unsigned fact = 0; fact < FACT_COUNT; fact++) {
        if (fact_is_bad(fact)) {
            const bool is_about_speed = fact_rules(fact)->source == VOTE_FROM_LATENCY;
            judge_all_endpoints(&gravest, groups, is_about_speed ? &all_times : &all_answers, fact);
            judge_each_endpoint(&gravest, groups, fact);
        }
    }
    if (gravest.rank == RANK_NONE) {
        return;
    }

    tally_describe_finding(out, gravest.group, gravest.worst_endpoint, VIEW_SHOWN, gravest.fact);
    out->is_question = gravest.rank <= RANK_QUESTION_ABOUT_ENDPOINT;
    out->is_early = out->is_question && is_too_early_to_ask(groups, gravest.fact);
}

/* ---- broken endpoints ---- */

/* If a user has been served after a failure, the trouble is over. */
static bool has_failed_all_users(const struct vote_group *group)
{
    const struct tally_share target = tally_share_of(group, VIEW_EVER, SIDE_TARGET, VOTE_KIND_FAILED);
    return target.bad >= BROKEN_USERS_MIN && target.bad == target.all &&
           votes_count_served(&group->sides[SIDE_TARGET]) == 0;
}

/* After a step of 0 %, the current build has no votes, so only a proxy knows what it has served. The votes for other
 * paths prove nothing, because the two builds may have got different paths. */
static bool is_server_error_new(const struct vote_group *group)
{
    if (group->counts[VIEW_EVER][SIDE_CURRENT][VOTE_KIND_FAILED] > 0) {
        return false;
    }
    if (group->endpoint->worked_before) {
        return true;
    }
    return group->endpoint->statuses[VOTE_KIND_FAILED] >= 500 && !group->is_new &&
           strcmp(group->name, ENDPOINT_OTHER_NAME) != 0;
}

void tally_find_broken_endpoint(struct tally_finding *out, const struct vote_groups *groups)
{
    const struct tally_input *input = groups->input;
    for (const struct vote_group *group = groups->list; group < groups->list + groups->count; group++) {
        const bool is_allowed =
            input->tolerance.failures >= 1 || tally_is_excused(input, group->name, VOTE_KIND_FAILED);

        if (!group->is_only_shown && !is_allowed && has_failed_all_users(group) && is_server_error_new(group)) {
            tally_describe_broken_endpoint(out, group);
            out->is_question = out->is_unconfirmed = true;
            return;
        }
    }
}

/* ---- regressions and explanations ---- */

static bool is_regression_tolerated(const struct tally_input *input, const struct vote_group *group,
                                    enum proto_vote_kind kind)
{
    if (tally_is_excused(input, group->name, kind)) {
        return true;
    }
    if (kind == VOTE_KIND_SLOW) {
        return group->endpoint->regression.time_ms < input->tolerance.latency_ms;
    }

    const struct tally_share failed = tally_share_of(group, VIEW_EVER, SIDE_TARGET, VOTE_KIND_FAILED);
    return failed.bad < input->tolerance.failures * failed.all;
}

/* A regression has hit too few users for a finding, so it is only a question. */
void tally_find_regression(struct tally_finding *out, const struct vote_groups *groups)
{
    for (const struct vote_group *group = groups->list; group < groups->list + groups->count; group++) {
        const enum proto_vote_kind answer = group->endpoint->regression.kind;
        const enum proto_vote_kind kind = answer == VOTE_KIND_FAILED ? VOTE_KIND_FAILED : VOTE_KIND_SLOW;

        if (answer != VOTE_KIND_UNSPECIFIED && !is_regression_tolerated(groups->input, group, kind)) {
            tally_describe_regression(out, group, kind);
            out->is_question = out->is_unconfirmed = true;
            return;
        }
    }
}

void tally_explain_sums(struct tally_finding *out, const struct vote_groups *groups, enum proto_vote_kind kind)
{
    const struct vote_group *worst = find_worst_endpoint(groups, VIEW_EVER, kind, EXPLANATION_EVIDENCE);
    if (worst != NULL) {
        tally_describe_finding(out, worst, worst, VIEW_EVER, kind);
    }
}
