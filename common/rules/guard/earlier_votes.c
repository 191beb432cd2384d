/* Chooses for each endpoint whether its earlier users or its newcomers are compared. If the earlier users say more,
 * the tally gets their votes in the place of the newcomers'. Then the table gets the endpoints that the earlier users
 * keep busy. */
#include "rules/guard/earlier_votes.h"

#include "base/utf8.h"

/* ---- thresholds; their tests are in earlier_users_test.c ---- */

/* The current build has an outage if this many votes of earlier users have failed, and this share of all their votes.
 * With lower numbers, one broken page would let every release skip the wait for these users.
 * Test: an_outage_needs_five_failed_votes_and_a_quarter_of_all. */
enum { OUTAGE_FAILURES_MIN = 5 };
#define OUTAGE_SHARE 0.25

/* Once the pins have ended, this many earlier users on the target replace any number of newcomers. Fewer users could
 * make no finding. */
enum { MOVED_USERS_MIN = COMPARISON_BAD_MIN };

/* Earlier users on the target are compared with those on the current build, if the endpoint has this many. A page such
 * as the login has fewer, because they logged in before the rollout. */
enum { CONTROL_USERS_MIN = 5 };

static struct tally_side count_side(const struct votes_side *side)
{
    struct tally_side counts = {.votes = 0};
    for (const struct votes_slot *slot = side->slots; slot < side->slots + VOTES_SLOTS; slot++) {
        if (votes_has_vote(*slot)) {
            counts.votes++;
            counts.of_kind[slot->kind]++;
        }
    }
    return counts;
}

static bool is_in_doubt(struct votes_slot slot, enum earlier_phase phase)
{
    return slot.kind != VOTE_KIND_FAILED && (slot.is_in_doubt || phase != EARLIER_SETTLED);
}

/* ---- the votes to compare ---- */

/* A few visitors with the pins of an old release must not replace many newcomers. */
static bool compares_earlier_users(const struct votes_endpoint *endpoint, enum earlier_phase phase)
{
    const uint32_t moved = count_side(&endpoint->earlier[SIDE_TARGET]).votes;
    return moved > count_side(&endpoint->sides[SIDE_TARGET]).votes ||
           (phase != EARLIER_PINNED && moved >= MOVED_USERS_MIN);
}

/* An answer in doubt only shows that the request has not failed. Without it, a few failures would be all the votes. */
static struct votes_slot make_target_vote(struct votes_slot slot, enum earlier_phase phase)
{
    if (!votes_has_vote(slot)) {
        return slot;
    }

    struct votes_slot vote = {.step = slot.step,
                              .kind = VOTE_KIND_GOOD,
                              .is_warming = slot.is_warming,
                              .time = slot.time,
                              .slowest = slot.time};
    if (!is_in_doubt(slot, phase)) {
        vote.kind = slot.kind;
        vote.kinds = vote_kind_bit(slot.kind);
    }
    return vote;
}

/* The calls stay those of the newcomers. So do the votes for the current build, if too few earlier users have one. */
static void make_compared_votes(struct votes_side out[SIDE_COUNT], const struct votes_endpoint *endpoint,
                                enum earlier_phase phase)
{
    const bool keeps_newcomers = count_side(&endpoint->earlier[SIDE_CURRENT]).votes < CONTROL_USERS_MIN;
    memcpy(out, endpoint->sides, sizeof endpoint->sides);

    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        struct votes_slot current = endpoint->earlier[SIDE_CURRENT].slots[i];
        current.slowest = current.time;
        if (votes_has_vote(current) || !keeps_newcomers) {
            out[SIDE_CURRENT].slots[i] = current;
        }

        out[SIDE_TARGET].slots[i] = make_target_vote(endpoint->earlier[SIDE_TARGET].slots[i], phase);
    }
}

/* ---- what was not seen ---- */

/* Newcomers who are only sent to the login do not show that a page works. So their answers count only if they are good,
 * or of the kind that most earlier users get. */
static bool is_seen(const struct votes_endpoint *endpoint, const struct tally_side *current, enum earlier_phase phase)
{
    uint32_t moved = 0, newcomers = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        const struct votes_slot slot = endpoint->earlier[SIDE_TARGET].slots[i];
        moved += slot.kind == VOTE_KIND_GOOD || (votes_has_vote(slot) && !is_in_doubt(slot, phase));

        const uint8_t kind = endpoint->sides[SIDE_TARGET].slots[i].kind;
        newcomers += kind == VOTE_KIND_GOOD || 2 * current->of_kind[kind] > current->votes;
    }
    return moved + newcomers >= VOTES_ENOUGH || moved >= current->votes;
}

static struct tally_row *find_or_add_row(struct vote_tally *tally, const char *name)
{
    for (struct tally_row *row = tally->rows; row < tally->rows + tally->count; row++) {
        if (strcmp(row->endpoint.text, name) == 0) {
            return row;
        }
    }

    struct tally_row *row = &tally->rows[tally->count++];
    utf8_format(row->endpoint.text, sizeof row->endpoint.text, "%s", name);
    return row;
}

static void mark_unseen(struct vote_tally *tally, const struct votes *votes, struct endpoint_list tolerated,
                        enum earlier_phase phase)
{
    double all_calls = 0;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        all_calls += (double)votes->endpoints[i].earlier[SIDE_CURRENT].calls;
    }

    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        const struct votes_endpoint *endpoint = &votes->endpoints[i];
        const struct tally_side current = count_side(&endpoint->earlier[SIDE_CURRENT]);
        if (i == ENDPOINT_OTHER || current.votes < VOTES_BUSY_USERS_MIN) {
            continue;
        }

        struct tally_row *row = find_or_add_row(tally, endpoint_table_name(&votes->table, i));
        if (row->sides[SIDE_CURRENT].votes == 0) {
            row->sides[SIDE_CURRENT] = current;
        }
        row->is_tolerated = endpoint_is_listed(tolerated, row->endpoint.text);

        /* requireComparison waits for is_unseen, and only newcomers can end that wait. */
        row->is_unseen &= count_side(&endpoint->sides[SIDE_CURRENT]).votes >= VOTES_BUSY_USERS_MIN;

        const bool is_busy = (double)endpoint->earlier[SIDE_CURRENT].calls >= VOTES_BUSY_SHARE * all_calls;
        row->is_unseen_for_earlier_users = is_busy && !row->is_tolerated && !is_seen(endpoint, &current, phase);
    }
}

/* ---- all earlier users ---- */

static bool has_outage(const struct votes *votes)
{
    uint32_t all = 0, failed = 0;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        const struct tally_side current = count_side(&votes->endpoints[i].earlier[SIDE_CURRENT]);
        all += current.votes;
        failed += current.of_kind[VOTE_KIND_FAILED];
    }
    return failed >= OUTAGE_FAILURES_MIN && failed >= OUTAGE_SHARE * all;
}

static bool has_moved(const struct votes *votes, size_t slot)
{
    bool was_on_current = false, is_on_target = false;
    for (const struct votes_endpoint *each = votes->endpoints; each < votes->endpoints + ENDPOINT_COUNT; each++) {
        was_on_current |= votes_has_vote(each->earlier[SIDE_CURRENT].slots[slot]) ||
                          votes_has_vote(each->sides[SIDE_CURRENT].slots[slot]);
        is_on_target |= votes_has_vote(each->earlier[SIDE_TARGET].slots[slot]);
    }
    return was_on_current && is_on_target;
}

static uint32_t estimate_moved_users(const struct votes *votes)
{
    uint32_t slots = 0;
    for (size_t slot = 0; slot < VOTES_SLOTS; slot++) {
        slots += has_moved(votes, slot);
    }
    return votes_estimate_users(slots);
}

void earlier_votes_tally(struct vote_tally *out, struct earlier_tally *earlier, const struct votes *votes,
                         const struct tally_input *input, enum earlier_phase phase)
{
    if (!votes->has_earlier_users) {
        earlier->has_outage = false;
        earlier->moved_users = 0;
        tally_make(out, votes, input);
        return;
    }

    struct tally_input with_earlier_users = *input;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        if (compares_earlier_users(&votes->endpoints[i], phase)) {
            make_compared_votes(earlier->compared[i], &votes->endpoints[i], phase);
            with_earlier_users.replacements[i] = earlier->compared[i];
        }
    }
    tally_make(out, votes, &with_earlier_users);

    mark_unseen(out, votes, input->tolerated, phase);
    earlier->has_outage = has_outage(votes);
    earlier->moved_users = estimate_moved_users(votes);
}
