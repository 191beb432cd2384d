#include "rules/guard/votes.h"

#include "base/minmax.h"

enum proto_vote_kind vote_kind_of(unsigned status, bool is_empty)
{
    if (status >= 500) {
        return VOTE_KIND_FAILED;
    }

    /* 304 (Not Modified) is a success. With 410 (Gone), a build says that it has removed the endpoint on purpose. */
    if (status >= 300 && status != 304 && status != 410) {
        return status >= 400 ? VOTE_KIND_REFUSED : VOTE_KIND_REDIRECTED;
    }
    return status == 200 && is_empty ? VOTE_KIND_EMPTY : VOTE_KIND_GOOD;
}

/* ---- times ---- */

/* Each doubling of the time has 8 classes. */
static uint8_t class_of(uint32_t ms)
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

/* ---- votes ---- */

static bool is_answer(unsigned kind)
{
    return kind >= VOTE_KIND_GOOD && kind <= VOTE_KIND_EMPTY;
}

/* A slot keeps its first time, until it gets its first one from a warm process. */
static void join_time(struct votes_slot *slot, struct votes_slot more)
{
    const bool has_warmed_up = (slot->kinds & ~more.kinds & VOTES_WARMING) != 0;
    if (more.time != 0 && (slot->time == 0 || has_warmed_up)) {
        slot->time = more.time;
        slot->kinds = (uint8_t)((slot->kinds & ~VOTES_WARMING) | (more.kinds & VOTES_WARMING));
    }
}

static void join_slot(struct votes_slot *slot, struct votes_slot more)
{
    if (slot->kind == 0 || more.step > slot->step) {
        *slot = more;
    } else if (more.step == slot->step) {
        join_time(slot, more);
        slot->kinds |= (uint8_t)(more.kinds & ~VOTES_WARMING);
        if (more.slowest > slot->slowest) {
            slot->slowest = more.slowest;
        }
    }
}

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
    const uint8_t time = report->is_cold || !vote_is_served(vote->kind) ? 0 : class_of(vote->time_ms);
    /* With pins, a later step gives the target more users who have just arrived. They get other answers than users who
     * have logged in, so only the first answers in the whole rollout are comparable. But the rounds of a suspicion must
     * show who fails now. */
    const bool has_failure = slot->kind == VOTE_KIND_FAILED || vote->kind == VOTE_KIND_FAILED;
    const bool keeps_kind = report->has_pins && slot->kind != 0 && !(report->is_further_round && has_failure);
    const uint8_t kind = keeps_kind ? slot->kind : (uint8_t)vote->kind;

    const unsigned warming = vote->is_warming ? VOTES_WARMING : 0;
    const struct votes_slot before = *slot;
    join_slot(slot, (struct votes_slot){report->step, kind, time, (uint8_t)(1u << vote->kind | warming), {time}});
    if (report->side == SIDE_TARGET && memcmp(slot, &before, sizeof before) != 0) {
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

    slot->kind = (uint8_t)vote->kind;
    slot->kinds = (uint8_t)((slot->kinds & ~VOTES_IN_DOUBT) | 1u << vote->kind);
    if (report->side == SIDE_TARGET && (vote->may_lack_login || before.kind == 0)) {
        slot->kinds |= VOTES_IN_DOUBT;
    }
    if (!report->is_cold && vote_is_served(vote->kind)) {
        join_time(slot,
                  (struct votes_slot){.time = class_of(vote->time_ms), .kinds = vote->is_warming ? VOTES_WARMING : 0});
    }

    if (memcmp(slot, &before, sizeof before) != 0 && slot->changes < UINT8_MAX) {
        slot->changes++;
        if (report->side == SIDE_TARGET) {
            endpoint->statuses[vote->kind] = vote->status;
        }
    }
}

/* After a suspicion, the trouble may be that of both builds, and the control decides. */
static bool has_regression(const struct votes_report *report)
{
    const enum proto_vote_kind kind = report->regression.kind;
    return is_answer(kind) && (kind == VOTE_KIND_FAILED || !report->is_cold) && !report->is_further_round;
}

void votes_add(struct votes *votes, const struct votes_report *report)
{
    for (size_t i = 0; i < report->count; i++) {
        use_name(votes, report->endpoint, report->votes[i].slot);
    }

    struct votes_endpoint *endpoint = &votes->endpoints[endpoint_table_find(&votes->table, report->endpoint)];
    endpoint->type = report->type;
    endpoint->is_method = report->is_method;
    votes->has_earlier_users |= report->is_of_earlier_users;
    struct votes_side *sides = report->is_of_earlier_users ? endpoint->earlier : endpoint->sides;
    sides[report->side].calls += min_u64(report->calls, UINT32_MAX);
    if (has_regression(report)) {
        endpoint->regression = report->regression;
    }

    for (size_t i = 0; i < report->count; i++) {
        if (report->votes[i].slot >= VOTES_SLOTS || !is_answer(report->votes[i].kind)) {
            continue;
        }
        if (report->is_of_earlier_users) {
            add_earlier_vote(endpoint, report, &report->votes[i]);
        } else {
            add_vote(endpoint, report, &report->votes[i]);
        }
    }
}

/* The calls only say how busy an endpoint is beside the others, so the larger number is enough. */
static void merge_side(struct votes_side *side, const struct votes_side *remote)
{
    side->calls = max_u64(remote->calls, side->calls);
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        if (is_answer(remote->slots[i].kind)) {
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
        if (is_answer(other.kind) && is_newer) {
            side->slots[i] = other;
            votes->has_earlier_users = true;
        }
    }
}

static bool has_voted(const struct votes_endpoint *endpoint, size_t slot)
{
    return endpoint->sides[SIDE_CURRENT].slots[slot].kind != 0 || endpoint->sides[SIDE_TARGET].slots[slot].kind != 0 ||
           endpoint->earlier[SIDE_CURRENT].slots[slot].kind != 0 ||
           endpoint->earlier[SIDE_TARGET].slots[slot].kind != 0;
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
    for (size_t i = 0; i < VOTE_KIND_ARRAY_SIZE; i++) {
        if (endpoint->statuses[i] == 0) {
            endpoint->statuses[i] = remote->statuses[i];
        }
    }

    for (enum side side = 0; side < SIDE_COUNT; side++) {
        merge_side(&endpoint->sides[side], &remote->sides[side]);
        merge_earlier_side(votes, &endpoint->earlier[side], &remote->earlier[side]);
    }
}

size_t votes_count_served(const struct votes_side *side)
{
    size_t count = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        count += (side->slots[i].kinds & VOTES_SERVED) != 0;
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
