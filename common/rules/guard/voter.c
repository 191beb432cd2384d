/* Makes votes of a proxy's requests, and decides how each request counts in the sums of calls.
 *
 * The sums would blame a good build for a new, slow endpoint, and for one user who repeats a failing or slow request.
 * So they get no times of an endpoint that only one build serves. They also leave a slot out while it has added far
 * more calls, failures, or calls of one latency than the other slots. */
#include "rules/guard/voter.h"

#include "base/text_hash.h"

/* ---- thresholds; their tests are in endpoint_test.c ---- */

/* A path of fewer users may hold a name or a secret, so it is not reported.
 * Test: a_million_paths_of_single_users_get_no_place. */
enum { NAME_USERS_MIN = 3 };

/* Single users are limited only if MANY_USERS slots have had a request in the last BUSY_S seconds. On a smaller site,
 * each user counts in full. Test: one_of_many_users_adds_few_failures. */
enum { MANY_USERS = 50, BUSY_S = 600 };

/* A slot may add MEAN_FACTOR times the mean of the other slots to a class, and SPARE calls more. So one user who
 * repeats a failing or slow request stops no rollout. Test: one_of_many_users_adds_few_failures. */
enum { MEAN_FACTOR = 3, SPARE = 2 };

/* This replaces SPARE in the class of all calls, which limits a busy user's good calls too.
 * Test: one_of_many_users_cannot_hide_an_outage_with_good_calls. */
enum { SPARE_OF_ALL = 20 };

/* If more counters are in use, a new endpoint would often share one with an old endpoint, and be timed. */
enum { SERVED_PATHS_MAX = VOTER_PATHS / 16 };

/* Each of the first classes has the calls of this many latency buckets. Two more classes follow them. */
enum { BUCKETS_PER_CLASS = 2 };
enum { FAILURES = VOTER_CLASSES - 2, ALL_CALLS };

/* ---- votes ---- */

void voter_clear_batches(struct voter *voter)
{
    memset(voter->batches, 0, sizeof voter->batches);
}

void voter_update(struct voter *voter, uint64_t rollout, uint32_t basis_points, uint32_t now_s)
{
    if (rollout != voter->rollout && voter->rollout != 0) {
        memset(voter->served, 0, sizeof voter->served);
        memset(voter->served_paths, 0, sizeof voter->served_paths);
    }
    if (rollout != voter->rollout || basis_points != voter->basis_points) {
        memset(voter->classes, 0, sizeof voter->classes);
        voter_clear_batches(voter);
    }

    size_t busy = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        busy += voter->busy_until_s[i] > now_s;
    }
    voter->has_many_users = busy >= MANY_USERS;

    voter->rollout = rollout;
    voter->basis_points = basis_points;
    voter->now_s = now_s;
}

static void cast_vote(struct voter *voter, const char *name, const struct voter_request *request)
{
    const uint16_t slot = request->vote.slot;
    const uint8_t bit = (uint8_t)(1u << slot % 8);
    bool is_new = false;
    const size_t index = endpoint_table_use(&voter->table, name, slot, NAME_USERS_MIN, &is_new);
    if (is_new) {
        memset(voter->batches[index], 0, sizeof voter->batches[index]);
    }

    struct voter_batch *batch = &voter->batches[index][request->is_target];
    batch->calls++;
    if (batch->count < VOTES_REPORTED_MAX && (batch->voted[slot / 8] & bit) == 0) {
        batch->voted[slot / 8] |= bit;
        batch->votes[batch->count++] = request->vote;
    }

    if (request->has_id) {
        voter->busy_until_s[slot] = voter->now_s + BUSY_S;
    }
}

/* ---- endpoints of one build ---- */

static void count_served(struct voter *voter, size_t path, bool is_target)
{
    uint8_t *served = voter->served[is_target];
    voter->served_paths[is_target] += served[path] == 0;
    if (served[path] < UINT8_MAX) {
        served[path]++;
    }

    /* Halving forgets the rare paths. */
    if (voter->served_paths[is_target] > SERVED_PATHS_MAX) {
        for (size_t i = 0; i < VOTER_PATHS; i++) {
            voter->served_paths[is_target] -= served[i] == 1;
            served[i] /= 2;
        }
    }
}

static bool is_one_sided(const struct voter *voter, size_t path, bool is_target)
{
    return voter->served[is_target][path] >= votes_one_sided_min(is_target) && voter->served[!is_target][path] == 0 &&
           voter->served_paths[!is_target] > 0;
}

/* ---- single users ---- */

/* Whether the slot has added more than `spare` calls beyond MEAN_FACTOR times the mean of the others. */
static bool stands_out(const struct voter_class *class, uint16_t slot, uint64_t spare)
{
    const uint64_t own = class->counts[slot];
    return own > spare && (own - spare) * class->slots > MEAN_FACTOR * (class->sum - own);
}

static void add_to_class(struct voter_class *class, uint16_t slot)
{
    if (class->counts[slot] == 0) {
        class->slots++;
    }
    class->counts[slot]++;
    class->sum++;
}

/* Only the slot's earlier calls decide. If this call's own answer did, the sums would keep a busy user's good calls and
 * drop the bad ones. That user's build would then look better than the other in an outage of both. */
static enum voter_use limit_user(struct voter *voter, const struct voter_request *request, enum voter_use use)
{
    const struct vote *vote = &request->vote;
    struct voter_class *classes = voter->classes[request->is_target];
    uint8_t *last_class = &voter->last_class[request->is_target][vote->slot];
    if (stands_out(&classes[FAILURES], vote->slot, SPARE) ||
        stands_out(&classes[ALL_CALLS], vote->slot, SPARE_OF_ALL)) {
        return VOTER_EXCUSED;
    }

    add_to_class(&classes[ALL_CALLS], vote->slot);
    if (vote->kind == VOTE_KIND_FAILED) {
        add_to_class(&classes[FAILURES], vote->slot);
    }

    if (use == VOTER_UNTIMED || stands_out(&classes[*last_class], vote->slot, SPARE)) {
        return VOTER_UNTIMED;
    }
    *last_class = (uint8_t)(comparison_bucket_of(vote->time_ms) / BUCKETS_PER_CLASS);
    add_to_class(&classes[*last_class], vote->slot);
    return VOTER_TIMED;
}

enum voter_use voter_count_request(struct voter *voter, const struct voter_request *request)
{
    struct endpoint_name name;
    endpoint_fold(&name, request->method, request->path);
    const size_t path = text_hash(name.text, strlen(name.text)) % VOTER_PATHS;

    if (request->has_id || request->has_token) {
        cast_vote(voter, name.text, request);
    }
    if (vote_is_served(request->vote.kind)) {
        count_served(voter, path, request->is_target);
    }

    if (voter->rollout != 0 && endpoint_is_listed(voter->tolerated, name.text)) {
        return VOTER_EXCUSED;
    }

    const bool has_time = request->vote.time_ms > 0 && request->vote.kind != VOTE_KIND_FAILED;
    const enum voter_use use = has_time && !is_one_sided(voter, path, request->is_target) ? VOTER_TIMED : VOTER_UNTIMED;
    if (voter->rollout != 0 && voter->has_many_users && request->has_id) {
        return limit_user(voter, request, use);
    }
    return use;
}
