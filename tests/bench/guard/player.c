/* Plays a release with the default steps. Every 5 s, the proxy reports its sums and votes, and the tracker judges them.
 * A request counts when it begins, and users do not react to answers. Nothing here fails. */
#include "tests/bench/guard/player.h"

#include <math.h>
#include <stdio.h>

#include "base/text_hash.h"
#include "rules/guard/vote_suspicion.h"
#include "rules/guard/voter.h"
#include "rules/rollouts/rollout.h"

#define SECOND_US INT64_C(1000000)

enum { REPORT_S = 5, STEP_S = 120, STEP_COUNT = 4, MINUTES = -PLAYER_FROM_S / 60, PAGES = 65536 };

/* The proxy times a larger answer only to its headers. A log lacks that time, so the player leaves it out. */
enum { LARGE_BYTES = 256 * 1024 };

static const uint32_t STEPS[STEP_COUNT] = {500, 2500, 5000, ROLLOUT_BASIS_POINTS_ALL};

const struct played_build PLAYER_BUILDS[PLAYER_BUILD_COUNT] = {
    {"same build", .is_bad = false},
    {"2 % background 500", .background = 0.02},
    {"endpoint always 500", false, SCOPE_ENDPOINT, .is_shared = true, .status = 500},
    {"2 % of users always 500", false, SCOPE_USERS, 0.02, .is_shared = true, .status = 500},
    {"one user retries a 500", false, SCOPE_ONE_USER, 0.05, .from_s = 130, .is_shared = true, .status = 500},
    {"5 % of users on slow lines", false, SCOPE_USERS, 0.05, .is_shared = true, .ms = 2000},
    {"long polls", false, SCOPE_ENDPOINT, .is_shared = true, .ms = 25000},
    {"shared outage of 40 s", false, .from_s = 280, .until_s = 320, .is_shared = true, .status = 503},
    {"new endpoint, 800 ms", false, SCOPE_REQUESTS, 0.05, .status = 200, .ms = 800, .path = "/brand/new"},
    {"new asset names", false, SCOPE_OLD_ASSETS, .status = 404},
    {"cold caches, 304 -> 200", false, SCOPE_CACHED, .status = 200, .slowdown = 2},
    {"20 % slower", false, .slowdown = 1.2},
    {"endpoint removed, 410", false, SCOPE_ENDPOINT, .status = 410},
    {"endpoint removed, 404", false, SCOPE_ENDPOINT, .status = 404},
    {"all 500", true, .status = 500},
    {"5 % 500", true, SCOPE_REQUESTS, 0.05, .status = 500},
    {"all 4xx", true, .status = 404, .ms = 2},
    {"all redirected", true, .status = 302, .ms = 2},
    {"all empty 200", true, .status = 200, .is_empty = true},
    {"assets 404", true, SCOPE_ASSETS, .status = 404},
    {"endpoint 500", true, SCOPE_ENDPOINT, .status = 500},
    {"endpoint 500, 2 % background", true, SCOPE_ENDPOINT, .status = 500, .background = 0.02},
    {"endpoint 400", true, SCOPE_ENDPOINT, .status = 400},
    {"endpoint 20x slower", true, SCOPE_ENDPOINT, .slowdown = 20},
    {"10 % of requests 20x slower", true, SCOPE_REQUESTS, 0.1, .slowdown = 20},
    {"all 2x slower", true, .slowdown = 2},
    {"all 3x slower", true, .slowdown = 3},
};

struct release {
    const struct requests *traffic;
    const struct played_build *build;
    bool has_votes;
    bool is_held;
    uint64_t seed;
    size_t next; /* the index of the request that is being served */
    int now_s;
    uint8_t step;
    bool has_old_page[PAGES]; /* by a hash of the user */
    bool is_busy[VOTES_SLOTS];
    char renamed[512];

    struct voter voter;
    struct voter_process processes[SIDE_COUNT];
    struct votes votes;
    struct vote_tally tally;
    struct vote_suspicion suspicion;
    struct vote_suspicion_memory suspicion_memory;
    struct verdict_counts counts;
    struct verdict_memory memory;
    struct verdict_input question;
    struct verdict_cold cold;
    struct comparison_past past;
    struct comparison_sides carried;
    int64_t suspected_us;
};

/* ---- the builds ---- */

static bool is_in_scope(const struct release *release, const struct request *request)
{
    const struct played_build *build = release->build;
    if ((build->from_s > 0 && request->time_s < build->from_s) ||
        (build->until_s > 0 && request->time_s >= build->until_s)) {
        return false;
    }
    const bool is_drawn = site_chance(text_mix(release->seed, 1), release->next) < build->share;
    const bool matches[] = {[SCOPE_ALL] = true,
                            [SCOPE_REQUESTS] = is_drawn,
                            [SCOPE_USERS] = site_chance(request->user, 1) < build->share,
                            [SCOPE_ONE_USER] = is_drawn,
                            [SCOPE_ENDPOINT] = request->is_chosen,
                            [SCOPE_ASSETS] = request->is_asset,
                            [SCOPE_OLD_ASSETS] = request->is_asset && release->has_old_page[request->user % PAGES],
                            [SCOPE_CACHED] = request->status == 304};
    return matches[build->scope];
}

static void change_answer(struct release *release, struct request *request, bool is_hit, enum side side)
{
    const bool is_target = side == SIDE_TARGET;
    const struct played_build *build = release->build;
    if (site_chance(text_mix(release->seed, 2), release->next) < build->background) {
        request->status = 500;
    }
    if (is_hit && (is_target || build->is_shared)) {
        request->status = build->status != 0 ? build->status : request->status;
        request->bytes = build->is_empty ? 0 : build->status != 0 ? 1000 : request->bytes;
        request->ms = build->ms > 0 ? build->ms : request->ms * fmax(build->slowdown, 1);
        request->path = build->path != NULL ? build->path : request->path;
    }
    if (!request->is_asset) {
        release->has_old_page[request->user % PAGES] = !is_target;
    } else if (build->scope == SCOPE_OLD_ASSETS && is_target && !is_hit) {
        const char *ending = strrchr(request->path, '.');
        snprintf(release->renamed, sizeof release->renamed, "%.*s.9e41b7%s", (int)(ending - request->path),
                 request->path, ending);
        request->path = release->renamed;
    }
}

/* ---- the proxy ---- */

static void serve_request(struct release *release, uint32_t basis_points, struct comparison_calls sums[SIDE_COUNT])
{
    struct request request = release->traffic->items[release->next];
    const bool is_hit = is_in_scope(release, &request);
    const uint64_t user = is_hit && release->build->scope == SCOPE_ONE_USER ? release->seed : request.user;
    const uint16_t slot = (uint16_t)(site_chance(user, 2) * VOTES_SLOTS);
    const enum side side = slot < rollout_share(basis_points) ? SIDE_TARGET : SIDE_CURRENT;
    change_answer(release, &request, is_hit, side);
    release->is_busy[slot] = true;

    const bool is_timed = request.bytes <= LARGE_BYTES;
    const uint32_t ms = (uint32_t)fmin(request.ms, 1e9);
    const bool is_empty = request.bytes == 0 && strcmp(request.method, "HEAD") != 0;
    const struct vote vote = {slot, (uint16_t)request.status, is_timed ? ms + 1 : 0,
                              .kind = vote_kind_of_status(request.status, is_empty)};

    struct endpoint_name endpoint;
    endpoint_fold(&endpoint, qvt_slice_text(request.method), qvt_slice_text(request.path));
    const struct voter_request noted = {
        &endpoint, vote, .has_id = true, .side = side, .id_hash = (uint16_t)user, .process = &release->processes[side]};
    const enum voter_use use = !release->has_votes ? VOTER_TIMED : voter_count_request(&release->voter, &noted);
    if (use != VOTER_EXCUSED) {
        sums[side].ok += vote.kind != VOTE_KIND_FAILED;
        sums[side].failed += vote.kind == VOTE_KIND_FAILED;
        sums[side].buckets[comparison_bucket_of(ms)] += is_timed && use == VOTER_TIMED;
    }
}

/* Serves the requests of one report. */
static void serve_requests(struct release *release, uint32_t basis_points, struct comparison_calls sums[SIDE_COUNT])
{
    const struct requests *traffic = release->traffic;
    voter_clear_batches(&release->voter);
    voter_update(&release->voter, basis_points > 0, basis_points, (uint32_t)(release->now_s - PLAYER_FROM_S));
    release->now_s += REPORT_S;
    for (; release->next < traffic->count && traffic->items[release->next].time_s < release->now_s; release->next++) {
        serve_request(release, basis_points, sums);
    }
    if (release->has_votes && voter_is_warming(&release->voter, &release->processes[SIDE_TARGET])) {
        sums[SIDE_TARGET] = comparison_allow_warming(&sums[SIDE_TARGET]);
    }
}

/* ---- the tracker ---- */

static void take_baseline(struct release *release)
{
    struct comparison_calls minutes[MINUTES][SIDE_COUNT] = {{{.ok = 0}}};
    const struct comparison_calls *parts[MINUTES];
    for (size_t i = 0; i < MINUTES; i++) {
        memset(release->is_busy, 0, sizeof release->is_busy);
        for (int report = 0; report < 60 / REPORT_S; report++) {
            serve_requests(release, 0, minutes[i]);
        }
        parts[i] = &minutes[i][SIDE_CURRENT];
    }
    release->past.baseline = comparison_sum_baseline(parts, MINUTES);
    for (size_t slot = 0; slot < VOTES_SLOTS; slot++) {
        release->question.actors += release->is_busy[slot];
    }
}

static void add_votes(struct release *release)
{
    const bool is_cold = (release->now_s - REPORT_S) * SECOND_US < release->cold.since_us + release->cold.time_us;
    for (size_t i = 0; i < ENDPOINT_COUNT; i++) {
        for (enum side side = 0; side < SIDE_COUNT; side++) {
            const struct voter_batch *batch = &release->voter.batches[i][side];
            const struct votes_report report = {endpoint_table_name(&release->voter.table, i),
                                                .side = side,
                                                .is_cold = is_cold,
                                                .is_further_round = release->suspicion.round > release->step,
                                                .step = release->suspicion.round,
                                                .calls = batch->calls,
                                                .votes = batch->votes,
                                                .count = batch->count,
                                                .regression = batch->regression};
            if (batch->calls > 0) {
                votes_add(&release->votes, &report);
            }
        }
    }
}

/* Returns the finding that stops the release, or NULL. */
static const struct tally_finding *judge_votes(struct release *release)
{
    struct vote_tally *tally = &release->tally;
    add_votes(release);

    if (release->step == STEP_COUNT - 1) {
        struct vote_suspicion *suspicion = &release->suspicion;
        const struct vote_suspicion_input input = {.tally = tally, .now_us = release->now_s * SECOND_US};
        enum suspicion_move move;
        do { /* a tracker judges again after each change of the record */
            tally_make(tally, &release->votes, &(struct tally_input){.step = release->step, .suspicion = suspicion});
            move = vote_suspicion_judge(suspicion, &release->suspicion_memory, &input);
        } while (move == SUSPICION_RAISED || move == SUSPICION_CLEARED);
        return move == SUSPICION_CONFIRMED ? &suspicion->finding : NULL;
    }

    /* To save time, a step that waits counts the votes only every 30 s. */
    if (release->question.step_us <= STEP_S * SECOND_US || release->now_s % 30 == 0) {
        tally_make(tally, &release->votes, &(struct tally_input){.step = release->step});
    }
    return tally_stops(&tally->finding, release->question.step_us >= STEP_S * SECOND_US) ? &tally->finding : NULL;
}

static struct verdict judge_sums(struct release *release, const struct comparison_calls sums[SIDE_COUNT])
{
    struct verdict_input *question = &release->question;
    const int64_t now_us = release->now_s * SECOND_US, interval_us = REPORT_S * SECOND_US;
    for (enum side side = 0; side < SIDE_COUNT; side++) {
        const struct verdict_report report = {sums[side], side, now_us - interval_us, now_us,
                                              .interval_us = interval_us};
        verdict_count(&release->counts, &report, release->cold, release->suspected_us);
    }
    question->now_us = now_us;
    question->step_us += interval_us;
    const struct verdict verdict = verdict_make(&release->memory, question);
    const bool suspects = verdict.move == SUSPICION_RAISED;
    if (suspects) {
        verdict_begin_suspicion(&release->memory, now_us);
    } else if (verdict.move == SUSPICION_CLEARED) {
        verdict_clear_suspicion(&release->memory, &release->counts);
    } else {
        return verdict;
    }
    question->suspicion = suspects ? verdict.reason : (struct comparison){.target_calls = 0};
    release->suspected_us = suspects ? now_us : INT64_MAX;
    release->counts.doubted = release->counts.fresh = (struct comparison_sides){.target = {.ok = 0}};
    return verdict;
}

/* Goes on until the running step ends. */
static enum outcome finish_step(struct release *release, bool awaits_votes)
{
    const struct verdict_input *question = &release->question;
    const struct vote_tally *tally = &release->tally;
    while (release->is_held ||
           question->step_us < STEP_S * SECOND_US + (awaits_votes && tally->unseen > 0 ? VOTES_WAIT_MAX_US : 0)) {
        if (release->now_s >= PLAYER_UNTIL_S) {
            return OUTCOME_STALLED;
        }
        struct comparison_calls sums[SIDE_COUNT] = {{.ok = 0}};
        serve_requests(release, question->basis_points / (question->asks_control ? 2 : 1), sums);
        const struct verdict verdict = judge_sums(release, sums);
        const struct tally_finding *found = release->has_votes ? judge_votes(release) : NULL;
        if (verdict.move == SUSPICION_CONFIRMED || found != NULL) {
            return verdict.move != SUSPICION_CONFIRMED && found->is_question ? OUTCOME_ASKED : OUTCOME_ROLLED_BACK;
        }

        const bool is_suspected = release->suspected_us != INT64_MAX || tally_has_found(&release->suspicion.finding);
        if (release->step == STEP_COUNT - 1 && question->asks_control != is_suspected) {
            release->question.asks_control = is_suspected;
            release->cold.since_us = question->now_us;
        }
        release->is_held = is_suspected || verdict.is_harmed || verdict.is_silent;
    }
    return OUTCOME_COMPLETED;
}

/* Plays the step, unless the release has ended `before`. */
static enum outcome play_step(struct release *release, uint8_t step, enum outcome before)
{
    release->step = release->suspicion.round = step;
    release->cold = (struct verdict_cold){release->question.cold_us, release->now_s * SECOND_US};
    verdict_add_step(&release->past, &release->carried, &release->counts.step);
    verdict_begin_step(&release->memory, &release->carried, release->cold.since_us);
    release->counts = (struct verdict_counts){.interval_us = 0};
    release->question.basis_points = STEPS[step];
    release->question.step_us = 0;
    return before == OUTCOME_COMPLETED ? finish_step(release, false) : before;
}

/* Plays the baseline, and the steps below 100 %. */
static enum outcome begin_release(struct release *release)
{
    release->now_s = PLAYER_FROM_S;
    release->suspected_us = INT64_MAX;
    release->question = (struct verdict_input){&release->counts,  &release->past,
                                               .types = 1,        .cold_us = verdict_cold_us(STEP_S * SECOND_US),
                                               .has_silos = true, .baseline_us = -PLAYER_FROM_S * SECOND_US};
    if (release->has_votes) {
        release->question.tolerance.latency_ms = COMPARISON_PROXIED_SLOW_MIN_MS;
    }
    take_baseline(release);
    enum outcome outcome = OUTCOME_COMPLETED;
    for (uint8_t step = 0; step < STEP_COUNT - 1; step++) {
        outcome = play_step(release, step, outcome);
    }
    return outcome;
}

void player_release(const struct requests *traffic, const struct played_build *build, uint64_t seed,
                    struct outcomes *sum)
{
    static struct release release, saved; /* too large for the stack */
    memset(&saved, 0, sizeof saved);
    saved.traffic = traffic;
    saved.build = build;
    saved.seed = seed;
    release = saved;
    sum->counts[JUDGES_SUMS][play_step(&release, STEP_COUNT - 1, begin_release(&release))]++;

    release = saved;
    release.has_votes = true;
    enum outcome outcome = begin_release(&release);
    saved = release; /* up to here, the wait changes nothing */
    sum->counts[JUDGES_VOTES][play_step(&release, STEP_COUNT - 1, outcome)]++;

    release = saved;
    outcome = outcome == OUTCOME_COMPLETED ? finish_step(&release, true) : outcome;
    sum->counts[JUDGES_VOTES_AND_WAIT][play_step(&release, STEP_COUNT - 1, outcome)]++;
}
