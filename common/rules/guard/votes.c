/* Keeps one vote for each slot, endpoint and build.
 *
 * A newcomer votes with the first answer in a step, and an earlier user with the newest one. Trackers send each other
 * their slots, and merge them so that a vote which arrives twice counts once.
 *
 * The times of the actors' first answers have slots of their own. So they are never compared with later answers, and a
 * later answer in the next step does not replace them.
 *
 * Nothing here fails. A vote of an unknown kind is left out, because a newer program may have sent it. */
#include "rules/guard/votes.h"

#include <math.h>

#include "base/minmax.h"

/* ---- times ---- */

/* Each doubling of the time has 8 classes. */
static uint8_t time_class_of(uint32_t ms)
{
    unsigned shift = 0;
    while (ms >> shift >= 16) {
        shift++;
    }
    return (uint8_t)(8 * shift + (ms >> shift));
}

uint64_t votes_least_ms(uint8_t time)
{
    return time < 16 ? time : (uint64_t)(8 + time % 8) << (time / 8 - 1);
}

/* ---- slots ---- */

enum { SLOT_KIND_MAX = 63 };
_Static_assert(VOTE_KIND_ARRAY_SIZE <= SLOT_KIND_MAX,
               "each VoteKind must fit into votes_slot.kind; give that more bits");

/* A kind that does not fit stays an unknown one. */
static void set_kind(struct votes_slot *slot, unsigned kind)
{
    slot->kind = min_u32(kind, SLOT_KIND_MAX) & SLOT_KIND_MAX;
}

/* The slot that this answer alone would make. */
static struct votes_slot slot_of_answer(const struct votes_report *report, const struct vote *vote)
{
    struct votes_slot slot = {.step = report->step, .is_warming = vote->is_warming, .kinds = vote_kind_bit(vote->kind)};
    set_kind(&slot, vote->kind);
    if (!report->is_cold && vote_is_served(vote->kind)) {
        slot.time = slot.slowest = time_class_of(vote->time_ms);
    }
    return slot;
}

/* A slot keeps its first time, until it gets its first one from a warm process. */
static void join_time(struct votes_slot *slot, struct votes_slot more)
{
    const bool has_warmed_up = slot->is_warming && !more.is_warming;
    if (more.time != 0 && (slot->time == 0 || has_warmed_up)) {
        slot->time = more.time;
        slot->is_warming = more.is_warming;
    }
}

static void join_slot(struct votes_slot *slot, struct votes_slot more)
{
    if (!votes_has_vote(*slot) || more.step > slot->step) {
        *slot = more;
    } else if (more.step == slot->step) {
        join_time(slot, more);
        slot->kinds |= more.kinds;
        if (more.slowest > slot->slowest) {
            slot->slowest = more.slowest;
        }
    }
}

static bool are_slots_equal(struct votes_slot a, struct votes_slot b)
{
    return a.step == b.step && a.kind == b.kind && a.is_warming == b.is_warming && a.is_in_doubt == b.is_in_doubt &&
           a.kinds == b.kinds && a.time == b.time && a.slowest == b.slowest;
}

/* ---- a slot between trackers ---- */

/* During an upgrade, trackers of two releases exchange these bytes, so their layout is fixed.
 *
 * The number takes the lower 10 bits of its two bytes. The byte of the kinds has the answers up to EMPTY, and two
 * flags. Answers that the contract gets after NOT_REDIRECTED take the 6 bits above the number, which all releases
 * ignore. */
enum { AT_NUMBER_LOW, AT_NUMBER_HIGH, AT_STEP, AT_KIND, AT_TIME, AT_KINDS, AT_SLOWEST };
enum { ENCODED_WARMING = 0x01, ENCODED_FIRST_KINDS = 0x7E, ENCODED_IN_DOUBT = 0x80 };
enum { NUMBER_BITS = 10, LATER_KINDS_MAX = 6, FIRST_LATER_KIND = VOTE_KIND_NOT_REDIRECTED + 1 };

_Static_assert(VOTES_SLOTS == 1 << NUMBER_BITS, "an encoded slot has NUMBER_BITS for its number");
_Static_assert(VOTE_KIND_ARRAY_SIZE <= FIRST_LATER_KIND + LATER_KINDS_MAX,
               "an encoded slot has no bit for this VoteKind; send further kinds in a new field of CountedVotes");

void votes_encode_slot(uint8_t out[VOTES_ENCODED_SLOT_BYTES], size_t number, struct votes_slot slot)
{
    const size_t later_kinds = (size_t)slot.kinds >> FIRST_LATER_KIND;
    const size_t number_and_kinds = number | later_kinds << NUMBER_BITS;
    out[AT_NUMBER_LOW] = (uint8_t)number_and_kinds;
    out[AT_NUMBER_HIGH] = (uint8_t)(number_and_kinds >> 8);

    out[AT_STEP] = slot.step;
    out[AT_KIND] = slot.kind;
    out[AT_TIME] = slot.time;
    out[AT_SLOWEST] = slot.slowest;

    out[AT_KINDS] = slot.kinds & ENCODED_FIRST_KINDS;
    if (slot.is_warming) {
        out[AT_KINDS] |= ENCODED_WARMING;
    }
    if (slot.is_in_doubt) {
        out[AT_KINDS] |= ENCODED_IN_DOUBT;
    }
}

size_t votes_decode_slot(struct votes_slot *out, const uint8_t bytes[VOTES_ENCODED_SLOT_BYTES])
{
    const unsigned number_and_kinds = bytes[AT_NUMBER_LOW] | (unsigned)bytes[AT_NUMBER_HIGH] << 8;
    const unsigned later_kinds = number_and_kinds >> NUMBER_BITS;
    const unsigned kinds = (bytes[AT_KINDS] & ENCODED_FIRST_KINDS) | later_kinds << FIRST_LATER_KIND;

    *out = (struct votes_slot){.step = bytes[AT_STEP],
                               .is_warming = (bytes[AT_KINDS] & ENCODED_WARMING) != 0,
                               .is_in_doubt = (bytes[AT_KINDS] & ENCODED_IN_DOUBT) != 0,
                               .kinds = (vote_kind_set)(kinds & vote_kinds_of_answers()),
                               .time = bytes[AT_TIME],
                               .slowest = bytes[AT_SLOWEST]};
    set_kind(out, bytes[AT_KIND]);
    return number_and_kinds % VOTES_SLOTS;
}

/* ---- reports ---- */

static void use_name(struct votes *votes, const char *name, uint16_t slot)
{
    bool is_new = false;
    const size_t index = endpoint_table_use(&votes->table, name, slot, 1, &is_new);
    if (is_new) {
        memset(&votes->endpoints[index], 0, sizeof votes->endpoints[index]);
    }
}

static void add_vote(struct votes_endpoint *endpoint, const struct votes_report *report, const struct vote *vote)
{
    struct votes_slot *slot = &endpoint->sides[report->side].slots[vote->slot];
    const struct votes_slot before = *slot;
    struct votes_slot answer = slot_of_answer(report, vote);

    /* With pins, a later step gives the target more users who have just arrived. They get other answers than users who
     * have logged in, so only the first answers in the whole rollout are comparable. But the rounds of a suspicion must
     * show who fails now. */
    const bool has_failure = before.kind == VOTE_KIND_FAILED || vote->kind == VOTE_KIND_FAILED;
    if (report->has_pins && votes_has_vote(before) && !(report->is_further_round && has_failure)) {
        answer.kind = before.kind;
    }

    join_slot(slot, answer);
    if (vote->is_missing_asset) {
        set_kind(slot, vote->kind);
    }
    if (report->side == SIDE_TARGET && !are_slots_equal(*slot, before)) {
        endpoint->statuses[vote->kind] = vote->status;
    }
}

/* An earlier user votes with the newest answer, because the first ones may come before a new login. The first answer of
 * the target is in doubt even after a login, because the user may send a form of the old build. */
static void add_earlier_vote(struct votes_endpoint *endpoint, const struct votes_report *report,
                             const struct vote *vote)
{
    struct votes_slot *slot = &endpoint->earlier[report->side].slots[vote->slot];
    const struct votes_slot before = *slot;
    if (slot->step != report->step) {
        *slot = (struct votes_slot){.step = report->step};
    }

    const struct votes_slot answer = slot_of_answer(report, vote);
    slot->kind = answer.kind;
    slot->kinds |= answer.kinds;
    slot->is_in_doubt = report->side == SIDE_TARGET && (vote->may_lack_login || !votes_has_vote(before));
    join_time(slot, answer);

    if (!are_slots_equal(*slot, before) && slot->changes < UINT8_MAX) {
        slot->changes++;
        if (report->side == SIDE_TARGET) {
            endpoint->statuses[vote->kind] = vote->status;
        }
    }
}

static void add_first_time(struct votes_endpoint *endpoint, const struct votes_report *report, const struct vote *vote)
{
    if (vote->first_time_ms > 0 && report->is_method && !report->is_cold) {
        const struct vote first = {.kind = VOTE_KIND_GOOD, .time_ms = vote->first_time_ms};
        join_slot(&endpoint->first[report->side].slots[vote->slot], slot_of_answer(report, &first));
    }
}

/* After a suspicion, the trouble may be that of both builds, and the control decides. */
static bool has_regression(const struct votes_report *report)
{
    const enum proto_vote_kind kind = report->regression.kind;
    return vote_is_answer(kind) && (kind == VOTE_KIND_FAILED || !report->is_cold) && !report->is_further_round;
}

void votes_add(struct votes *votes, const struct votes_report *report)
{
    for (size_t i = 0; i < report->count; i++) {
        use_name(votes, report->endpoint, report->votes[i].slot);
    }

    struct votes_endpoint *endpoint = &votes->endpoints[endpoint_table_find(&votes->table, report->endpoint)];
    endpoint->type = report->type;
    endpoint->is_method = report->is_method;
    endpoint->worked_before |= report->worked_before;
    votes->has_earlier_users |= report->is_of_earlier_users;

    struct votes_side *sides = report->is_of_earlier_users ? endpoint->earlier : endpoint->sides;
    sides[report->side].calls += min_u64(report->calls, UINT32_MAX);
    if (has_regression(report)) {
        endpoint->regression = report->regression;
    }

    for (size_t i = 0; i < report->count; i++) {
        const struct vote *vote = &report->votes[i];
        if (vote->slot >= VOTES_SLOTS) {
            continue;
        }

        add_first_time(endpoint, report, vote);
        if (vote_is_answer(vote->kind) && report->is_of_earlier_users) {
            add_earlier_vote(endpoint, report, vote);
        } else if (vote_is_answer(vote->kind)) {
            add_vote(endpoint, report, vote);
        }
    }
}

/* ---- the votes of other trackers ---- */

/* The calls only say how busy an endpoint is beside the others, so the larger number is enough. */
static void merge_side(struct votes_side *side, const struct votes_side *remote)
{
    side->calls = max_u64(remote->calls, side->calls);
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        if (vote_is_answer(remote->slots[i].kind)) {
            join_slot(&side->slots[i], remote->slots[i]);
        }
    }
}

static void merge_earlier_side(struct votes *votes, struct votes_side *side, const struct votes_side *remote)
{
    side->calls = max_u64(remote->calls, side->calls);
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        const struct votes_slot own = side->slots[i], other = remote->slots[i];
        const bool is_newer = other.step > own.step || (other.step == own.step && other.changes > own.changes);
        if (vote_is_answer(other.kind) && is_newer) {
            side->slots[i] = other;
            votes->has_earlier_users = true;
        }
    }
}

static bool has_voted(const struct votes_endpoint *endpoint, size_t slot)
{
    for (enum side side = 0; side < SIDE_COUNT; side++) {
        if (votes_has_vote(endpoint->sides[side].slots[slot]) || votes_has_vote(endpoint->earlier[side].slots[slot]) ||
            votes_has_vote(endpoint->first[side].slots[slot])) {
            return true;
        }
    }
    return false;
}

static size_t count_voters(const struct votes_endpoint *endpoint)
{
    size_t count = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        count += has_voted(endpoint, i);
    }
    return count;
}

static bool has_place(const struct votes *votes, const char *name)
{
    return strcmp(name, endpoint_table_name(&votes->table, endpoint_table_find(&votes->table, name))) == 0;
}

void votes_merge(struct votes *votes, const char *name, const struct votes_endpoint *remote)
{
    /* A remote name may only replace one with fewer voters. Otherwise two trackers could swap their names without
     * end. */
    const struct votes_endpoint *replaced = &votes->endpoints[endpoint_table_next_place(&votes->table)];
    if (!has_place(votes, name) && count_voters(remote) <= count_voters(replaced)) {
        return;
    }

    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        if (has_voted(remote, i)) {
            use_name(votes, name, (uint16_t)i);
        }
    }
    if (!has_place(votes, name)) {
        return; /* the other tracker judges it */
    }

    const size_t index = endpoint_table_find(&votes->table, name);
    struct votes_endpoint *endpoint = &votes->endpoints[index];
    endpoint->type = remote->type;
    endpoint->is_method = remote->is_method;
    endpoint->worked_before |= remote->worked_before;
    for (size_t i = 0; i < VOTE_KIND_ARRAY_SIZE; i++) {
        if (endpoint->statuses[i] == 0) {
            endpoint->statuses[i] = remote->statuses[i];
        }
    }

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        merge_side(&endpoint->sides[side], &remote->sides[side]);
        merge_side(&endpoint->first[side], &remote->first[side]);
        merge_earlier_side(votes, &endpoint->earlier[side], &remote->earlier[side]);
    }
}

/* ---- endpoints of one build ---- */

uint32_t votes_estimate_users(uint32_t slots)
{
    const uint32_t empty = VOTES_SLOTS - min_u32(slots, VOTES_SLOTS - 1);
    return (uint32_t)lround(VOTES_SLOTS * log((double)VOTES_SLOTS / empty));
}

void votes_merge_bitmap(uint8_t bitmap[VOTES_BITMAP_BYTES], qvt_slice other)
{
    for (size_t i = 0; i < min_size(other.len, VOTES_BITMAP_BYTES); i++) {
        bitmap[i] |= other.data[i];
    }
}

size_t votes_count_current_slots(const struct votes *votes, uint32_t type, uint8_t step)
{
    bool has_voted[VOTES_SLOTS] = {false};
    size_t count = 0;

    for (size_t place = 0; place < ENDPOINT_PLACES; place++) {
        const struct votes_endpoint *endpoint = &votes->endpoints[place];
        if (!endpoint->is_method || endpoint->type != type) {
            continue;
        }

        for (size_t i = 0; i < VOTES_SLOTS; i++) {
            const struct votes_slot slot = endpoint->sides[SIDE_CURRENT].slots[i];
            if (votes_has_vote(slot) && slot.step == step && !has_voted[i]) {
                has_voted[i] = true;
                count++;
            }
        }
    }
    return count;
}

size_t votes_count_served(const struct votes_side *side)
{
    const vote_kind_set served = vote_kinds_served();
    size_t count = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        count += (side->slots[i].kinds & served) != 0;
    }
    return count;
}

bool votes_is_one_sided(const struct votes *votes, const char *name, enum side side)
{
    const size_t index = endpoint_table_find(&votes->table, name);
    const struct votes_side *sides = votes->endpoints[index].sides;
    bool has_other_calls = false;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        has_other_calls |= votes->endpoints[i].sides[votes_other_side(side)].calls > 0;
    }

    return has_other_calls && index != ENDPOINT_OTHER && sides[side].calls >= votes_one_sided_min(side) &&
           votes_count_served(&sides[votes_other_side(side)]) == 0;
}
