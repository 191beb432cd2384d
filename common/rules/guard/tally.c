/* Counts the votes of each endpoint, and of all endpoints together, and looks for a finding.
 *
 * A finding needs 5 bad votes of one kind, 25 points more than the current build, and a log-likelihood ratio of 9 +
 * ln(endpoints). The running step alone must show half of that ratio. In that second test, a slot of the current build
 * counts as bad if any of its answers was. So an outage of both builds is no finding, whichever build votes first. */
#include "rules/guard/tally.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/text_hash.h"
#include "base/utf8.h"

/* ---- thresholds; their tests are in tally_test.c ---- */

/* The target's share of bad votes must be larger by this much. So a fault that only a few of many users have is no
 * finding. */
#define MORE_MIN 0.25

/* The running step alone needs MORE_MIN too, and the log-likelihood ratio divided by this. So good votes of the current
 * build from before an outage do not count against the target.
 * Test: an_outage_is_no_finding_although_the_current_build_voted_before_it. */
#define STEP_EVIDENCE_DIVISOR 2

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

/* An endpoint can be unseen only if it has this share of the current build's calls. So no step waits for the votes of a
 * rare endpoint. */
#define BUSY_SHARE 0.01

/* ---- types ---- */

/* What is true of a slot's vote. The numbers between VOTED and VERY_SLOW are the contract's VoteKind. */
enum { VOTED, SLOW = VOTE_KIND_SLOW, VERY_SLOW, TIMED, FACTS };

#define SPEED_FACTS (1u << SLOW | 1u << VERY_SLOW | 1u << TIMED)

/* The ways in which slots are counted. */
enum view {
    SHOWN,  /* the votes as they are */
    TESTED, /* with each doubt decided for the target */
    STEP,   /* the same, for the running step alone */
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
    uint32_t counts[VIEWS][2][FACTS];
};

struct count {
    const struct tally_question *question;
    struct group groups[ENDPOINT_COUNT];
    size_t len;
};

/* ---- counting ---- */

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
        milder = ~SPEED_FACTS;
    } else if (slot.kind == VOTE_KIND_REFUSED) {
        milder = VOTES_SERVED;
    }
    return 1u << slot.kind | milder | speed_facts(group, slot.time, CURRENT_TIME_FACTOR);
}

static void count_slot(struct group *sum, const struct group *group, bool is_target, struct votes_slot slot,
                       uint8_t step)
{
    unsigned (*const tested)(const struct group *, struct votes_slot, enum view) =
        is_target ? target_facts : current_facts;
    const unsigned facts[VIEWS] = {[SHOWN] =
                                       1u << VOTED | 1u << slot.kind | speed_facts_as_voted(group, slot, slot.time),
                                   [TESTED] = 1u << VOTED | tested(group, slot, TESTED),
                                   [STEP] = slot.step == step ? 1u << VOTED | tested(group, slot, STEP) : 0,
                                   [EVER] = 1u << VOTED | slot.kinds | speed_facts_as_voted(group, slot, slot.slowest)};

    for (size_t view = 0; view < VIEWS; view++) {
        for (unsigned fact = 0; fact < FACTS; fact++) {
            sum->counts[view][is_target][fact] += facts[view] >> fact & 1;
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
static unsigned find_accepted(const struct tally_question *question, const char *name)
{
    unsigned kinds = 0;
    for (size_t i = 0; i < question->accepted_count; i++) {
        const unsigned kind = (unsigned)question->accepted[i]->kind;
        if (kind < VOTE_KIND_ARRAY_SIZE && strcmp(question->accepted[i]->endpoint, name) == 0) {
            kinds |= 1u << kind;
        }
    }
    return kinds;
}

static void count_endpoint(struct count *count, const struct votes *votes, size_t index)
{
    const struct tally_question *question = count->question;
    const struct votes_side *sides = votes->endpoints[index].sides;
    struct group *group = &count->groups[count->len];
    *group = (struct group){.name = endpoint_table_name(&votes->table, index), .votes = &votes->endpoints[index]};
    if (group->name[0] == '\0') {
        return;
    }

    if (index != ENDPOINT_OTHER) {
        const uint64_t median_ms = find_median_ms(&sides[false], COMPARISON_BAD_MIN);
        group->slow_ms = find_slow_ms(median_ms, question->tolerance.latency_ms);
        group->slow_if_warming_ms = median_ms + COMPARISON_WARMING_MS;
    }
    group->is_new = votes_count_served(&sides[false]) == 0;
    group->is_in_all =
        !endpoint_is_listed(question->tolerated, group->name) && find_accepted(question, group->name) == 0;

    for (size_t side = 0; side < 2; side++) {
        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            if (sides[side].slots[i].kind != 0) {
                count_slot(group, group, side, sides[side].slots[i], question->step);
            }
        }
    }

    if (group->counts[SHOWN][false][VOTED] + group->counts[SHOWN][true][VOTED] > 0) {
        count->len++;
    }
}

/* A hash chooses which of a slot's newest votes counts for all endpoints. Its first answer would nearly always be that
 * of the start page. NULL: the slot has no vote. */
static const struct group *choose_vote(const struct count *count, const struct group *left_out, bool is_target,
                                       size_t slot, bool is_speed)
{
    const struct group *chosen = NULL;
    uint64_t highest = 0;
    for (size_t i = 0; i < count->len; i++) {
        const struct group *group = &count->groups[i];
        const struct votes_slot *vote = &group->votes->sides[is_target].slots[slot];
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
    for (size_t side = 0; side < 2; side++) {
        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            const struct group *group = choose_vote(count, left_out, side, i, is_speed);
            if (group != NULL) {
                count_slot(&all, group, side, group->votes->sides[side].slots[i], count->question->step);
            }
        }
    }
    return all;
}

/* ---- tests ---- */

static struct tally_share share_of(const struct group *group, enum view view, bool is_target, unsigned fact)
{
    const uint32_t *counts = group->counts[view][is_target];
    return (struct tally_share){counts[fact], counts[fact >= SLOW ? TIMED : VOTED]};
}

/* How much larger the target's share of bad votes is. 0: a build has no votes. */
static double excess_of(const struct group *group, enum view view, unsigned fact)
{
    const struct tally_share target = share_of(group, view, true, fact), current = share_of(group, view, false, fact);
    if (target.all == 0 || current.all == 0) {
        return 0;
    }
    return (double)target.bad / target.all - (double)current.bad / current.all;
}

/* If the current build has no votes, this assumes as many good ones as the target has votes. */
static double evidence_of(const struct group *group, enum view view, unsigned fact)
{
    const struct tally_share target = share_of(group, view, true, fact), current = share_of(group, view, false, fact);
    return comparison_evidence(target.bad, target.all, current.bad, current.all > 0 ? current.all : target.all);
}

static bool is_judged(const struct count *count, const struct group *group, unsigned fact)
{
    const unsigned accepted = find_accepted(count->question, group->name) | find_accepted(count->question, "");
    return (accepted & 1u << kind_of(fact)) == 0 && !endpoint_is_listed(count->question->tolerated, group->name);
}

static bool is_finding(const struct count *count, const struct group *group, unsigned fact)
{
    const double needed = COMPARISON_EVIDENCE + log((double)count->len), excess = excess_of(group, TESTED, fact);
    return group->counts[TESTED][true][fact] >= COMPARISON_BAD_MIN && excess >= MORE_MIN &&
           (fact >= SLOW || excess > count->question->tolerance.failures) &&
           evidence_of(group, TESTED, fact) >= needed && excess_of(group, STEP, fact) >= MORE_MIN &&
           evidence_of(group, STEP, fact) >= needed / STEP_EVIDENCE_DIVISOR && is_judged(count, group, fact);
}

/* ---- findings ---- */

static bool may_be_meant(unsigned fact)
{
    return fact == VOTE_KIND_REFUSED || fact == VOTE_KIND_REDIRECTED || fact == VOTE_KIND_EMPTY;
}

static void append_fault(struct tally_finding *out, unsigned status)
{
    static const char *const FAULTS[VOTE_KIND_ARRAY_SIZE] = {[VOTE_KIND_FAILED] = "failed",
                                                             [VOTE_KIND_DROPPED] = "dropped the stream at once",
                                                             [VOTE_KIND_REFUSED] = "refused the request",
                                                             [VOTE_KIND_REDIRECTED] = "redirected",
                                                             [VOTE_KIND_EMPTY] = "answered 200 with an empty body",
                                                             [VOTE_KIND_SLOW] = "took at least twice the usual time"};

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
    if (fact >= SLOW) {
        return COMPARISON_SLOWER;
    }
    return may_be_meant(fact) ? COMPARISON_ANSWERS_DIFFER : COMPARISON_FAILS_MORE;
}

/* `worst` is the group itself, unless that is all endpoints together. */
static void describe(struct tally_finding *out, const struct group *group, const struct group *worst, enum view view,
                     unsigned fact)
{
    const struct tally_share target = share_of(group, view, true, fact), current = share_of(group, view, false, fact);
    const bool is_method = worst->votes->is_method, is_other = strcmp(worst->name, ENDPOINT_OTHER_NAME) == 0;

    *out = (struct tally_finding){.verdict = verdict_of(fact),
                                  .kind = kind_of(fact),
                                  .type = worst->votes->type,
                                  .is_method = is_method,
                                  .sides = {current, target}};
    if (fact >= SLOW) {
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
        if (evidence > least && is_judged(count, &count->groups[i], fact)) {
            worst = &count->groups[i];
            least = evidence;
        }
    }
    return worst;
}

/* One busy endpoint can decide the votes for all endpoints. So the others must show the harm too, if there are any. */
static enum rank rank_all(const struct count *count, const struct group *worst, unsigned fact)
{
    const struct group rest = count_all(count, worst, fact >= SLOW);
    if (rest.counts[TESTED][true][fact] >= BROAD_BAD_MIN && excess_of(&rest, TESTED, fact) >= BROAD_MORE_MIN) {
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
    const struct tally_share target = share_of(&rest, TESTED, true, finding->kind);
    return worst != NULL && worst->votes->sides[true].calls < QUESTION_CALLS && target.bad == target.all &&
           rest.counts[STEP][false][VOTED] >= COMPARISON_BAD_MIN;
}

static void judge(struct tally_finding *out, const struct count *count)
{
    const struct group answers = count_all(count, NULL, false), times = count_all(count, NULL, true);
    struct choice choice = {.finding = out};

    for (unsigned fact = VOTE_KIND_FAILED; fact <= VERY_SLOW; fact++) {
        const struct group *all = fact >= SLOW ? &times : &answers;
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

    out->is_early = out->is_question && is_too_early_to_ask(count, out);
}

static bool is_regression_tolerated(const struct count *count, const struct group *group)
{
    const struct comparison_tolerance tolerance = count->question->tolerance;
    const struct vote *vote = &group->votes->regression;
    if (vote->kind != VOTE_KIND_FAILED) {
        return vote->time_ms < tolerance.latency_ms || !is_judged(count, group, SLOW);
    }

    const struct tally_share failed = share_of(group, EVER, true, VOTE_KIND_FAILED);
    return failed.bad < tolerance.failures * failed.all || !is_judged(count, group, VOTE_KIND_FAILED);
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
        out->sides[true] = (struct tally_share){.bad = 1, .all = 1};
        out->sides[false] = (struct tally_share){.bad = 0, .all = 1};

        const bool is_other = strcmp(group->name, ENDPOINT_OTHER_NAME) == 0;
        utf8_format(out->text, sizeof out->text, "%s", is_other ? "A path with few users" : group->name);
        append_fault(out, vote->status);
        utf8_append(out->text, sizeof out->text,
                    " again and again for a user whom the current build served well there");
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

/* ---- the table ---- */

static struct tally_side make_side(const struct group *group, bool is_target)
{
    const uint32_t *counts = group->counts[SHOWN][is_target];
    struct tally_side side = {.votes = counts[VOTED],
                              .timed = counts[TIMED],
                              .median_ms = find_median_ms(&group->votes->sides[is_target], 1)};
    memcpy(side.of_kind, counts, sizeof side.of_kind);
    return side;
}

static struct tally_row make_row(const struct count *count, const struct group *group, double current_calls)
{
    struct tally_row row = {.sides = {make_side(group, false), make_side(group, true)},
                            .slow_above_ms = (uint32_t)group->slow_ms,
                            .is_tolerated = endpoint_is_listed(count->question->tolerated, group->name)};
    utf8_format(row.endpoint.text, sizeof row.endpoint.text, "%s", group->name);

    const bool is_busy = (double)group->votes->sides[false].calls >= BUSY_SHARE * current_calls &&
                         row.sides[false].votes >= COMPARISON_BAD_MIN && strcmp(group->name, ENDPOINT_OTHER_NAME) != 0;
    row.is_unseen = is_busy && !row.is_tolerated && row.sides[true].votes < VOTES_ENOUGH;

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

void tally_make(struct vote_tally *out, const struct votes *votes, const struct tally_question *question)
{
    struct count count = {.question = question};
    double current_calls[2] = {0}; /* by is_method, because one request may cause many calls */
    memset(out, 0, sizeof *out);

    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        count_endpoint(&count, votes, i);
        current_calls[votes->endpoints[i].is_method] += (double)votes->endpoints[i].sides[false].calls;
    }

    for (; out->count < count.len; out->count++) {
        const struct group *group = &count.groups[out->count];
        out->rows[out->count] = make_row(&count, group, current_calls[group->votes->is_method]);
        out->unseen += out->rows[out->count].is_unseen;
    }
    qsort(out->rows, out->count, sizeof out->rows[0], compare_rows);

    judge(&out->finding, &count);
    if (out->finding.verdict == COMPARISON_TOO_FEW) {
        ask_about_regression(&out->finding, &count);
    }
    explain(&out->most_failed, &count, VOTE_KIND_FAILED);
    explain(&out->most_slowed, &count, SLOW);
}
