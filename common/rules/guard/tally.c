/* Counts the votes of each endpoint, and of all endpoints together, and looks for a finding.
 *
 * A finding needs 5 bad votes of one kind, 25 points more than the current build, and a log-likelihood ratio of 9 +
 * ln(endpoints). The running step alone must show half of that ratio. In that second test, a slot of the current build
 * counts as bad if any of its answers was. So an outage of both builds is no finding, whichever build votes first.
 *
 * At 100 %, the builds do not vote at the same time. The second test then only asks whether the target's newest votes are
 * still bad, and vote_suspicion.c decides what follows from a finding. */
#include "rules/guard/tally.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/text_hash.h"
#include "base/utf8.h"

/* ---- thresholds; their tests are in tally_test.c ---- */

/* The running step alone needs TALLY_MORE_MIN too, and the log-likelihood ratio divided by this. So good votes of the current
 * build from before an outage do not count against the target.
 * Test: an_outage_is_no_finding_although_the_current_build_voted_before_it. */
#define STEP_EVIDENCE_DIVISOR 2

/* At 100 %, failures need only the log-likelihood ratio divided by this, because fresh votes must confirm them. So a
 * small site does not complete a build that fails for all 7 users of an endpoint. */
#define SUSPECTED_FAILURES_DIVISOR 2

/* For a POST that no longer redirects, this replaces TALLY_MORE_MIN. So a minority of users who mistype a password, or
 * who are logged out, is no finding. Test: mistyped_passwords_and_lost_logins_are_no_finding. */
#define NOT_REDIRECTED_MORE_MIN 0.5

/* If the target has redirected nobody, this many users and this log-likelihood ratio are enough: 4 of 4 against 0 of 5.
 * Only newcomers log in, so a broken login would pass with the usual numbers.
 * Test: a_post_that_no_longer_redirects_is_a_question. */
#define NOBODY_REDIRECTED_MIN 4
#define NOBODY_REDIRECTED_EVIDENCE 6

/* If the target refuses everybody at an endpoint, this many users are enough whom the current build still serves. A
 * site may have only five git clients. Test: a_few_tokens_that_only_the_target_refuses_are_a_question. */
#define REFUSED_ONLY_BY_TARGET_MIN 4

/* Harm counts as broad if this many bad votes, and this difference of shares, remain without the worst endpoint. So one
 * busy endpoint that changes on purpose rolls nothing back. Test: harm_to_all_endpoints_is_no_question. */
#define BROAD_BAD_MIN 2
#define BROAD_MORE_MIN 0.5

/* A build that refuses everything shows that first at its busiest endpoint, and would only be frozen. So a question
 * waits for other endpoints, at most until its own has this many calls of the target.
 * Test: a_question_waits_a_little_for_the_other_endpoints. */
#define QUESTION_CALLS 30

/* A vote is slow from twice the current build's median on, but it must be at least this much above the median. So a few
 * milliseconds more at a quick endpoint are no finding. */
#define SLOWER_BY_MIN_MS 10

/* The current build's times are multiplied by this, so that a small change across the mark proves nothing. */
#define CURRENT_TIME_FACTOR 1.5

/* A second mark is this many times as high. It shows a far slower target even if many votes of the current build are
 * above the first mark. */
#define VERY_SLOW_TIMES 4

/* An endpoint is named as the cause of bad sums only above this log-likelihood ratio. This changes no verdict. */
#define EXPLAINS_MIN 2

/* ---- types ---- */

/* What is true of a slot's vote. The numbers between VOTED and VERY_SLOW are the contract's VoteKind. POSTED: the
 * slot counts for NOT_REDIRECTED, as a good or a bad vote. */
enum { VOTED, SLOW = VOTE_KIND_SLOW, NOT_REDIRECTED = VOTE_KIND_NOT_REDIRECTED, VERY_SLOW, TIMED, POSTED, FACTS };

#define SPEED_FACTS (1u << SLOW | 1u << VERY_SLOW | 1u << TIMED)
#define POST_FACTS (1u << NOT_REDIRECTED | 1u << POSTED)

/* The ways in which slots are counted. */
enum view {
    SHOWN,  /* the votes as they are */
    TESTED, /* with each doubt decided for the target */
    STEP,   /* the same, for the steps from group.since on */
    EVER,   /* a slot is bad if any of its answers was */
    VIEWS
};

/* An endpoint, or all together. */
struct group {
    const char *name;
    const struct votes_endpoint *votes;
    uint64_t slow_ms;            /* 0: speed is not judged */
    uint64_t slow_if_warming_ms; /* a process that warms up must take this long too */
    bool is_new;                 /* the current build does not serve it */
    bool is_in_all;
    bool is_only_shown;         /* it makes no finding */
    bool is_post;               /* it is a POST that the target has not removed on purpose */
    unsigned since[SIDE_COUNT]; /* below 100 %, both are the running step */
    uint32_t counts[VIEWS][SIDE_COUNT][FACTS];
};

struct count {
    const struct tally_input *input;
    struct group groups[ENDPOINT_COUNT];
    size_t len;
};

/* ---- counting ---- */

static bool is_about_speed(unsigned fact)
{
    return fact == SLOW || fact == VERY_SLOW;
}

static bool is_last_step(const struct count *count)
{
    return count->input->suspicion != NULL;
}

static unsigned speed_facts(const struct group *group, uint8_t time, double factor)
{
    const double ms = (double)votes_least_ms(time) * factor, slow_ms = (double)group->slow_ms;
    if (time == 0 || group->slow_ms == 0) {
        return 0;
    }

    unsigned facts = 1u << TIMED;
    if (ms >= slow_ms) {
        facts |= 1u << SLOW;
    }
    if (ms >= VERY_SLOW_TIMES * slow_ms) {
        facts |= 1u << VERY_SLOW;
    }
    return facts;
}

static unsigned speed_facts_as_voted(const struct group *group, struct votes_slot slot, uint8_t time)
{
    const unsigned facts = speed_facts(group, time, 1);
    if ((slot.kinds & VOTES_WARMING) != 0 && votes_least_ms(time) < group->slow_if_warming_ms) {
        return facts & 1u << TIMED;
    }
    return facts;
}

/* A new endpoint may redirect or be empty on purpose. */
static unsigned target_facts(const struct group *group, struct votes_slot slot, enum view view)
{
    unsigned kinds = 1u << slot.kind;
    if (view == STEP) {
        kinds &= slot.kinds;
    }
    if (group->is_new) {
        kinds &= ~VOTES_SERVED;
    }
    return kinds | speed_facts_as_voted(group, slot, slot.time);
}

static unsigned current_facts(const struct group *group, struct votes_slot slot, enum view view)
{
    if (view == STEP) {
        /* After a failure, a slot's times may all be from before the trouble. */
        const uint8_t slowest = (slot.kinds & 1u << VOTE_KIND_FAILED) != 0 ? 0 : slot.slowest;
        return slot.kinds | speed_facts(group, slowest, CURRENT_TIME_FACTOR);
    }

    /* A bad vote of the current build also counts for each milder kind. Every answer is milder than a failure. A
     * redirect or an empty answer is milder than a refusal. */
    unsigned milder = 0;
    if (slot.kind == VOTE_KIND_FAILED) {
        milder = ~(SPEED_FACTS | POST_FACTS);
    } else if (slot.kind == VOTE_KIND_REFUSED) {
        milder = VOTES_SERVED;
    }
    return 1u << slot.kind | milder | speed_facts(group, slot.time, CURRENT_TIME_FACTOR);
}

/* A user who mistypes a password gets a page first, and a redirect later. A user who was logged out gets them in the
 * other order. That redirect does not show how the current build answers a POST that works. */
static unsigned post_facts(struct votes_slot slot, enum side side)
{
    const bool has_page = (slot.kinds & 1u << VOTE_KIND_GOOD) != 0;
    if ((slot.kinds & 1u << VOTE_KIND_REDIRECTED) == 0) {
        return has_page ? POST_FACTS : 0;
    }

    const bool was_logged_out = has_page && slot.kind == VOTE_KIND_REDIRECTED;
    return was_logged_out && side == SIDE_CURRENT ? POST_FACTS : 1u << POSTED;
}

static void count_slot(struct group *sum, const struct group *group, enum side side, struct votes_slot slot)
{
    unsigned voted = 1u << VOTED;
    if (sum->is_post) {
        voted |= post_facts(slot, side);
    }

    unsigned (*const tested)(const struct group *, struct votes_slot, enum view) =
        side == SIDE_TARGET ? target_facts : current_facts;
    const unsigned facts[VIEWS] = {[SHOWN] = voted | 1u << slot.kind | speed_facts_as_voted(group, slot, slot.time),
                                   [TESTED] = voted | tested(group, slot, TESTED),
                                   [STEP] = slot.step >= sum->since[side] ? voted | tested(group, slot, STEP) : 0,
                                   [EVER] = voted | slot.kinds | speed_facts_as_voted(group, slot, slot.slowest)};

    for (size_t view = 0; view < VIEWS; view++) {
        for (unsigned fact = 0; fact < FACTS; fact++) {
            sum->counts[view][side][fact] += facts[view] >> fact & 1;
        }
    }
}

/* 0: fewer than `least` slots have a time. */
static uint32_t find_median_ms(const struct votes_side *side, unsigned least)
{
    unsigned of_time[UINT8_MAX + 1] = {0}, below = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        of_time[side->slots[i].time]++;
    }

    const unsigned timed = VOTES_SLOTS - of_time[0];
    uint8_t time = 0;
    while (timed >= least && 2 * below <= timed) {
        below += of_time[++time];
    }
    return (uint32_t)votes_least_ms(time);
}

static uint64_t find_slow_ms(uint64_t median_ms, uint64_t tolerated_ms)
{
    if (median_ms == 0) {
        return 0;
    }

    const uint64_t slow_ms = median_ms + max_u64(median_ms, SLOWER_BY_MIN_MS);
    const uint64_t least_ms = tolerated_ms == 0 ? 0 : UINT64_C(1) << comparison_bucket_of(tolerated_ms - 1);
    return max_u64(slow_ms, least_ms);
}

static enum proto_vote_kind kind_of(unsigned fact)
{
    return fact == VERY_SLOW ? VOTE_KIND_SLOW : (enum proto_vote_kind)fact;
}

/* Returns 1 << kind for each finding about this name that an operator has accepted. */
static unsigned find_accepted(const struct tally_input *input, const char *name)
{
    unsigned kinds = 0;
    for (size_t i = 0; i < input->accepted_count; i++) {
        const unsigned kind = (unsigned)input->accepted[i]->kind;
        if (kind < VOTE_KIND_ARRAY_SIZE && strcmp(input->accepted[i]->endpoint, name) == 0) {
            kinds |= 1u << kind;
        }
    }
    return kinds;
}

static void count_slots(struct group *group)
{
    const struct votes_side *sides = group->votes->sides;
    memset(group->counts, 0, sizeof group->counts);

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            if (sides[side].slots[i].kind != 0) {
                count_slot(group, group, side, sides[side].slots[i]);
            }
        }
    }
}

/* Chooses the votes for the second test at 100 %. The target's are those of its newest step or round, so a cleared
 * suspicion does not come back. The current build's are those from that step on, or those as a control. If these are
 * too few, all its votes count. */
static void choose_newest_votes(struct group *group, unsigned last_step)
{
    const struct votes_side *sides = group->votes->sides;
    unsigned newest = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        newest = max_u32(newest, sides[SIDE_TARGET].slots[i].step);
    }

    const unsigned since = min_u32(newest, last_step + 1);
    unsigned current_votes = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        current_votes += sides[SIDE_CURRENT].slots[i].kind != 0 && sides[SIDE_CURRENT].slots[i].step >= since;
    }

    group->since[SIDE_TARGET] = newest;
    group->since[SIDE_CURRENT] = current_votes >= TALLY_FRESH_MIN ? since : 0;
}

static void count_endpoint(struct count *count, const struct votes *votes, size_t index)
{
    const struct tally_input *input = count->input;
    const struct votes_side *sides = votes->endpoints[index].sides;
    struct group *group = &count->groups[count->len];
    *group = (struct group){.name = endpoint_table_name(&votes->table, index), .votes = &votes->endpoints[index]};
    if (group->name[0] == '\0') {
        return;
    }

    if (index != ENDPOINT_OTHER) {
        const uint64_t median_ms = find_median_ms(&sides[SIDE_CURRENT], COMPARISON_BAD_MIN);
        group->slow_ms = find_slow_ms(median_ms, input->tolerance.latency_ms);
        group->slow_if_warming_ms = median_ms + COMPARISON_WARMING_MS;
    }
    group->is_new = votes_count_served(&sides[SIDE_CURRENT]) == 0;
    group->is_post =
        strncmp(group->name, "POST ", strlen("POST ")) == 0 && group->votes->statuses[VOTE_KIND_GOOD] != 410;
    group->is_only_shown = is_last_step(count) && group->votes->is_method;
    group->is_in_all = !group->is_only_shown && !endpoint_is_listed(input->tolerated, group->name) &&
                       find_accepted(input, group->name) == 0;

    group->since[SIDE_CURRENT] = group->since[SIDE_TARGET] = input->step;
    if (is_last_step(count)) {
        choose_newest_votes(group, input->step);
    }
    count_slots(group);

    if (group->counts[SHOWN][SIDE_CURRENT][VOTED] + group->counts[SHOWN][SIDE_TARGET][VOTED] > 0) {
        count->len++;
    }
}

/* A hash chooses which of a slot's newest votes counts for all endpoints. Its first answer would nearly always be that
 * of the start page. NULL: the slot has no vote. */
static const struct group *choose_vote(const struct count *count, const struct group *left_out, enum side side,
                                       size_t slot, bool is_speed)
{
    const struct group *chosen = NULL;
    uint64_t highest = 0;
    for (size_t i = 0; i < count->len; i++) {
        const struct group *group = &count->groups[i];
        const struct votes_slot *vote = &group->votes->sides[side].slots[slot];
        if (vote->kind == 0 || !group->is_in_all || group == left_out ||
            (is_speed && speed_facts(group, vote->time, 1) == 0)) {
            continue;
        }

        const uint64_t rank = (uint64_t)vote->step << 32 | (uint32_t)text_mix(text_mix(slot + 1, i << 16), 0);
        if (rank >= highest) {
            chosen = group;
            highest = rank;
        }
    }
    return chosen;
}

static struct group count_all(const struct count *count, const struct group *left_out, bool is_speed)
{
    struct group all = {.name = ""};
    for (enum side side = 0; side < SIDE_COUNT; side++) {
        for (size_t i = 0; i < count->len; i++) {
            all.since[side] = max_u32(all.since[side], count->groups[i].since[side]);
        }

        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            const struct group *group = choose_vote(count, left_out, side, i, is_speed);
            if (group != NULL) {
                count_slot(&all, group, side, group->votes->sides[side].slots[i]);
            }
        }
    }
    return all;
}

/* ---- tests ---- */

static struct tally_share share_of(const struct group *group, enum view view, enum side side, unsigned fact)
{
    const uint32_t *counts = group->counts[view][side];
    if (fact == NOT_REDIRECTED) {
        return (struct tally_share){counts[fact], counts[POSTED]};
    }
    return (struct tally_share){counts[fact], counts[is_about_speed(fact) ? TIMED : VOTED]};
}

/* How much larger the target's share of bad votes is. 0: a build has no votes. */
static double excess_of(const struct group *group, enum view view, unsigned fact)
{
    const struct tally_share target = share_of(group, view, SIDE_TARGET, fact),
                             current = share_of(group, view, SIDE_CURRENT, fact);
    if (target.all == 0 || current.all == 0) {
        return 0;
    }
    return (double)target.bad / target.all - (double)current.bad / current.all;
}

/* If the current build has no votes, this assumes as many good ones as the target has votes. */
static double evidence_of(const struct group *group, enum view view, unsigned fact)
{
    const struct tally_share target = share_of(group, view, SIDE_TARGET, fact),
                             current = share_of(group, view, SIDE_CURRENT, fact);
    return comparison_evidence(target.bad, target.all, current.bad, current.all > 0 ? current.all : target.all);
}

static bool is_judged(const struct count *count, const char *name, unsigned fact)
{
    const unsigned accepted = find_accepted(count->input, name) | find_accepted(count->input, "");
    return (accepted & 1u << kind_of(fact)) == 0 && !endpoint_is_listed(count->input->tolerated, name);
}

/* Whether the target's share of bad votes is so much larger that it matters. */
static bool differs_enough(const struct count *count, const struct group *group, unsigned fact)
{
    const double least = fact == NOT_REDIRECTED ? NOT_REDIRECTED_MORE_MIN : TALLY_MORE_MIN;
    const double excess = excess_of(group, TESTED, fact);
    return excess >= least && excess_of(group, STEP, fact) >= least &&
           (is_about_speed(fact) || excess > count->input->tolerance.failures);
}

/* A client with a token asks both builds in turn. If only the target refuses it, its token is not the cause. */
static bool is_refused_only_by_target(const struct votes_endpoint *votes)
{
    unsigned users = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        const struct votes_slot current = votes->sides[SIDE_CURRENT].slots[i],
                                target = votes->sides[SIDE_TARGET].slots[i];
        if ((target.kinds & VOTES_SERVED) != 0) {
            return false;
        }

        const bool is_still_served =
            current.kinds != 0 && (current.kinds & ~VOTES_SERVED) == 0 && current.step >= target.step;
        users += is_still_served && target.kind == VOTE_KIND_REFUSED;
    }
    return users >= REFUSED_ONLY_BY_TARGET_MIN;
}

/* Whether chance hardly explains the target's bad votes. */
static bool has_evidence(const struct count *count, const struct group *group, unsigned fact)
{
    const uint32_t bad = group->counts[TESTED][SIDE_TARGET][fact];
    const double evidence = evidence_of(group, TESTED, fact), needed = COMPARISON_EVIDENCE + log((double)count->len);
    if (fact == NOT_REDIRECTED && bad == group->counts[TESTED][SIDE_TARGET][POSTED]) {
        return bad >= NOBODY_REDIRECTED_MIN && evidence >= NOBODY_REDIRECTED_EVIDENCE;
    }
    if (fact == VOTE_KIND_REFUSED && group->votes != NULL && !group->votes->is_method &&
        is_refused_only_by_target(group->votes)) {
        return true;
    }
    if (bad < COMPARISON_BAD_MIN) {
        return false;
    }

    if (!is_last_step(count)) {
        return evidence >= needed && evidence_of(group, STEP, fact) >= needed / STEP_EVIDENCE_DIVISOR;
    }
    if (fact == VOTE_KIND_FAILED) {
        return evidence >= needed / SUSPECTED_FAILURES_DIVISOR;
    }
    return evidence >= needed;
}

/* At 100 %, the current build may have few votes or none, as after a restart of the tracker. If none of them failed,
 * this assumes as many good ones as the target has votes. The control then shows whether that is true. */
static void assume_good_votes(struct group *group)
{
    if (group->counts[EVER][SIDE_CURRENT][VOTE_KIND_FAILED] > 0) {
        return;
    }

    for (size_t view = TESTED; view <= STEP; view++) {
        uint32_t *votes = &group->counts[view][SIDE_CURRENT][VOTED];
        *votes = max_u32(*votes, group->counts[view][SIDE_TARGET][VOTED]);
    }
}

static bool is_finding(const struct count *count, const struct group *group, unsigned fact)
{
    struct group tested = *group;
    if (is_last_step(count) && fact == VOTE_KIND_FAILED) {
        assume_good_votes(&tested);
    }

    return !group->is_only_shown && differs_enough(count, &tested, fact) && has_evidence(count, &tested, fact) &&
           is_judged(count, group->name, fact);
}

/* ---- findings ---- */

static bool may_be_meant(unsigned fact)
{
    return fact == VOTE_KIND_REFUSED || fact == VOTE_KIND_REDIRECTED || fact == VOTE_KIND_EMPTY ||
           fact == NOT_REDIRECTED;
}

static void append_fault(struct tally_finding *out, unsigned status)
{
    static const char *const FAULTS[VOTE_KIND_ARRAY_SIZE] = {[VOTE_KIND_FAILED] = "failed",
                                                             [VOTE_KIND_DROPPED] = "dropped the stream at once",
                                                             [VOTE_KIND_REFUSED] = "refused the request",
                                                             [VOTE_KIND_REDIRECTED] = "redirected",
                                                             [VOTE_KIND_EMPTY] = "answered 200 with an empty body",
                                                             [VOTE_KIND_SLOW] = "took at least twice the usual time",
                                                             [VOTE_KIND_NOT_REDIRECTED] = "no longer redirected"};

    if (out->slow_above_ms > 0) {
        utf8_append(out->text, sizeof out->text, " took %" PRIu32 " ms or more", out->slow_above_ms);
    } else if (status >= 300 && vote_kind_of(status, false) == out->kind) {
        utf8_append(out->text, sizeof out->text, " %s %u", status < 400 ? "redirected with" : "answered", status);
    } else {
        utf8_append(out->text, sizeof out->text, " %s", FAULTS[out->kind]);
    }
}

static enum comparison_verdict verdict_of(unsigned fact)
{
    if (is_about_speed(fact)) {
        return COMPARISON_SLOWER;
    }
    return may_be_meant(fact) ? COMPARISON_ANSWERS_DIFFER : COMPARISON_FAILS_MORE;
}

/* `worst` is the group itself, unless that is all endpoints together. */
static void describe(struct tally_finding *out, const struct group *group, const struct group *worst, enum view view,
                     unsigned fact)
{
    const struct tally_share target = share_of(group, view, SIDE_TARGET, fact),
                             current = share_of(group, view, SIDE_CURRENT, fact);
    const bool is_method = worst->votes->is_method, is_other = strcmp(worst->name, ENDPOINT_OTHER_NAME) == 0;

    *out = (struct tally_finding){.verdict = verdict_of(fact),
                                  .kind = kind_of(fact),
                                  .type = worst->votes->type,
                                  .is_method = is_method,
                                  .is_very_slow = fact == VERY_SLOW,
                                  .sides = {current, target}};
    if (is_about_speed(fact)) {
        out->slow_above_ms = (uint32_t)group->slow_ms * (fact == SLOW ? 1 : VERY_SLOW_TIMES);
    }
    utf8_format(out->endpoint.text, sizeof out->endpoint.text, "%s", group->name);

    const char *subject = group->name;
    if (group != worst) {
        subject = "The service";
    } else if (is_other) {
        subject = is_method ? "Other methods" : "Other paths";
    }

    utf8_format(out->text, sizeof out->text, "%s", subject);
    append_fault(out, worst->votes->statuses[out->kind]);
    utf8_append(out->text, sizeof out->text, " for %" PRIu32 " of %" PRIu32 " %s", target.bad, target.all,
                is_method ? "actors" : "users");
    if (current.all > 0) {
        utf8_append(out->text, sizeof out->text, ", against %" PRIu32 " of %" PRIu32, current.bad, current.all);
    }
    if (group != worst && !is_other) {
        utf8_append(out->text, sizeof out->text, ", most clearly at %s", worst->name);
    }
}

/* If there are several findings, the one with the highest rank is reported. */
enum rank { RANK_NONE, RANK_QUESTION_OF_ALL, RANK_QUESTION, RANK_ALL, RANK_ENDPOINT, RANK_BROAD };

struct choice {
    struct tally_finding *finding;
    enum rank rank;
    double evidence;
};

static void offer(struct choice *choice, enum rank rank, const struct group *group, const struct group *worst,
                  unsigned fact)
{
    const double evidence = evidence_of(group, TESTED, fact);
    if (rank > choice->rank || (rank == choice->rank && evidence >= choice->evidence)) {
        describe(choice->finding, group, worst, SHOWN, fact);
        choice->finding->is_question = rank <= RANK_QUESTION;
        choice->rank = rank;
        choice->evidence = evidence;
    }
}

/* NULL: no endpoint has this much evidence. */
static const struct group *find_worst(const struct count *count, enum view view, unsigned fact, double least)
{
    const struct group *worst = NULL;
    for (size_t i = 0; i < count->len; i++) {
        const double evidence = evidence_of(&count->groups[i], view, fact);
        if (evidence > least && is_judged(count, count->groups[i].name, fact)) {
            worst = &count->groups[i];
            least = evidence;
        }
    }
    return worst;
}

/* One busy endpoint can decide the votes for all endpoints. So the others must show the harm too, if there are any. */
static enum rank rank_all(const struct count *count, const struct group *worst, unsigned fact)
{
    const struct group rest = count_all(count, worst, is_about_speed(fact));
    if (rest.counts[TESTED][SIDE_TARGET][fact] >= BROAD_BAD_MIN && excess_of(&rest, TESTED, fact) >= BROAD_MORE_MIN) {
        return RANK_BROAD;
    }
    return may_be_meant(fact) && count->len > 1 ? RANK_QUESTION_OF_ALL : RANK_ALL;
}

/* The busiest endpoint is the first to show harm to all. So a question waits a little for the other endpoints, if they
 * have users and the target has given none of them another answer. */
static bool is_too_early_to_ask(const struct count *count, const struct tally_finding *finding)
{
    const struct group *worst = find_worst(count, TESTED, finding->kind, 0);
    const struct group rest = count_all(count, worst, false);
    const struct tally_share target = share_of(&rest, TESTED, SIDE_TARGET, finding->kind);
    return worst != NULL && worst->votes->sides[SIDE_TARGET].calls < QUESTION_CALLS && target.bad == target.all &&
           rest.counts[STEP][SIDE_CURRENT][VOTED] >= COMPARISON_BAD_MIN;
}

static void judge(struct tally_finding *out, const struct count *count)
{
    const struct group answers = count_all(count, NULL, false), times = count_all(count, NULL, true);
    struct choice choice = {.finding = out};

    for (unsigned fact = VOTE_KIND_FAILED; fact <= VERY_SLOW; fact++) {
        const struct group *all = is_about_speed(fact) ? &times : &answers;
        if (is_finding(count, all, fact)) {
            const struct group *worst = find_worst(count, TESTED, fact, 0);
            if (worst != NULL) {
                offer(&choice, rank_all(count, worst, fact), all, worst, fact);
            }
        }

        for (const struct group *group = count->groups; group < count->groups + count->len; group++) {
            if (is_finding(count, group, fact)) {
                offer(&choice, may_be_meant(fact) ? RANK_QUESTION : RANK_ENDPOINT, group, group, fact);
            }
        }
    }

    out->is_early = out->is_question && out->kind != VOTE_KIND_NOT_REDIRECTED && is_too_early_to_ask(count, out);
}

static bool is_regression_tolerated(const struct count *count, const struct group *group)
{
    const struct comparison_tolerance tolerance = count->input->tolerance;
    const struct vote *vote = &group->votes->regression;
    if (vote->kind != VOTE_KIND_FAILED) {
        return vote->time_ms < tolerance.latency_ms || !is_judged(count, group->name, SLOW);
    }

    const struct tally_share failed = share_of(group, EVER, SIDE_TARGET, VOTE_KIND_FAILED);
    return failed.bad < tolerance.failures * failed.all || !is_judged(count, group->name, VOTE_KIND_FAILED);
}

/* A regression has hit too few users for a finding, so it is only a question. */
static void ask_about_regression(struct tally_finding *out, const struct count *count)
{
    for (const struct group *group = count->groups; group < count->groups + count->len; group++) {
        const struct vote *vote = &group->votes->regression;
        if (vote->kind == 0 || is_regression_tolerated(count, group)) {
            continue;
        }

        const bool is_failure = vote->kind == VOTE_KIND_FAILED;
        describe(out, group, group, EVER, is_failure ? VOTE_KIND_FAILED : SLOW);
        out->is_question = true;
        out->slow_above_ms = 0;
        out->sides[SIDE_TARGET] = (struct tally_share){.bad = 1, .all = 1};
        out->sides[SIDE_CURRENT] = (struct tally_share){.bad = 0, .all = 1};

        const bool is_other = strcmp(group->name, ENDPOINT_OTHER_NAME) == 0;
        utf8_format(out->text, sizeof out->text, "%s", is_other ? "A path with few users" : group->name);
        append_fault(out, vote->status);
        utf8_append(out->text, sizeof out->text,
                    " again and again for a user whom the current build served well there");
        if (is_other) {
            utf8_append(out->text, sizeof out->text, "; an access log has the path");
        }
        return;
    }
}

static void explain(struct tally_finding *out, const struct count *count, unsigned fact)
{
    const struct group *worst = find_worst(count, EVER, fact, EXPLAINS_MIN);
    if (worst != NULL) {
        describe(out, worst, worst, EVER, fact);
    }
}

/* ---- the votes since a suspicion ---- */

/* Counts the votes for the finding again, from these rounds on. That overwrites what `count` has for the second test. */
static void count_since(struct tally_share out[SIDE_COUNT], struct count *count, const struct tally_finding *suspected,
                        unsigned current_round, unsigned target_round)
{
    const unsigned fact = suspected->is_very_slow ? VERY_SLOW : (unsigned)suspected->kind;
    struct group counted = {.name = ""};

    for (struct group *group = count->groups; group < count->groups + count->len; group++) {
        group->since[SIDE_CURRENT] = current_round;
        group->since[SIDE_TARGET] = target_round;
        if (strcmp(group->name, suspected->endpoint.text) == 0) {
            counted = *group;
            count_slots(&counted);
        }
    }
    if (suspected->endpoint.text[0] == '\0') {
        counted = count_all(count, NULL, is_about_speed(fact));
    }

    out[SIDE_CURRENT] = share_of(&counted, STEP, SIDE_CURRENT, fact);
    out[SIDE_TARGET] = share_of(&counted, STEP, SIDE_TARGET, fact);
}

static void count_fresh(struct tally_fresh *out, struct count *count, const struct vote_suspicion *suspicion)
{
    const struct tally_finding *suspected = &suspicion->finding;
    const unsigned control_round = suspicion->control_round > 0 ? suspicion->control_round : suspicion->round;

    count_since(out->in_round, count, suspected, suspicion->round, suspicion->round);
    count_since(out->with_control, count, suspected, control_round, control_round + 1);
    out->is_accepted = !is_judged(count, suspected->endpoint.text, suspected->kind);
}

/* ---- the table ---- */

static struct tally_side make_side(const struct group *group, enum side side)
{
    const uint32_t *counts = group->counts[SHOWN][side];
    struct tally_side shown = {
        .votes = counts[VOTED], .timed = counts[TIMED], .median_ms = find_median_ms(&group->votes->sides[side], 1)};
    memcpy(shown.of_kind, counts, sizeof shown.of_kind);
    return shown;
}

static struct tally_row make_row(const struct count *count, const struct group *group, double current_calls)
{
    struct tally_row row = {.sides = {make_side(group, SIDE_CURRENT), make_side(group, SIDE_TARGET)},
                            .slow_above_ms = (uint32_t)group->slow_ms,
                            .is_tolerated = endpoint_is_listed(count->input->tolerated, group->name)};
    utf8_format(row.endpoint.text, sizeof row.endpoint.text, "%s", group->name);

    const bool is_busy = (double)group->votes->sides[SIDE_CURRENT].calls >= VOTES_BUSY_SHARE * current_calls &&
                         row.sides[SIDE_CURRENT].votes >= COMPARISON_BAD_MIN &&
                         strcmp(group->name, ENDPOINT_OTHER_NAME) != 0;
    row.is_unseen = is_busy && !row.is_tolerated && row.sides[SIDE_TARGET].votes < VOTES_ENOUGH;

    for (unsigned fact = VOTE_KIND_FAILED; fact <= VERY_SLOW; fact++) {
        row.evidence = fmax(row.evidence, evidence_of(group, TESTED, fact));
    }
    return row;
}

static int compare_rows(const void *left, const void *right)
{
    const struct tally_row *a = left, *b = right;
    if (a->evidence != b->evidence) {
        return a->evidence > b->evidence ? -1 : 1;
    }
    if (a->is_unseen != b->is_unseen) {
        return a->is_unseen ? -1 : 1;
    }
    return strcmp(a->endpoint.text, b->endpoint.text);
}

void tally_make(struct vote_tally *out, const struct votes *votes, const struct tally_input *input)
{
    struct count count = {.input = input};
    double current_calls[2] = {0}; /* by is_method, because one request may cause many calls */
    memset(out, 0, sizeof *out);

    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        count_endpoint(&count, votes, i);
        current_calls[votes->endpoints[i].is_method] += (double)votes->endpoints[i].sides[SIDE_CURRENT].calls;
    }

    for (; out->count < count.len; out->count++) {
        const struct group *group = &count.groups[out->count];
        out->rows[out->count] = make_row(&count, group, current_calls[group->votes->is_method]);
        out->unseen += out->rows[out->count].is_unseen;
    }
    qsort(out->rows, out->count, sizeof out->rows[0], compare_rows);

    judge(&out->finding, &count);
    ask_about_regression(&out->regression, &count);
    if (!tally_has_found(&out->finding) && !is_last_step(&count)) {
        out->finding = out->regression;
    }
    explain(&out->most_failed, &count, VOTE_KIND_FAILED);
    explain(&out->most_slowed, &count, SLOW);

    if (is_last_step(&count) && tally_has_found(&input->suspicion->finding)) {
        count_fresh(&out->fresh, &count, input->suspicion);
    }
}
