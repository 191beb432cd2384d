/* Whole rollouts in worlds with good and bad builds. At most 5 % of the good builds may stop, and at least 95 % of
 * the bad builds must stop by the share that their world names. A step that waits for 15 minutes counts as a stop.
 * Most worlds run twice: once their bad calls fail, and once they are slow.
 *
 * Two silos of each build report every 5 s, each at a moment of its own. The seed is fixed, because the limits are
 * about chance. */
#include <CUnit/CUnit.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "rules/guard/crashes.h"
#include "rules/guard/verdict.h"
#include "rules/rollouts/rollout.h"
#include "tests/support/suite.h"

#define SECOND_US INT64_C(1000000)

enum { INTERVAL_S = 5, SILOS = 4, TYPES_MAX = 50, ACTORS_MAX = 10000, STEPS_MAX = 4, STALLED_S = 900 };

/* Beside the steps, the calls are split in these two ways. */
enum { BEFORE = STEPS_MAX, WITH_CONTROL, SPLITS };

/* Members that are left out have the usual value that fill_defaults gives them. */
struct world {
    const char *name;
    double stop_by; /* a bad build must stop at this share or earlier; 0: the build is good */
    int actors;
    bool has_hot_actors;
    double rate;             /* calls a second */
    double base;             /* the share of bad calls under both builds */
    int broken;              /* actors whose calls are bad under both builds */
    double drift;            /* bad calls of both builds wander by this factor */
    double outage, outage_s; /* this share of all calls is bad for so long, in the third step */
    bool has_blip;           /* all calls of the target are bad for 2 s, once */
    int types;
    bool has_one_step;
    double step_s;
    double before_s;       /* of the baseline; negative: there is none */
    double before_bad;     /* the further share of bad calls in the baseline */
    double bad;            /* the further share of bad calls of the target */
    double bad_actors;     /* the share of actors whose calls are bad under the target only */
    double bad_from_s;     /* when the target becomes bad */
    bool is_bad_in_bursts; /* for 3 s in each 30 s */
    bool has_one_good_silo;
    bool is_only_failing;
    bool is_only_slow;
    double tail; /* this share of all calls takes longer than even a slow one */
    double noisy,
        noisy_s; /* a machine with one silo of the target and this share of the others is slow, in the third step */
    double warms_up_s;     /* a silo of the target is replaced once, and all its calls are bad for so long */
    double harm;           /* the further share of bad calls of both builds, from the first step on */
    double old_bad;        /* the further share of bad calls of the current build, also in the baseline */
    double control;        /* the share of the silos that the current build still has at 100 % */
    bool is_last_step_hit; /* the outage is in the last step, and the target becomes bad only there */
    struct comparison_tolerance tolerance;
};

static const struct world WORLDS[] = {
    {"equal, 1 % bad", .base = 0.01},
    {"equal, 1 in 10,000 bad", .base = 0.0001},
    {"equal, 2 calls a second", .rate = 2, .base = 0.01},
    {"equal, 10 actors always bad", .broken = 10},
    {"equal, 100 actors always bad", .broken = 100},
    {"equal, hot actors, 100 always bad", .has_hot_actors = true, .broken = 100},
    {"equal, 10 actors in all, 1 always bad", .actors = 10, .rate = 50, .broken = 1},
    {"equal, bad calls wander, 10 actors always bad", .base = 0.002, .broken = 10, .drift = 1.5},
    {"equal, 30 % bad for 30 s", .outage = 0.3, .outage_s = 30},
    {"equal, all bad for 7 s", .outage = 1, .outage_s = 7},
    {"equal, all bad for a minute", .outage = 1, .outage_s = 60},
    {"equal, the target is bad for 2 s", .has_blip = true},
    {"equal, 50 types", .types = 50, .actors = 1000, .rate = 40, .broken = 1},
    {"equal, no baseline", .before_s = -1, .broken = 100},
    {"equal, a baseline of 5 s", .before_s = 5, .broken = 100},
    {"equal, an outage in the baseline", .before_bad = 0.05, .broken = 10},
    {"equal, a single actor", .actors = 1, .base = 0.01},
    {"all bad", 0.01, .bad = 1},
    {"all bad, no baseline", 0.01, .bad = 1, .before_s = -1},
    {"all bad, 2 calls a second", 0.25, .bad = 1, .rate = 2},
    {"all bad, 10 actors in all", 1, .bad = 1, .actors = 10, .rate = 50},
    {"all bad, one step", 1, .bad = 1, .has_one_step = true},
    {"all bad, one step, no baseline", 1, .bad = 1, .has_one_step = true, .before_s = -1, .is_only_failing = true},
    {"all bad, and 70 % of the current build", 0.05, .base = 0.7, .bad = 1},
    {"5 % bad against 0.1 %", 0.05, .bad = 0.05},
    {"all bad, an outage in the baseline", 0.01, .bad = 1, .before_bad = 0.05},
    {"5 % bad against 1 %", 0.25, .base = 0.01, .bad = 0.04},
    {"5 % bad, a baseline of 200 calls", 0.25, .bad = 0.05, .before_s = 0.1},
    {"10 % bad, an outage in the baseline", 0.25, .bad = 0.1, .before_bad = 0.05},
    {"2 % of the actors always bad", 0.25, .bad_actors = 0.02},
    {"all bad after 50 good minutes", 0.01, .bad = 1, .bad_from_s = 3000, .step_s = 3600},
    {"all bad for 3 s in each 30 s", 0.05, .bad = 1, .is_bad_in_bursts = true},
    {"all bad on one of two silos", 0.01, .bad = 1, .has_one_good_silo = true},
    {"one of 50 types is 20 % bad", 0.25, .types = 50, .actors = 1000, .rate = 40, .bad = 0.2},

    {"both builds become 40 % bad", 0.01, .harm = 0.4, .is_only_failing = true},
    {"both builds become 3 % bad", 0.01, .harm = 0.03, .is_only_failing = true},
    {"both builds become 40 % bad, 2 calls a second", 0.25, .harm = 0.4, .rate = 2, .is_only_failing = true},
    {"a fix for 40 % bad", .old_bad = 0.4},
    {"a fix from 40 % to 10 % bad", .base = 0.1, .old_bad = 0.3},
    {"equal, 100 actors always bad, 30 % bad for 30 s", .broken = 100, .outage = 0.3, .outage_s = 30},

    {"equal, a slow tail", .tail = 0.05, .is_only_slow = true},
    {"equal, a slow tail, hot actors, 1,000 always bad", .tail = 0.05, .has_hot_actors = true, .broken = 1000,
     .is_only_slow = true},
    {"equal, a slow tail of 10 %, 2 calls a second", .tail = 0.1, .rate = 2, .is_only_slow = true},
    {"all bad below a slow tail", 0.05, .bad = 1, .tail = 0.05, .is_only_slow = true},
    {"20 % bad below a slow tail", 0.25, .bad = 0.2, .tail = 0.05, .is_only_slow = true},
    {"equal, a noisy machine for a minute", .noisy = 0.1, .noisy_s = 60, .is_only_slow = true},
    {"equal, a noisy machine with half of all silos", .noisy = 0.5, .noisy_s = 60, .is_only_slow = true},
    {"equal, a slow tail, a noisy machine for a minute", .tail = 0.05, .noisy = 0.2, .noisy_s = 60,
     .is_only_slow = true},
    {"equal, a slow tail, a noisy machine for 5 minutes", .tail = 0.05, .noisy = 0.2, .noisy_s = 300, .step_s = 600,
     .is_only_slow = true},
    {"equal, a new silo warms up for 25 s", .warms_up_s = 25, .is_only_slow = true},
    {"a new silo is slow for 2 minutes", 1, .warms_up_s = 120, .is_only_slow = true},

    {"equal, all bad for 20 s at 100 %, a tenth is old", .outage = 1, .outage_s = 20, .control = 0.1,
     .is_last_step_hit = true},
    {"equal, 30 % bad for 3 minutes at 100 %, 1 % is old", .outage = 0.3, .outage_s = 180, .control = 0.01,
     .is_last_step_hit = true},
    {"equal, all bad for a minute at 100 %, half is old", .outage = 1, .outage_s = 60, .control = 0.5,
     .is_last_step_hit = true},
    {"all bad at 100 %, a tenth is old", 1, .bad = 1, .control = 0.1, .is_last_step_hit = true},
    {"5 % bad at 100 %, 1 % is old, 20 calls a second", 1, .bad = 0.05, .rate = 20, .control = 0.01,
     .is_last_step_hit = true},
    {"all bad for 3 s in each 30 s at 100 %, half is old", 1, .bad = 1, .is_bad_in_bursts = true, .control = 0.5,
     .is_last_step_hit = true, .is_only_failing = true},

    {"0.3 % bad, and that is tolerated", .bad = 0.003, .tolerance = {0.005, 200}},
    {"5 % bad, and less is tolerated", 0.05, .bad = 0.05, .tolerance = {0.005, 50}},
};

static struct world fill_defaults(struct world world)
{
    world.actors = world.actors == 0 ? ACTORS_MAX : world.actors;
    world.rate = world.rate == 0 ? 2000 : world.rate;
    world.base = world.base == 0 ? 0.001 : world.base;
    world.types = world.types == 0 ? 1 : world.types;
    world.step_s = world.step_s == 0 ? 120 : world.step_s;
    world.before_s = world.before_s == 0 ? 600 : fmax(world.before_s, 0);
    return world;
}

/* ---- chance ---- */

static uint64_t random_state;

static double uniform(void)
{
    random_state = random_state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return ((double)(random_state >> 11) + 0.5) / 0x1p53;
}

static double normal(void)
{
    double radius = sqrt(-2 * log(uniform()));
    return radius * cos(6.283185307179586 * uniform());
}

static uint64_t poisson(double mean)
{
    uint64_t count = 0;
    if (mean > 50) {
        return (uint64_t)fmax(0, mean + sqrt(mean) * normal() + 0.5);
    }
    for (double left = mean + log(uniform()); left > 0; left += log(uniform())) {
        count++;
    }
    return count;
}

/* ---- one actor type ---- */

/* The parts of a type's calls that go to the two kinds of actors. */
struct call_parts {
    double usual;
    double always_bad;
};

struct type {
    struct call_parts calls[SPLITS][SIDE_COUNT];
    double drift_exponent;
    struct verdict_counts counts;
    struct verdict_memory memory;
    struct comparison_past past;
    struct comparison_sides carried;
    struct comparison suspicion;
    int64_t suspected_us;
    bool is_harmed;
};

struct rollout {
    struct world world;
    enum comparison_verdict kind;
    const uint32_t *steps;
    size_t step_count, step;
    double began_s, outage_at_s, blip_at_s, replaced_at_s;
    double moved_s;       /* when the builds last got other actors */
    double phases[SILOS]; /* when each silo reports, in ascending order */
    struct type types[TYPES_MAX];
};

static void add_actor(struct call_parts *parts, double weight, bool is_always_bad)
{
    if (is_always_bad) {
        parts->always_bad += weight;
    } else {
        parts->usual += weight;
    }
}

static void make_actors(struct rollout *rollout, struct type *type, bool is_bad)
{
    const struct world *world = &rollout->world;
    double sum = 0;
    int broken_left = world->broken;
    for (int actor = 0; actor < world->actors; actor++) {
        sum += world->has_hot_actors ? 1.0 / (actor + 1) : 1;
    }

    *type = (struct type){.suspected_us = INT64_MAX};
    for (int actor = 0; actor < world->actors; actor++) {
        double weight = (world->has_hot_actors ? 1.0 / (actor + 1) : 1) / sum;
        uint32_t rank = (uint32_t)(uniform() * ROLLOUT_SLOTS);
        bool is_broken = uniform() * (world->actors - actor) < broken_left;
        bool breaks = is_bad && world->bad_actors > 0 && uniform() < world->bad_actors;
        broken_left -= is_broken;

        add_actor(&type->calls[BEFORE][SIDE_CURRENT], weight, is_broken);
        const enum side side_with_control = side_from_is_target(rank >= world->control * ROLLOUT_SLOTS);
        add_actor(&type->calls[WITH_CONTROL][side_with_control], weight, is_broken);
        for (size_t step = 0; step < rollout->step_count; step++) {
            bool has_moved = rank < rollout_share(rollout->steps[step]);
            add_actor(&type->calls[step][side_from_is_target(has_moved)], weight, is_broken || (has_moved && breaks));
        }
    }
}

/* `both` is the share of bad calls that both builds have, and `own` is the share that only the target has. If most
 * calls of the current build are slow, only still slower calls count. The slow tail comes on top. */
static struct comparison_calls draw_calls(const struct rollout *rollout, struct call_parts parts, double seconds,
                                          double both, double own)
{
    double usual = parts.usual * rollout->world.rate * seconds;
    own = fmin(own, 1);
    both = fmin(both, 1 - own);

    uint64_t bad = poisson(parts.always_bad * rollout->world.rate * seconds + usual * both);
    uint64_t worse = poisson(usual * own), good = poisson(usual * (1 - both - own));
    if (rollout->kind == COMPARISON_FAILS_MORE) {
        return (struct comparison_calls){.ok = good, .failed = bad + worse};
    }

    struct comparison_calls drawn = {.ok = good + bad + worse, .buckets = {[2] = good, [8] = bad}};
    drawn.buckets[rollout->world.base > 0.01 ? 12 : 8] += worse;
    drawn.buckets[9] = poisson((parts.usual + parts.always_bad) * rollout->world.rate * seconds * rollout->world.tail);
    drawn.ok += drawn.buckets[9];
    return drawn;
}

static enum side side_of_silo(int silo)
{
    return side_from_is_target(silo % 2 == 0);
}

/* Which part of the report that ends now lies in the time span. */
static double overlap(double now_s, double from_s, double length_s)
{
    return fmax(0, fmin(now_s, from_s + length_s) - fmax(now_s - INTERVAL_S, from_s)) / INTERVAL_S;
}

static double own_bad_share(const struct rollout *rollout, size_t index, int silo, double now_s)
{
    const struct world *world = &rollout->world;
    double bad = index == 0 && now_s > world->bad_from_s && (silo == 0 || !world->has_one_good_silo) ? world->bad : 0;
    bad = world->is_last_step_hit && rollout->step + 1 < rollout->step_count ? 0 : bad;
    bad += silo == 0 ? overlap(now_s, rollout->replaced_at_s, world->warms_up_s) : 0;
    double burst_s = floor(now_s / 30) * 30;
    bad *= world->is_bad_in_bursts ? overlap(now_s, burst_s, 3) + overlap(now_s, burst_s - 30, 3) : 1;
    return bad + (world->has_blip ? overlap(now_s, rollout->blip_at_s, 2) : 0);
}

/* The further share of bad calls for which the target is not to blame. */
static double shared_bad_share(const struct rollout *rollout, int silo, double now_s)
{
    const struct world *world = &rollout->world;
    double on_noisy_machine = side_of_silo(silo) == SIDE_CURRENT ? world->noisy : silo == 0;
    return world->harm + (side_of_silo(silo) == SIDE_CURRENT ? world->old_bad : 0) +
           world->outage * overlap(now_s, rollout->outage_at_s, world->outage_s) +
           on_noisy_machine * overlap(now_s, rollout->outage_at_s, world->noisy_s);
}

static double base_share(const struct world *world, struct type *type)
{
    return world->drift == 0 ? world->base : world->base * pow(world->drift, type->drift_exponent);
}

static void drift_bad_share(struct type *type)
{
    type->drift_exponent = 0.95 * type->drift_exponent + 0.31 * normal();
}

static void take_baseline(struct rollout *rollout, struct type *type)
{
    const struct world *world = &rollout->world;
    double piece_s = world->drift == 0 ? world->before_s : INTERVAL_S;
    for (double at_s = 0; at_s < world->before_s; at_s += piece_s) {
        drift_bad_share(type);
        const struct comparison_calls calls =
            draw_calls(rollout, type->calls[BEFORE][SIDE_CURRENT], piece_s,
                       base_share(world, type) + world->before_bad + world->old_bad, 0);
        comparison_join(&type->past.baseline, &calls);
    }
}

/* Counts one report, and follows the verdict as a tracker does. Returns whether there is a finding. */
static bool count_and_judge(struct rollout *rollout, size_t index, int silo, double now_s)
{
    const struct world *world = &rollout->world;
    struct type *type = &rollout->types[index];
    const int64_t now_us = (int64_t)(now_s * SECOND_US), interval_us = INTERVAL_S * SECOND_US;
    const bool may_ask_control = world->control > 0 && rollout->step + 1 == rollout->step_count;
    const bool asks_control = may_ask_control && type->suspected_us != INT64_MAX;
    const bool is_replaced = silo == 0 && world->warms_up_s > 0 && now_s > rollout->replaced_at_s;
    const struct verdict_cold cold = {verdict_cold_us((int64_t)world->step_s * SECOND_US),
                                      (int64_t)(rollout->moved_s * SECOND_US)};

    struct verdict_report sent = {.side = side_of_silo(silo),
                                  .began_us = now_us - interval_us - 1000,
                                  .interval_us = interval_us,
                                  .first_calls_us = is_replaced ? (int64_t)(rollout->replaced_at_s * SECOND_US) : 0};
    /* A report has calls of a control only from the suspicion on. */
    double seconds = asks_control && sent.side == SIDE_CURRENT
                         ? fmin(now_s - (double)type->suspected_us / SECOND_US, INTERVAL_S)
                         : INTERVAL_S;
    sent.calls = draw_calls(rollout, type->calls[asks_control ? WITH_CONTROL : rollout->step][sent.side], seconds / 2,
                            base_share(world, type) + shared_bad_share(rollout, silo, now_s),
                            sent.side == SIDE_TARGET ? own_bad_share(rollout, index, silo, now_s) : 0);
    verdict_count(&type->counts, &sent, cold, type->suspected_us);

    const struct verdict_input input = {.counts = &type->counts,
                                        .past = &type->past,
                                        .suspicion = type->suspicion,
                                        .types = (size_t)world->types,
                                        .now_us = now_us,
                                        .tolerance = world->tolerance,
                                        .asks_control = asks_control,
                                        .cold_us = cold.time_us,
                                        .has_silos = true,
                                        .basis_points = rollout->steps[rollout->step]};
    const struct verdict verdict = verdict_make(&type->memory, &input);
    type->is_harmed = verdict.is_harmed;

    if (verdict.move == SUSPICION_RAISED) {
        verdict_begin_suspicion(&type->memory, now_us);
    } else if (verdict.move == SUSPICION_CLEARED) {
        verdict_clear_suspicion(&type->memory, &type->counts);
    } else {
        return verdict.move == SUSPICION_CONFIRMED;
    }

    rollout->moved_s = may_ask_control ? now_s : rollout->moved_s;
    type->suspicion = verdict.move == SUSPICION_RAISED ? verdict.reason : (struct comparison){.target_calls = 0};
    type->suspected_us = verdict.move == SUSPICION_RAISED ? now_us : INT64_MAX;
    type->counts.doubted = type->counts.fresh = (struct comparison_sides){.target = {.ok = 0}};
    return false;
}

/* ---- one rollout ---- */

/* Returns whether the step passes. */
static bool run_step(struct rollout *rollout, double *now_s)
{
    const size_t types = (size_t)rollout->world.types;
    bool is_held = false;
    rollout->began_s = rollout->moved_s = *now_s;
    if (rollout->step == (rollout->world.is_last_step_hit ? 3 : 2)) {
        rollout->outage_at_s = *now_s + 35 + uniform() * INTERVAL_S;
    }

    for (size_t i = 0; i < types; i++) {
        struct type *type = &rollout->types[i];
        verdict_add_step(&type->past, &type->carried, &type->counts.step);
        verdict_begin_step(&type->memory, &type->carried, (int64_t)(*now_s * SECOND_US));
        type->counts = (struct verdict_counts){.interval_us = 0};
    }

    for (; *now_s - rollout->began_s < rollout->world.step_s || is_held; *now_s += INTERVAL_S) {
        is_held = false;
        if (*now_s - rollout->began_s > rollout->world.step_s + STALLED_S) {
            return false;
        }
        for (size_t i = 0; i < types; i++) {
            drift_bad_share(&rollout->types[i]);
            for (int silo = 0; silo < SILOS; silo++) {
                if (count_and_judge(rollout, i, rollout->phases[0] < 0.6 ? silo : SILOS - 1 - silo,
                                    *now_s + rollout->phases[silo])) {
                    return false;
                }
            }
            is_held = is_held || rollout->types[i].suspected_us != INT64_MAX || rollout->types[i].is_harmed;
        }
    }
    return true;
}

static int compare_phases(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

/* The share at which the rollout stops; 2 if it completes. */
static double roll_out(struct rollout *rollout)
{
    static const uint32_t STEPS[STEPS_MAX] = {100, 500, 2500, ROLLOUT_BASIS_POINTS_ALL};
    double now_s = 0;
    rollout->step_count = rollout->world.has_one_step ? 1 : STEPS_MAX;
    rollout->steps = &STEPS[STEPS_MAX - rollout->step_count];
    rollout->outage_at_s = -1000;
    rollout->replaced_at_s = rollout->world.warms_up_s > 0 ? (2 + uniform() / 2) * rollout->world.step_s : 0;
    rollout->blip_at_s = uniform() * (double)rollout->step_count * rollout->world.step_s;

    for (int silo = 0; silo < SILOS; silo++) {
        rollout->phases[silo] = uniform() * INTERVAL_S;
    }
    qsort(rollout->phases, SILOS, sizeof rollout->phases[0], compare_phases);

    for (int i = 0; i < rollout->world.types; i++) {
        make_actors(rollout, &rollout->types[i], i == 0);
        take_baseline(rollout, &rollout->types[i]);
    }

    for (rollout->step = 0; rollout->step < rollout->step_count; rollout->step++) {
        if (!run_step(rollout, &now_s)) {
            return (double)rollout->steps[rollout->step] / ROLLOUT_BASIS_POINTS_ALL;
        }
    }
    return 2;
}

static void expect_stops(const char *name, bool is_bad, int stopped, int runs)
{
    bool holds = (is_bad ? runs - stopped : stopped) * 20 <= runs;
    printf("\n%s %-55s %3d of %d stop", holds ? "ok   " : "WRONG", name, stopped, runs);
    CU_ASSERT(holds);
}

static void run_worlds(enum comparison_verdict kind)
{
    static struct rollout rollout;
    for (size_t i = 0; i < sizeof WORLDS / sizeof WORLDS[0]; i++) {
        const struct world world = fill_defaults(WORLDS[i]);
        const int runs = world.types > 1 || world.step_s > 120 ? 20 : 100;
        int stopped = 0;
        if (kind == COMPARISON_SLOWER ? world.is_only_failing : world.is_only_slow) {
            continue;
        }

        random_state = i + 1;
        rollout.world = world;
        rollout.kind = kind;
        for (int run = 0; run < runs; run++) {
            stopped += roll_out(&rollout) <= (world.stop_by > 0 ? world.stop_by : 1);
        }
        expect_stops(world.name, world.stop_by > 0, stopped, runs);
    }
}

static void failed_calls_stop_bad_versions_and_no_good_ones(void)
{
    run_worlds(COMPARISON_FAILS_MORE);
}

static void slow_calls_stop_bad_versions_and_no_good_ones(void)
{
    run_worlds(COMPARISON_SLOWER);
}

/* ---- crashes ---- */

/* A deployment replaces the silos in four steps, and keeps one old silo. A crashed silo is back at once. */
struct crash_world {
    const char *name;
    uint32_t stop_by; /* a bad build must stop at this crash or earlier; 0: the build is good */
    int silos;
    double step_s;
    double life_s;     /* the mean time between two crashes of a silo */
    double new_life_s; /* the same for the target; 0: no other than that */
};

static const struct crash_world CRASH_WORLDS[] = {
    {"equal, 4 silos crash each hour", 0, 4, .step_s = 3600, .life_s = 3600},
    {"equal, 4 silos crash each 10 minutes", 0, 4, .step_s = 120, .life_s = 600},
    {"equal, 100 silos crash each day", 0, 100, .step_s = 3600, .life_s = 86400},
    {"equal, 100 silos crash each hour", 0, 100, .step_s = 120, .life_s = 3600},
    {"equal, 100 silos crash each hour, long steps", 0, 100, .step_s = 1800, .life_s = 3600},
    {"a crash loop on 4 silos", 3, 4, .step_s = 120, .life_s = 86400, .new_life_s = 10},
    {"a crash loop on 100 silos", 3, 100, .step_s = 120, .life_s = 86400, .new_life_s = 10},
    {"a crash loop, and 100 old silos crash each hour", 4, 100, .step_s = 120, .life_s = 3600, .new_life_s = 10},
    {"4 silos crash each 5 minutes, not each day", 7, 4, .step_s = 3600, .life_s = 86400, .new_life_s = 300},
    {"100 silos crash each hour, not each day", 10, 100, .step_s = 3600, .life_s = 86400, .new_life_s = 3600},
};

enum { CRASH_SILOS_MAX = 100 };

struct crash_run {
    const struct crash_world *world;
    double now_s;
    int new_silos; /* so many silos have the target; they come first in started_s */
    double started_s[CRASH_SILOS_MAX];
    struct crashes target, current;
};

/* Lets the silos of one build run for one interval, or until the rollout stops. Returns whether one has crashed. */
static bool run_silos(struct crash_run *run, struct crashes *crashes_of_side, int first, int count, double life_s)
{
    uint64_t crashes = poisson(count * INTERVAL_S / life_s);
    crashes_of_side->run_us += count * INTERVAL_S * SECOND_US;
    for (uint64_t i = 0; i < crashes && !crashes_are_too_many(&run->target, &run->current); i++) {
        double *started_s = &run->started_s[first + (int)(uniform() * count)];
        crashes_add(crashes_of_side,
                    (struct crash){(uint32_t)count, .ended_us = (int64_t)((run->now_s - *started_s) * SECOND_US)});
        *started_s = run->now_s;
    }
    return crashes > 0;
}

/* Returns whether the step passes. Each crash of the target begins its time again, until an operator ends the
 * step after three times as long. */
static bool run_crash_step(struct crash_run *run)
{
    const struct crash_world *world = run->world;
    const double latest_s = run->now_s + 3 * world->step_s;
    for (double end_s = run->now_s + world->step_s; run->now_s < fmin(end_s, latest_s); run->now_s += INTERVAL_S) {
        (void)run_silos(run, &run->current, run->new_silos, world->silos - run->new_silos, world->life_s);
        if (run_silos(run, &run->target, 0, run->new_silos,
                      world->new_life_s > 0 ? world->new_life_s : world->life_s)) {
            end_s = run->now_s + world->step_s;
        }
        if (crashes_are_too_many(&run->target, &run->current)) {
            return false;
        }
    }
    return true;
}

/* The number of the target's crash at which the rollout stops; 0: it completes. */
static uint32_t roll_out_with_crashes(const struct crash_world *world)
{
    static const double SHARES[STEPS_MAX] = {0.05, 0.25, 0.5, 1};
    struct crash_run run = {.world = world};
    for (size_t step = 0; step < STEPS_MAX; step++) {
        while (run.new_silos < fmin(SHARES[step] * world->silos, world->silos - 1)) {
            run.started_s[run.new_silos++] = run.now_s;
        }
        if (!run_crash_step(&run)) {
            return run.target.count;
        }
    }
    return 0;
}

static void crashes_stop_bad_versions_and_no_good_ones(void)
{
    for (size_t i = 0; i < sizeof CRASH_WORLDS / sizeof CRASH_WORLDS[0]; i++) {
        const struct crash_world *world = &CRASH_WORLDS[i];
        const int runs = 400;
        int stopped = 0;
        random_state = i + 1;
        for (int run = 0; run < runs; run++) {
            uint32_t crashes = roll_out_with_crashes(world);
            stopped += crashes > 0 && (world->stop_by == 0 || crashes <= world->stop_by);
        }
        expect_stops(world->name, world->stop_by > 0, stopped, runs);
    }
}

SUITE_MAIN("rules/verdict_worlds", SUITE_CASE(failed_calls_stop_bad_versions_and_no_good_ones),
           SUITE_CASE(slow_calls_stop_bad_versions_and_no_good_ones),
           SUITE_CASE(crashes_stop_bad_versions_and_no_good_ones))
