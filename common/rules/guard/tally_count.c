/* Turns each slot's vote into facts, such as "failed" or "slow", and adds these up for each endpoint and build.
 *
 * Each slot is counted in four views. People see the votes as they are. The tests of tally_judge.c get two views in
 * which each doubt is decided for the target: one of the whole rollout, and one of the running step. In the second one,
 * a slot of the current build counts as bad if any of its answers was. So an outage of both builds is no finding,
 * whichever build votes first. The fourth view only explains what the sums of calls have found.
 *
 * Nothing here fails. */
#include "rules/guard/tally_count.h"

#include <limits.h>

#include "base/minmax.h"
#include "base/text_hash.h"

/* ---- thresholds; their tests are in tally_test.c ---- */

/* The speed of an endpoint is judged once this many slots have a time of the current build. So a few quick answers do
 * not set the mark for all users. Test: speed_is_judged_only_with_five_times_of_the_current_build. */
enum { MEDIAN_TIMES_MIN = 5 };

/* A vote is slow from twice the current build's median on, but it must be at least this much above the median. So a few
 * milliseconds more at a quick endpoint are no finding.
 * Test: a_few_milliseconds_more_at_a_quick_endpoint_are_no_finding. */
enum { SLOWER_BY_MIN_MS = 10 };

/* The current build's times are multiplied by this, so that a small change across the mark proves nothing.
 * Test: a_small_slowdown_across_the_mark_is_no_finding. */
#define CURRENT_TIME_FACTOR 1.5

/* A second mark is this many times as high. It shows a far slower target even if many votes of the current build are
 * above the first mark. Test: a_far_slower_target_is_found_beside_many_slow_votes_of_the_current_build. */
enum { VERY_SLOW_TIMES = 4 };

/* ---- the facts of one slot ---- */

/* Each fact has the bit with its number. So a vote_kind_set is a fact_set too. */
typedef uint32_t fact_set;
_Static_assert(FACT_COUNT <= CHAR_BIT * sizeof(fact_set),
               "each VoteKind needs a bit in fact_set; give that a wider type");

static fact_set fact_bit(unsigned fact)
{
    return (fact_set)1 << fact;
}

static fact_set speed_facts(const struct vote_group *group, uint8_t time, double factor)
{
    if (time == 0 || group->slow_ms == 0) {
        return 0;
    }

    const double ms = (double)votes_least_ms(time) * factor;
    fact_set facts = fact_bit(FACT_TIMED);
    if (ms >= (double)group->slow_ms) {
        facts |= fact_bit(VOTE_KIND_SLOW);
    }
    if (ms >= (double)group->very_slow_ms) {
        facts |= fact_bit(FACT_VERY_SLOW);
    }
    return facts;
}

static fact_set speed_facts_as_voted(const struct vote_group *group, const struct votes_slot *slot, uint8_t time)
{
    const fact_set facts = speed_facts(group, time, 1);
    if (slot->is_warming && votes_least_ms(time) < group->slow_if_warming_ms) {
        return facts & fact_bit(FACT_TIMED);
    }
    return facts;
}

/* A user who mistypes a password gets a page first, and a redirect later. A user who was logged out gets them in the
 * other order. That redirect does not show how the current build answers a POST that works. */
static fact_set post_facts(const struct votes_slot *slot, enum side side)
{
    const fact_set redirected = fact_bit(FACT_POSTED);
    const fact_set not_redirected = fact_bit(FACT_POSTED) | fact_bit(VOTE_KIND_NOT_REDIRECTED);
    const bool has_page = vote_kinds_have(slot->kinds, VOTE_KIND_GOOD);
    if (!vote_kinds_have(slot->kinds, VOTE_KIND_REDIRECTED)) {
        return has_page ? not_redirected : 0;
    }

    const bool was_logged_out = has_page && slot->kind == VOTE_KIND_REDIRECTED;
    return was_logged_out && side == SIDE_CURRENT ? not_redirected : redirected;
}

static fact_set tested_target_facts(const struct vote_group *group, const struct votes_slot *slot, enum tally_view view)
{
    const fact_set speed = speed_facts_as_voted(group, slot, slot->time);

    /* With pins, a slot keeps its vote from an earlier step, although its answers may have changed. */
    if (view == VIEW_STEP && !vote_kinds_have(slot->kinds, slot->kind)) {
        return speed;
    }

    /* A new endpoint may redirect or be empty on purpose. */
    if (group->is_new && vote_is_served(slot->kind)) {
        return speed;
    }
    return fact_bit(slot->kind) | speed;
}

static fact_set tested_current_facts(const struct vote_group *group, const struct votes_slot *slot,
                                     enum tally_view view)
{
    if (view == VIEW_STEP) {
        /* After a failure, a slot's times may all be from before the trouble. */
        const uint8_t slowest = vote_kinds_have(slot->kinds, VOTE_KIND_FAILED) ? 0 : slot->slowest;
        return slot->kinds | speed_facts(group, slowest, CURRENT_TIME_FACTOR);
    }
    return fact_bit(slot->kind) | vote_kinds_milder_than(slot->kind) |
           speed_facts(group, slot->time, CURRENT_TIME_FACTOR);
}

static fact_set facts_in_view(const struct vote_group *group, const struct votes_slot *slot, enum side side,
                              enum tally_view view)
{
    if (view == VIEW_SHOWN) {
        return fact_bit(slot->kind) | speed_facts_as_voted(group, slot, slot->time);
    }
    if (view == VIEW_EVER) {
        return slot->kinds | speed_facts_as_voted(group, slot, slot->slowest);
    }
    if (side == SIDE_TARGET) {
        return tested_target_facts(group, slot, view);
    }
    return tested_current_facts(group, slot, view);
}

/* Adds a vote for the endpoint `group` to `sum`, which is the same group or that of all endpoints. */
static void count_slot(struct vote_group *sum, const struct vote_group *group, enum side side,
                       const struct votes_slot *slot)
{
    fact_set in_each_view = fact_bit(FACT_VOTED);
    if (sum->is_post) {
        in_each_view |= post_facts(slot, side);
    }

    for (enum tally_view view = 0; view < VIEW_COUNT; view++) {
        if (view == VIEW_STEP && slot->step < sum->since_step[side]) {
            continue;
        }

        const fact_set facts = in_each_view | facts_in_view(group, slot, side, view);
        for (unsigned fact = 0; fact < FACT_COUNT; fact++) {
            sum->counts[view][side][fact] += facts >> fact & 1;
        }
    }
}

/* The fact of the votes among which a share is taken. */
static unsigned base_fact(enum vote_source source)
{
    switch (source) {
    case VOTE_FROM_LATENCY: return FACT_TIMED;
    case VOTE_FROM_POSTS: return FACT_POSTED;
    case VOTE_FROM_ANSWER:
    case VOTE_FROM_NOWHERE: break;
    }
    return FACT_VOTED;
}

struct tally_share tally_share_of(const struct vote_group *group, enum tally_view view, enum side side, unsigned fact)
{
    const uint32_t *counts = group->counts[view][side];
    return (struct tally_share){.bad = counts[fact], .all = counts[base_fact(fact_rules(fact)->source)]};
}

/* ---- what an operator allows ---- */

static vote_kind_set find_accepted_kinds(const struct tally_input *input, const char *name)
{
    vote_kind_set kinds = 0;
    for (size_t i = 0; i < input->accepted_count; i++) {
        const unsigned kind = (unsigned)input->accepted[i]->kind;
        if (kind < VOTE_KIND_ARRAY_SIZE && strcmp(input->accepted[i]->endpoint, name) == 0) {
            kinds |= vote_kind_bit(kind);
        }
    }
    return kinds;
}

bool tally_is_excused(const struct tally_input *input, const char *name, enum proto_vote_kind kind)
{
    const vote_kind_set accepted = find_accepted_kinds(input, name) | find_accepted_kinds(input, "");
    return vote_kinds_have(accepted, kind) || endpoint_is_listed(input->tolerated, name);
}

/* ---- one endpoint ---- */

uint32_t tally_median_ms(const struct votes_side *side, unsigned times_min)
{
    unsigned slots_with_time[UINT8_MAX + 1] = {0};
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        slots_with_time[side->slots[i].time]++;
    }

    const unsigned timed = VOTES_SLOTS - slots_with_time[0];
    if (timed < times_min) {
        return 0;
    }

    uint8_t time = 0;
    for (unsigned not_slower = 0; 2 * not_slower <= timed;) {
        not_slower += slots_with_time[++time];
    }
    return (uint32_t)votes_least_ms(time);
}

static void set_slow_marks(struct vote_group *group, uint64_t tolerated_ms)
{
    const uint64_t median_ms = tally_median_ms(&group->sides[SIDE_CURRENT], MEDIAN_TIMES_MIN);
    if (median_ms == 0) {
        return;
    }

    group->slow_ms = median_ms + max_u64(median_ms, SLOWER_BY_MIN_MS);
    if (tolerated_ms > 0) {
        /* The sums of calls round the tolerance up to the end of its bucket too. */
        group->slow_ms = max_u64(group->slow_ms, UINT64_C(1) << comparison_bucket_of(tolerated_ms - 1));
    }
    group->very_slow_ms = VERY_SLOW_TIMES * group->slow_ms;
    group->slow_if_warming_ms = median_ms + COMPARISON_WARMING_MS;
}

/* Chooses the votes for VIEW_STEP at 100 %. The target's are those of its newest step or round, so a cleared suspicion
 * does not come back. The current build's are those from that step on, or those as a control. If these are too few, all
 * its votes count. */
static void choose_newest_votes(struct vote_group *group, unsigned last_step)
{
    const struct votes_slot *current = group->sides[SIDE_CURRENT].slots, *target = group->sides[SIDE_TARGET].slots;
    unsigned newest = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        newest = max_u32(newest, target[i].step);
    }

    const unsigned since_step = min_u32(newest, last_step + 1);
    unsigned current_votes = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        current_votes += votes_has_vote(current[i]) && current[i].step >= since_step;
    }

    group->since_step[SIDE_TARGET] = newest;
    group->since_step[SIDE_CURRENT] = current_votes >= TALLY_FRESH_MIN ? since_step : 0;
}

static void count_slots(struct vote_group *group)
{
    memset(group->counts, 0, sizeof group->counts);

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            const struct votes_slot *slot = &group->sides[side].slots[i];
            if (votes_has_vote(*slot)) {
                count_slot(group, group, side, slot);
            }
        }
    }
}

/* Fills in the group, which has only its name, its endpoint and its votes so far. */
static void count_group(struct vote_group *group, const struct tally_input *input)
{
    const char *name = group->name;
    const struct votes_endpoint *endpoint = group->endpoint;
    group->since_step[SIDE_CURRENT] = group->since_step[SIDE_TARGET] = input->step;

    group->is_new = votes_count_served(&group->sides[SIDE_CURRENT]) == 0;
    group->is_post =
        strncmp(name, "POST ", strlen("POST ")) == 0 && endpoint->statuses[VOTE_KIND_GOOD] != VOTE_STATUS_GONE;
    group->is_only_shown = tally_is_last_step(input) && endpoint->is_method;
    group->is_in_all =
        !group->is_only_shown && !endpoint_is_listed(input->tolerated, name) && find_accepted_kinds(input, name) == 0;

    if (strcmp(name, ENDPOINT_OTHER_NAME) != 0) {
        set_slow_marks(group, input->tolerance.latency_ms);
    }
    if (tally_is_last_step(input)) {
        choose_newest_votes(group, input->step);
    }
    count_slots(group);
}

static void add_group_if_voted(struct vote_groups *groups, struct vote_group group)
{
    count_group(&group, groups->input);
    if (group.counts[VIEW_SHOWN][SIDE_CURRENT][FACT_VOTED] + group.counts[VIEW_SHOWN][SIDE_TARGET][FACT_VOTED] > 0) {
        groups->list[groups->count++] = group;
    }
}

void tally_count_endpoints(struct vote_groups *out, const struct votes *votes, const struct tally_input *input)
{
    out->input = input;
    out->count = 0;

    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        const char *name = endpoint_table_name(&votes->table, i);
        const struct votes_endpoint *endpoint = &votes->endpoints[i];
        if (name[0] == '\0') {
            continue;
        }

        const struct votes_side *sides = input->replacements[i] != NULL ? input->replacements[i] : endpoint->sides;
        add_group_if_voted(out, (struct vote_group){.name = name, .endpoint = endpoint, .sides = sides});
        if (endpoint->is_method && i != ENDPOINT_OTHER) {
            add_group_if_voted(
                out, (struct vote_group){
                         .name = name, .endpoint = endpoint, .sides = endpoint->first, .is_first_answers = true});
        }
    }
}

/* ---- all endpoints together ---- */

/* A hash chooses which of a slot's newest votes counts for all endpoints. Its first answer would nearly always be that
 * of the start page. NULL: the slot has no vote. */
static const struct vote_group *choose_endpoint(const struct vote_groups *groups, const struct vote_group *left_out,
                                                enum side side, size_t slot, enum vote_source source)
{
    const struct vote_group *chosen = NULL;
    uint64_t highest = 0;

    for (size_t i = 0; i < groups->count; i++) {
        const struct vote_group *group = &groups->list[i];
        const struct votes_slot *vote = &group->sides[side].slots[slot];
        if (!votes_has_vote(*vote) || !group->is_in_all || group == left_out) {
            continue;
        }
        if (source == VOTE_FROM_LATENCY && speed_facts(group, vote->time, 1) == 0) {
            continue;
        }
        if (source != VOTE_FROM_LATENCY && group->is_first_answers) {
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

struct vote_group tally_count_all(const struct vote_groups *groups, const struct vote_group *left_out,
                                  enum vote_source source)
{
    struct vote_group all = {.name = ""};

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        for (size_t i = 0; i < groups->count; i++) {
            all.since_step[side] = max_u32(all.since_step[side], groups->list[i].since_step[side]);
        }

        for (size_t slot = 0; slot < VOTES_SLOTS; slot++) {
            const struct vote_group *group = choose_endpoint(groups, left_out, side, slot, source);
            if (group != NULL) {
                count_slot(&all, group, side, &group->sides[side].slots[slot]);
            }
        }
    }
    return all;
}

/* ---- the votes since a suspicion ---- */

static void count_since_rounds(struct tally_share out[SIDE_COUNT], struct vote_groups *groups,
                               const struct tally_finding *suspected, unsigned current_round, unsigned target_round)
{
    const unsigned fact = suspected->is_very_slow ? FACT_VERY_SLOW : (unsigned)suspected->kind;
    struct vote_group counted = {.name = ""};

    for (struct vote_group *group = groups->list; group < groups->list + groups->count; group++) {
        group->since_step[SIDE_CURRENT] = current_round;
        group->since_step[SIDE_TARGET] = target_round;
        if (strcmp(group->name, suspected->endpoint.text) == 0) {
            counted = *group;
            count_slots(&counted);
        }
    }
    if (suspected->endpoint.text[0] == '\0') {
        counted = tally_count_all(groups, NULL, fact_rules(fact)->source);
    }

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        out[side] = tally_share_of(&counted, VIEW_STEP, side, fact);
    }
}

void tally_count_fresh(struct tally_fresh *out, struct vote_groups *groups)
{
    const struct vote_suspicion *suspicion = groups->input->suspicion;
    const struct tally_finding *suspected = &suspicion->finding;
    const unsigned control_round = suspicion->control_round > 0 ? suspicion->control_round : suspicion->round;

    count_since_rounds(out->in_round, groups, suspected, suspicion->round, suspicion->round);
    count_since_rounds(out->with_control, groups, suspected, control_round, control_round + 1);
    out->is_accepted = tally_is_excused(groups->input, suspected->endpoint.text, suspected->kind);
}
