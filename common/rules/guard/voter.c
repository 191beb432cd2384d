/* Makes votes of a proxy's requests, and decides how each request counts in the sums of calls.
 *
 * The sums must not blame a good build. So they get no time of a process's first answer for an endpoint, and none of an
 * endpoint that only one build serves. They get no failures of an endpoint that has never worked. spread.h leaves out
 * the bad calls of single users. */
#include "rules/guard/voter.h"

#include "base/text_hash.h"
#include "rules/rollouts/rollout.h"

/* ---- thresholds; their tests are in voter_test.c ---- */

/* A process warms up until it has had this many calls. So a JVM that still interprets its code is not found slower. */
enum { WARM_CALLS = 1000 };

/* When the last step ends the pins, the target gets nearly all its load at once, and is compared with earlier
 * times. Tomcat needs about this many calls until it passes that on a busy machine. */
enum { WARM_CALLS_AFTER_MOVE = 10000 };

/* Busy users are limited only if MANY_USERS slots have had a request in the last ACTIVE_S seconds. Otherwise a small
 * site would have too few calls for a comparison. */
enum { MANY_USERS = 50, ACTIVE_S = 600 };

/* A slot may add QUOTA_FACTOR times the mean of the other slots to the sums, and QUOTA_SPARE_CALLS more. So one client
 * does not decide what is usual for its build. Tests: a_user_may_add_three_times_the_calls_of_the_others,
 * one_of_many_users_cannot_hide_an_outage_with_good_calls. */
enum { QUOTA_FACTOR = 3, QUOTA_SPARE_CALLS = 20 };

/* The endpoint that fails most leads by at most this many failures. So the one of a later outage soon replaces it. */
enum { FAILING_LEAD_MAX = 50 };

/* An endpoint has not worked before if the current build has failed it within this time. So the last step does not ask
 * about a page that fails now and then. Test: an_endpoint_has_worked_if_it_was_served_without_a_recent_failure. */
enum { UNRELIABLE_S = 3600 };

/* If more counters are in use, a new endpoint would often share one with an old endpoint, and be timed. */
enum { SERVED_PATHS_MAX = VOTER_PATHS / 16 };

/* ---- votes ---- */

void voter_clear_batches(struct voter *voter)
{
    memset(voter->batches, 0, sizeof voter->batches);
    memset(voter->earlier_batches, 0, sizeof voter->earlier_batches);
}

void voter_update(struct voter *voter, uint64_t rollout, uint32_t basis_points, uint32_t now_s)
{
    if (rollout != voter->rollout && voter->rollout != 0) {
        memset(voter->served, 0, sizeof voter->served);
        memset(voter->unreliable_until_s, 0, sizeof voter->unreliable_until_s);
        memset(voter->served_paths, 0, sizeof voter->served_paths);
    }
    if (rollout != voter->rollout) {
        memset(voter->has_failed, 0, sizeof voter->has_failed);
        memset(voter->expects_target, 0, sizeof voter->expects_target);
        voter->has_history = voter->served_paths[SIDE_CURRENT] > 0;
        voter->failing.text[0] = '\0';
        voter->failing_lead = 0;
        voter->has_moved_users = false;
        spread_reset(&voter->spread);
    }
    if (rollout != voter->rollout || basis_points != voter->basis_points) {
        memset(voter->calls, 0, sizeof voter->calls);
        voter_clear_batches(voter);
    }

    size_t active_slots = 0;
    for (size_t i = 0; i < VOTES_SLOTS; i++) {
        active_slots += voter->active_until_s[i] > now_s;
    }
    voter->has_many_users = active_slots >= MANY_USERS;
    if (rollout != 0 && now_s != voter->now_s) {
        spread_update(&voter->spread, now_s);
    }

    voter->rollout = rollout;
    voter->basis_points = basis_points;
    voter->now_s = now_s;
}

static size_t use_name(struct voter *voter, const char *name, uint16_t slot, bool may_use_ending)
{
    bool is_new = false;
    size_t index;
    if (may_use_ending) {
        index = endpoint_table_use_ending(&voter->table, name, slot, VOTER_NAME_USERS_MIN, &is_new);
    } else {
        index = endpoint_table_use(&voter->table, name, slot, VOTER_NAME_USERS_MIN, &is_new);
    }
    if (is_new) {
        memset(voter->batches[index], 0, sizeof voter->batches[index]);
        memset(voter->earlier_batches[index], 0, sizeof voter->earlier_batches[index]);
    }
    return index;
}

static struct voter_batch *batch_of(struct voter *voter, size_t index, const struct voter_request *request)
{
    struct voter_batch *sides = request->is_of_earlier_user ? voter->earlier_batches[index] : voter->batches[index];
    return &sides[request->side];
}

static void replace_vote(struct voter_batch *batch, const struct vote *vote)
{
    for (size_t i = 0; i < batch->count; i++) {
        if (batch->votes[i].slot == vote->slot) {
            batch->votes[i] = *vote;
        }
    }
}

static void cast_vote(struct voter *voter, const char *name, const struct voter_request *request)
{
    const uint16_t slot = request->vote.slot;
    const uint8_t bit = (uint8_t)(1u << slot % 8);
    const size_t index = use_name(voter, name, slot, request->has_token);

    struct voter_batch *batch = batch_of(voter, index, request);
    batch->calls++;
    if (batch->count < VOTES_REPORTED_MAX && (batch->voted[slot / 8] & bit) == 0) {
        batch->voted[slot / 8] |= bit;
        batch->votes[batch->count++] = request->vote;
    } else if (request->vote.is_missing_asset) {
        replace_vote(batch, &request->vote);
    }

    if (request->has_id) {
        voter->active_until_s[slot] = voter->now_s + ACTIVE_S;
    }
}

/* ---- endpoints of one build ---- */

static void count_served(struct voter *voter, size_t path, enum side side)
{
    uint8_t *served = voter->served[side];
    voter->served_paths[side] += served[path] == 0;
    if (served[path] < UINT8_MAX) {
        served[path]++;
    }

    /* Halving forgets the rare paths. */
    if (voter->served_paths[side] > SERVED_PATHS_MAX) {
        for (size_t i = 0; i < VOTER_PATHS; i++) {
            voter->served_paths[side] -= served[i] == 1;
            served[i] /= 2;
        }
    }
}

static bool is_one_sided(const struct voter *voter, size_t path, enum side side)
{
    /* Otherwise the target's first answers to a long poll would be compared with sums that have no polls. */
    if (side == SIDE_CURRENT && voter->expects_target[path]) {
        return false;
    }

    return voter->served[side][path] >= votes_one_sided_min(side) && voter->served[votes_other_side(side)][path] == 0 &&
           voter->served_paths[votes_other_side(side)] > 0;
}

/* ---- endpoints that fail in both builds ---- */

/* Keeps the name that has most of the recent failures, by Boyer and Moore's majority vote. */
static void record_shared_failure(struct voter *voter, const struct endpoint_name *name, uint16_t slot)
{
    if (use_name(voter, name->text, slot, false) == ENDPOINT_OTHER) {
        return;
    }

    if (voter->failing_lead == 0) {
        voter->failing = *name;
    }
    if (strcmp(voter->failing.text, name->text) != 0) {
        voter->failing_lead--;
    } else if (voter->failing_lead < FAILING_LEAD_MAX) {
        voter->failing_lead++;
    }
}

static bool has_never_worked(const struct voter *voter, size_t path)
{
    return voter->has_history && voter->served[SIDE_CURRENT][path] == 0 && voter->served[SIDE_TARGET][path] == 0;
}

/* ---- endpoints that have worked before ---- */

static bool has_worked_before(const struct voter *voter, size_t path)
{
    return voter->served[SIDE_CURRENT][path] > 0 && voter->now_s >= voter->unreliable_until_s[path];
}

static void record_failure(struct voter *voter, const struct voter_request *request, const char *name, size_t path)
{
    voter->has_failed[request->side][path] = true;

    if (request->side == SIDE_CURRENT) {
        voter->unreliable_until_s[path] = voter->now_s + UNRELIABLE_S;
    } else if (request->vote.status >= 500 && has_worked_before(voter, path)) {
        batch_of(voter, endpoint_table_find(&voter->table, name), request)->worked_before = true;
    }
}

/* ---- processes that warm up ---- */

bool voter_is_warming(const struct voter *voter, const struct voter_process *process)
{
    return process->calls < (voter->has_moved_users ? WARM_CALLS_AFTER_MOVE : WARM_CALLS);
}

/* The first answer for an endpoint gets no time, because the process may load or compile the page for it. */
static void allow_for_warming(const struct voter *voter, struct voter_request *request, size_t path)
{
    struct voter_process *process = request->process;
    uint8_t *answered = &process->has_answered[path % VOTER_PROCESS_PATHS / 8];
    const uint8_t bit = (uint8_t)(1u << path % 8);

    if ((*answered & bit) == 0) {
        request->vote.time_ms = 0;
    }
    request->vote.is_warming = request->side == SIDE_TARGET && voter_is_warming(voter, process);

    *answered |= bit;
    process->calls++;
}

/* ---- single users ---- */

/* Returns false if the slot has added far more calls than the others. The call's own answer does not decide that.
 * Otherwise the sums would keep a busy user's good calls, and that user's build would look better in an outage. */
static bool admit_call(struct voter_calls *calls, uint16_t slot)
{
    const uint64_t own = calls->counts[slot];
    if (own > QUOTA_SPARE_CALLS && (own - QUOTA_SPARE_CALLS) * calls->slots > QUOTA_FACTOR * (calls->sum - own)) {
        return false;
    }

    if (own == 0) {
        calls->slots++;
    }
    calls->counts[slot]++;
    calls->sum++;
    return true;
}

/* Records the answer, and returns whether it shows a regression. */
static bool compare_with_history(struct voter *voter, const struct voter_request *request, size_t path)
{
    const struct regression_call call = {.user = request->has_id ? request->id_hash * VOTES_SLOTS + request->vote.slot
                                                                 : UINT32_MAX,
                                         .endpoint = (uint32_t)path,
                                         .vote = request->vote,
                                         .now_s = voter->now_s};
    if (request->side == SIDE_TARGET) {
        return request->has_id && regressions_add_target(&voter->regressions, &call);
    }

    regressions_add_current(&voter->regressions, &call);
    return false;
}

static enum voter_use limit_user(struct voter *voter, const struct voter_request *request, const char *name,
                                 size_t path)
{
    const struct vote *vote = &request->vote;
    const bool is_regression = compare_with_history(voter, request, path);
    if (!request->has_id) {
        return VOTER_TIMED;
    }

    const struct spread_identity user = {.id_hash = request->id_hash, .pin_time = request->pin_time};
    const bool is_counted = spread_add_call(&voter->spread, vote, user, request->side, voter->now_s);

    /* If many users have the trouble, the sums and the votes decide. They can tell an outage of both builds. */
    const bool is_of_few_users = vote->kind == VOTE_KIND_FAILED ? !voter->spread.may_be_outage : !is_counted;
    if (is_regression && is_of_few_users) {
        batch_of(voter, endpoint_table_find(&voter->table, name), request)->regression = *vote;
    }

    if (!is_counted && vote->kind == VOTE_KIND_FAILED) {
        return VOTER_EXCUSED;
    }
    if (voter->rollout != 0 && voter->has_many_users && !admit_call(&voter->calls[request->side], vote->slot)) {
        return VOTER_EXCUSED;
    }
    return is_counted ? VOTER_TIMED : VOTER_UNTIMED;
}

/* ---- requests ---- */

static size_t hash_of_endpoint(const char *name)
{
    return text_hash(name, strlen(name)) % VOTER_PATHS;
}

bool voter_has_target_served(const struct voter *voter, const char *endpoint)
{
    return voter->served[SIDE_TARGET][hash_of_endpoint(endpoint)] > 0;
}

void voter_expect_target_answer(struct voter *voter, const char *endpoint)
{
    voter->expects_target[hash_of_endpoint(endpoint)] = true;
}

void voter_cast_vote(struct voter *voter, const struct voter_request *request)
{
    if (request->has_id) {
        cast_vote(voter, request->endpoint->text, request);
        (void)compare_with_history(voter, request, hash_of_endpoint(request->endpoint->text));
    }
}

static enum voter_use choose_use(struct voter *voter, struct voter_request request, const struct endpoint_name *name,
                                 size_t path)
{
    const bool is_failure = request.vote.kind == VOTE_KIND_FAILED;
    if (voter->rollout != 0 && endpoint_is_listed(voter->tolerated, name->text)) {
        return VOTER_EXCUSED;
    }

    if (is_failure && voter->has_failed[votes_other_side(request.side)][path]) {
        if (has_never_worked(voter, path)) {
            return VOTER_EXCUSED;
        }
        record_shared_failure(voter, name, request.vote.slot);
    }

    if (is_failure || is_one_sided(voter, path, request.side)) {
        request.vote.time_ms = 0;
    }
    const enum voter_use use = limit_user(voter, &request, name->text, path);
    return use == VOTER_TIMED && request.vote.time_ms == 0 ? VOTER_UNTIMED : use;
}

enum voter_use voter_count_request(struct voter *voter, const struct voter_request *answered)
{
    struct voter_request request = *answered;
    const struct endpoint_name *name = request.endpoint;
    const size_t path = hash_of_endpoint(name->text);

    if (request.is_of_earlier_user && request.side == SIDE_TARGET && voter->basis_points == ROLLOUT_BASIS_POINTS_ALL) {
        voter->has_moved_users = true;
    }
    allow_for_warming(voter, &request, path);
    if (request.has_id || request.has_token) {
        cast_vote(voter, name->text, &request);
    }

    if (vote_is_served(request.vote.kind)) {
        count_served(voter, path, request.side);
    }
    if (request.vote.kind == VOTE_KIND_FAILED) {
        record_failure(voter, &request, name->text, path);
    } else if (request.side == SIDE_TARGET) {
        spread_add_success(&voter->spread, request.vote.slot, voter->now_s);
    }
    return choose_use(voter, request, name, path);
}
