/* Plays releases of one service against a model of Kubernetes (workload.h), and checks three promises in every tick:
 *
 * 1. Each build that is not proven goes through the steps.
 * 2. Actors go to the most trusted builds that can carry them.
 * 3. Only evidence rejects a build.
 *
 * A small tracker in this file calls the rules in the order in which the real one does. It has no verdict: it knows which builds are
 * bad. The simulation has what is left out here: pauses, operators, outages and shared types.
 *
 * A failure prints its story, tick by tick. QVT_SEED repeats the random stories. */
#include <inttypes.h>
#include <stdio.h>

#include <CUnit/CUnit.h>

#include "rules/rollouts/readiness.h"
#include "rules/rollouts/rollout_plan.h"
#include "tests/simulation/dice.h"
#include "tests/support/suite.h"
#include "tests/unit/rules/rollouts/workload.h"

#define TICK_US INT64_C(5000000)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum {
    ALL = ROLLOUT_BASIS_POINTS_ALL,
    GONE_TICKS = 24,
    STEP_TICKS = 12,
    FINDING_TICKS = 3,    /* a flaw shows after so many ticks with actors */
    PATIENCE_TICKS = 400, /* a release that makes no progress for so long is stuck */
    LAST_STEP = 3,
    EVENTS = 8,
    RANDOM_STORIES = 4000
};

static const uint32_t STEPS[LAST_STEP + 2] = {500, 2500, 5000, ALL, 0};

/* ---- stories ---- */

enum flaw { GOOD, BAD, LATE /* it shows only in the last step */ };

/* An event comes so many ticks after the one before, or at one of these moments. */
enum { WHEN_CLOSED = -1, IN_THIRD_STEP = -2, IN_LAST_STEP = -3 };

struct happening {
    int when;
    enum { END, DEPLOY, SCALE, EVICT_BUILD, EVICT_SOME } what;
    unsigned value; /* a build, or a percentage of the pods */
};

struct story {
    const char *name;
    struct happening events[EVENTS + 1];
    enum flaw flaws[WORKLOAD_BUILDS]; /* build 0 runs at the beginning */
    unsigned stranded_percent;        /* the most that a rejected build keeps, if ten pods are replaced one by one */
};

static const struct story STORIES[] = {
    {"a good release", {{0, DEPLOY, 1}}, {GOOD}, 0},
    {"a bad release, and its fix", {{0, DEPLOY, 1}, {WHEN_CLOSED, DEPLOY, 2}}, {[1] = BAD}, 0},
    {"a late failure, and its fix", {{0, DEPLOY, 1}, {WHEN_CLOSED, DEPLOY, 2}}, {[1] = LATE}, 80},
    {"a late failure, and an undo", {{0, DEPLOY, 1}, {WHEN_CLOSED, DEPLOY, 0}}, {[1] = LATE}, 80},
    {"the next release comes in the last step", {{0, DEPLOY, 1}, {IN_LAST_STEP, DEPLOY, 2}}, {GOOD}, 0},
    {"a revert after the end", {{0, DEPLOY, 1}, {WHEN_CLOSED, DEPLOY, 0}}, {GOOD}, 0},
    {"a revert, and a bad fix at once",
     {{0, DEPLOY, 1}, {WHEN_CLOSED, DEPLOY, 0}, {12, DEPLOY, 2}, {WHEN_CLOSED, DEPLOY, 3}},
     {[2] = BAD},
     0},
    {"a pipeline undoes, and runs again later",
     {{0, DEPLOY, 1}, {IN_THIRD_STEP, DEPLOY, 0}, {40, DEPLOY, 1}},
     {GOOD},
     0},
    {"a pipeline undoes, and runs again at once",
     {{0, DEPLOY, 1}, {IN_THIRD_STEP, DEPLOY, 0}, {2, DEPLOY, 1}},
     {GOOD},
     0},
    {"back to a release that was replaced", {{0, DEPLOY, 1}, {IN_THIRD_STEP, DEPLOY, 2}, {8, DEPLOY, 1}}, {GOOD}, 0},
    {"all new pods are evicted", {{0, DEPLOY, 1}, {8, EVICT_BUILD, 1}}, {GOOD}, 0},
    {"an autoscaler halves and triples", {{0, DEPLOY, 1}, {IN_THIRD_STEP, SCALE, 50}, {10, SCALE, 300}}, {GOOD}, 0},
};

static const struct way {
    const char *name;
    unsigned surge_percent;
    bool is_stateful;
    bool keeps_current;
} WAYS[] = {
    {"one extra pod", 0, false, false},
    {"a quarter extra", 25, false, false},
    {"keepCurrent", 100, false, true},
    {"StatefulSet", 0, true, false},
};

/* One run of a story. The key of a build is its number plus 1. */
static struct play {
    const struct story *story;
    struct workload workload;
    struct lineup lineup;
    struct dice dice;
    uint32_t lasting_size;
    /* The open rollout. */
    unsigned step;
    unsigned step_ticks;   /* in which the target had the silos for the step */
    unsigned served_ticks; /* in which the target had actors */
    bool has_passed;
    /* What the checks remember. */
    bool was_completed[WORKLOAD_BUILDS];
    bool was_found_bad[WORKLOAD_BUILDS];
    unsigned progress_at; /* the tick of the last event or step */
    uint32_t stranded;    /* the highest share of rejected builds */
    bool needed_person;
    const char *broken; /* NULL: all checks have held */
    bool is_shown;
} play;

static void require(bool holds, const char *otherwise)
{
    play.broken = play.broken == NULL && !holds ? otherwise : play.broken;
}

static void show(const char *what, uint64_t number)
{
    if (play.is_shown) {
        (void)printf("%5u %s %" PRIu64 "\n", play.workload.now, what, number);
    }
}

/* ---- the tracker ---- */

static int64_t now_us(void)
{
    return play.workload.now * TICK_US;
}

static void count_silos(void)
{
    struct lineup *lineup = &play.lineup;
    for (uint32_t i = 0; i < lineup->count; i++) {
        lineup->builds[i].silos = (struct build_silos){0};
        lineup->builds[i].started_us = 0;
    }
    for (const struct workload_pod *pod = play.workload.pods; pod < play.workload.pods + play.workload.count; pod++) {
        if (workload_runs(&play.workload, pod)) {
            struct build *build = lineup_find(lineup, pod->build + 1);
            build = build != NULL ? build : lineup_add(lineup, pod->build + 1, qvt_slice_text(""));
            const uint32_t count = build->silos.living + 1;
            const int64_t started_us = pod->starts_at * TICK_US;
            build->silos = (struct build_silos){count, count, count, count, build->silos.ready + pod->was_ready, count};
            build->started_us = started_us > build->started_us ? started_us : build->started_us;
        }
    }
}

static void open_rollout(uint64_t target, bool is_by_hand)
{
    if (lineup_is_open(&play.lineup)) {
        lineup_give_up(&play.lineup, now_us());
    }
    show("a rollout starts to build", target - 1);
    lineup_open(&play.lineup, (struct lineup_rollout){.target = target,
                                                      .state = ROLLOUT_STATE_RUNNING,
                                                      .basis_points = STEPS[0],
                                                      .is_by_hand = is_by_hand});
    play.step = play.step_ticks = play.served_ticks = 0;
    play.has_passed = false;
}

static struct rollout_plan plan_rollout(void)
{
    const struct build *target = lineup_target(&play.lineup);
    const enum flaw flaw = play.story->flaws[target->key - 1];
    const bool is_found = flaw == BAD ? play.served_ticks >= FINDING_TICKS
                                      : flaw == LATE && play.step == LAST_STEP && play.step_ticks > FINDING_TICKS;
    const struct rollout_plan_type type = {.size = play.lineup.size,
                                           .min_ready = 2,
                                           .target = target->silos,
                                           .current = lineup_find_current(&play.lineup)->silos,
                                           .flags = is_found ? ROLLOUT_WORSE : 0};
    return rollout_plan_make(&(struct rollout_plan_input){.state = ROLLOUT_STATE_RUNNING,
                                                          .step_basis_points = STEPS[play.step],
                                                          .next_basis_points = STEPS[play.step + 1],
                                                          .basis_points = play.lineup.rollout.basis_points,
                                                          .has_passed = play.has_passed,
                                                          .left_us = (STEP_TICKS - (int64_t)play.step_ticks) * TICK_US,
                                                          .rolls_back = true,
                                                          .types = &type,
                                                          .count = 1});
}

static struct shares_ranks ranks_of(uint64_t key)
{
    struct shares_ranks ranks[LINEUP_BUILDS_MAX];
    shares_give(&play.lineup);
    shares_rank(&play.lineup, ranks);
    return ranks[lineup_find(&play.lineup, key) - play.lineup.builds];
}

static void roll_back(uint64_t target)
{
    const struct shares_ranks before = ranks_of(target);
    play.was_found_bad[target - 1] = true;
    lineup_reject(&play.lineup, target, false, now_us());
    const struct shares_ranks after = ranks_of(target);
    require(after.count == 0 || (after.first == before.first && after.count <= before.count),
            "a rollback moves actors to the bad build");
}

static void move_rollout_on(void)
{
    struct lineup_rollout *rollout = &play.lineup.rollout;
    const struct rollout_plan plan = plan_rollout();
    rollout->lacked_us = plan.silos < plan.needed ? rollout->lacked_us + TICK_US : 0;
    play.step_ticks += plan.time_runs;
    play.served_ticks += lineup_target(&play.lineup)->basis_points > 0;
    if (plan.next == ROLLOUT_ROLLS_BACK) {
        roll_back(rollout->target);
    } else if (plan.next == ROLLOUT_GROWS) {
        play.has_passed = true;
        rollout->basis_points = plan.basis_points;
    } else if (plan.next == ROLLOUT_STEPS && play.step == LAST_STEP) {
        play.was_completed[rollout->target - 1] = true;
        lineup_complete(&play.lineup, rollout->target, now_us());
    } else if (plan.next == ROLLOUT_STEPS) {
        rollout->basis_points = STEPS[++play.step];
        play.step_ticks = 0;
        play.has_passed = false;
        play.progress_at = play.workload.now;
    }
}

static void probe_pods(void)
{
    const uint32_t places = lineup_is_open(&play.lineup) ? readiness_places(plan_rollout().needed, 0, false) : 0;
    for (struct workload_pod *pod = play.workload.pods; pod < play.workload.pods + play.workload.count; pod++) {
        if (workload_runs(&play.workload, pod)) {
            struct build *build = lineup_find(&play.lineup, pod->build + 1);
            pod->is_ready = readiness_judge(&play.lineup, build,
                                            (struct readiness_input){.was_ready = pod->was_ready, .places = places}) ==
                            READINESS_READY;
            build->silos.ready += pod->is_ready && !pod->was_ready;
            pod->was_ready |= pod->is_ready;
        }
    }
}

static void run_tracker(void)
{
    struct lineup *lineup = &play.lineup;
    count_silos();
    if (lineup_find_current(lineup) == NULL) {
        lineup_settle(lineup, now_us());
    }
    for (uint32_t i = 0; i < lineup->count; i++) {
        build_tick(&lineup->builds[i], lineup, TICK_US);
        lineup->builds[i].is_idle = lineup->builds[i].basis_points == 0;
        lineup->builds[i].size = i == 0 || lineup->builds[i].silos.running > 0 ? lineup->builds[i].size : 0;
    }
    (void)lineup_replace_gone_current(lineup, now_us());
    if (lineup_is_undone(lineup)) {
        lineup_give_up(lineup, now_us());
    }
    if (lineup_next_start(lineup) != NULL) {
        open_rollout(lineup_next_start(lineup)->key, false);
    }
    lineup->remembered_size = lineup_has_shrunk(lineup) ? 0 : play.lasting_size;
    lineup->size = play.lasting_size;
    shares_update_size(lineup);
    shares_give(lineup);
    play.lasting_size = shares_lasting_size(lineup, play.lasting_size);
    if (lineup_is_open(lineup)) {
        move_rollout_on();
    }
    shares_give(lineup);
    probe_pods();
}

/* ---- checks ---- */

/* In the order in which builds get the actors that are beyond the share of the step. */
enum trust { PROVEN, UNTRIED, TARGET, REJECTED, TRUSTS };

static enum trust trust_of(const struct build *build)
{
    return build->standing == STANDING_PROVEN      ? PROVEN
           : build->standing == STANDING_REJECTED  ? REJECTED
           : lineup_is_target(&play.lineup, build) ? TARGET
                                                   : UNTRIED;
}

static void check_standing(const struct build *build)
{
    require(build->standing != STANDING_PROVEN || play.was_completed[build->key - 1],
            "a build is proven without the steps");
    require((build->standing == STANDING_REJECTED) == play.was_found_bad[build->key - 1],
            "a build is rejected without evidence, or no longer rejected");
}

/* A proven build that has the silos with which it once carried all actors may get them all again. If another proven build
 * helps it, each silo of both gets less than it did then. */
static bool has_proven_load(const struct build *build)
{
    const struct lineup *lineup = &play.lineup;
    for (const struct build *other = lineup->builds; other < lineup->builds + lineup->count; other++) {
        const bool has_carried_all = trust_of(other) == PROVEN && other->size > 0 && other->silos.living >= other->size;
        if (has_carried_all && trust_of(build) == PROVEN &&
            build->basis_points * other->size <= ALL * build->silos.living) {
            return true;
        }
    }
    return false;
}

/* Each build may be off by one basis point, because shares are rounded. The limit of load cannot hold if more than half of the silos have just stopped. */
static void check_shares(uint32_t running)
{
    const struct lineup *lineup = &play.lineup;
    uint32_t shares[TRUSTS] = {0}, silos[TRUSTS] = {0}, all = 0;
    const uint32_t size = lineup->remembered_size > lineup->size ? lineup->remembered_size : lineup->size;
    for (const struct build *build = lineup->builds; build < lineup->builds + lineup->count; build++) {
        require(has_proven_load(build) || 2 * running < size ||
                    build->basis_points * size <= 2 * ALL * build->silos.living + lineup->count * size,
                "a silo has more than twice its even share");
        require(build->is_idle || build_is_standby(build, lineup) || lineup->size >= build->silos.living,
                "the size is less than the largest build");
        shares[trust_of(build)] += build->basis_points;
        silos[trust_of(build)] += build->silos.living;
        all += build->basis_points;
    }
    require(all == ALL, "some actors have no build");
    require(shares[TARGET] >= lineup->rollout.basis_points || shares[TARGET] * size >= 2 * ALL * silos[TARGET],
            "the target has room, and less than the share of its step");
    bool has_room = false;
    for (enum trust trust = PROVEN; trust < TRUSTS; trust++) {
        require(!has_room || shares[trust] <= (trust == TARGET ? lineup->rollout.basis_points : 0),
                "a build has actors for which a more trusted one has room");
        has_room = has_room || shares[trust] * size < 2 * ALL * silos[trust];
    }
    play.stranded = shares[REJECTED] > play.stranded ? shares[REJECTED] : play.stranded;
}

/* Returns how many silos run. */
static uint32_t check_builds(void)
{
    uint32_t silos = 0;
    for (uint32_t i = 0; i < play.lineup.count; i++) {
        check_standing(&play.lineup.builds[i]);
        silos += play.lineup.builds[i].silos.living;
    }
    if (silos > 0) {
        check_shares(silos);
    }
    return silos;
}

static void show_builds(void)
{
    (void)printf("%5u size %u, step %u:", play.workload.now, play.lineup.size, play.step);
    for (const struct build *build = play.lineup.builds; build < play.lineup.builds + play.lineup.count; build++) {
        (void)printf("  %c%" PRIu64 " has %u silos and %u", "PUTR"[trust_of(build)], build -> key - 1,
                     build -> silos.living, build->basis_points);
    }
    (void)printf("\n");
}

/* ---- playing ---- */

static bool is_due(int when)
{
    const bool is_open = lineup_is_open(&play.lineup);
    const unsigned waited = play.workload.now - play.progress_at;
    switch (when) {
    case WHEN_CLOSED: return (!is_open && waited > 8) || waited > PATIENCE_TICKS;
    case IN_THIRD_STEP: return is_open && play.step == 2;
    case IN_LAST_STEP: return is_open && play.step == LAST_STEP && play.step_ticks > 2;
    default: return waited > (unsigned)when;
    }
}

static void apply_event(const struct happening *event)
{
    static const char *const NAMES[] = {"", "deploy build", "scale to percent", "evict build", "evict percent"};
    static const unsigned AWAY_TICKS[] = {2, 6, 40};
    struct workload *workload = &play.workload;
    const unsigned away = AWAY_TICKS[event->what == EVICT_SOME ? dice_roll(&play.dice, 3) : 1];
    const unsigned scaled = (workload->replicas * event->value + 50) / 100;
    show(NAMES[event->what], event->value);
    play.progress_at = workload->now;
    if (event->what == DEPLOY) {
        workload->template = event->value;
    } else if (event->what == SCALE) {
        workload_scale(workload, scaled < WORKLOAD_REPLICAS_MAX ? scaled : WORKLOAD_REPLICAS_MAX);
    }
    for (struct workload_pod *pod = workload->pods; pod < workload->pods + workload->count; pod++) {
        if (event->what == EVICT_BUILD ? pod->build == event->value
                                       : event->what == EVICT_SOME && dice_roll(&play.dice, 100) < event->value) {
            workload_evict(workload, pod, away);
        }
    }
}

/* A story ends when all pods have the last build, and it is current. If it was rejected, the story goes on until all clocks have
 * run out. */
static bool is_over(uint32_t silos)
{
    const struct build *current = lineup_find_current(&play.lineup);
    if (play.was_found_bad[play.workload.template]) {
        return play.workload.now - play.progress_at > 3 * GONE_TICKS;
    }
    return !lineup_is_open(&play.lineup) && current->key == play.workload.template + 1 &&
           current->silos.living == silos && silos == play.workload.replicas;
}

/* Sometimes nothing that the silos do shows which build the deployment wants. One `rollout start` must then end the release. */
static void start_by_hand(void)
{
    const struct build *wanted = lineup_find(&play.lineup, play.workload.template + 1);
    require(!play.needed_person && wanted != NULL && !lineup_is_target(&play.lineup, wanted),
            "the release does not end");
    play.needed_person = true;
    play.progress_at = play.workload.now;
    if (play.broken == NULL) {
        open_rollout(wanted->key, true);
    }
}

static void play_once(const struct story *story, const struct way *way, unsigned replicas, uint64_t seed, bool is_shown)
{
    const struct happening *next = story->events;
    play = (struct play){.story = story, .was_completed = {true}, .progress_at = 10, .is_shown = is_shown};
    play.workload =
        (struct workload){.replicas = replicas, .surge_percent = way->surge_percent, .is_stateful = way->is_stateful};
    dice_init(&play.dice, seed);
    lineup_init(&play.lineup, GONE_TICKS * TICK_US);
    play.lineup.keeps_current = way->keeps_current;
    while (play.broken == NULL) {
        workload_tick(&play.workload);
        run_tracker();
        const uint32_t silos = check_builds();
        if (is_shown) {
            show_builds();
        }
        if (play.workload.now <= play.progress_at) {
            continue;
        }
        if (next->what != END && is_due(next->when)) {
            apply_event(next++);
        } else if (next->what == END && is_over(silos)) {
            return;
        } else if (play.workload.now - play.progress_at > PATIENCE_TICKS + 1) {
            start_by_hand();
        }
    }
}

/* Returns whether all checks held. If one did not, it plays the story again to show it. */
static bool play_story(const struct story *story, const struct way *way, unsigned replicas, uint64_t seed)
{
    play_once(story, way, replicas, seed, false);
    if (play.broken != NULL) {
        play_once(story, way, replicas, seed, true);
        (void)printf("%s (%s, %u pods): %s\n", story->name, way->name, replicas, play.broken);
    }
    return play.broken == NULL;
}

static void named_stories_keep_the_promises_and_need_no_operator(void)
{
    for (const struct story *story = STORIES; story < STORIES + COUNT(STORIES); story++) {
        for (const struct way *way = WAYS; way < WAYS + COUNT(WAYS); way++) {
            /* A StatefulSet has no extra pod, so no old pod is left in its last step. */
            const bool strands_all = way->is_stateful && story->stranded_percent > 0;
            const uint32_t stranded = way->keeps_current ? 0 : strands_all ? ALL : 100 * story->stranded_percent;
            CU_ASSERT_FATAL(play_story(story, way, 10, 0));
            if (play.needed_person || play.stranded > stranded) {
                (void)printf("%s (%s): %s\n", story->name, way->name,
                             play.needed_person ? "it needs a person" : "a rejected build keeps too many actors");
                CU_FAIL("a named story");
            }
        }
    }
}

static void invent_story(struct story *story, struct dice *dice)
{
    static const int WHENS[] = {0, 3, 10, 30, 80, WHEN_CLOSED};
    static const enum flaw FLAWS[] = {GOOD, GOOD, BAD, LATE};
    static const unsigned SCALES[] = {50, 80, 150, 300};
    unsigned builds = 1;
    for (uint32_t i = 0, count = 1 + dice_roll(dice, EVENTS); i < count; i++) {
        const int when = WHENS[dice_roll(dice, COUNT(WHENS))];
        const uint32_t roll = dice_roll(dice, 100);
        if (roll < 40) {
            story->flaws[builds] = FLAWS[dice_roll(dice, COUNT(FLAWS))];
            story->events[i] = (struct happening){when, DEPLOY, builds++};
        } else if (roll < 65) {
            story->events[i] = (struct happening){when, DEPLOY, dice_roll(dice, builds)};
        } else if (roll < 85) {
            story->events[i] = (struct happening){when, EVICT_SOME, 20};
        } else {
            story->events[i] = (struct happening){when, SCALE, SCALES[dice_roll(dice, COUNT(SCALES))]};
        }
    }
}

static void random_stories_keep_the_promises_and_seldom_need_an_operator(void)
{
    static const unsigned REPLICAS[] = {1, 2, 3, 5, 10, 20};
    const uint64_t first = suite_seed();
    unsigned persons = 0;

    for (uint64_t seed = first; seed - first < RANDOM_STORIES; seed++) {
        char name[64];
        struct dice dice;
        struct story story = {.name = name};
        (void)snprintf(name, sizeof name, "the first story of QVT_SEED=%" PRIu64, seed);
        dice_init(&dice, seed);
        invent_story(&story, &dice);

        const struct way *way = &WAYS[dice_roll(&dice, COUNT(WAYS))];
        CU_ASSERT_FATAL(play_story(&story, way, REPLICAS[dice_roll(&dice, COUNT(REPLICAS))], ~seed));
        persons += play.needed_person;
    }

    (void)printf("%u of %d stories need a person ", persons, RANDOM_STORIES);
    EXPECT_COMPARE(persons, <=, RANDOM_STORIES / 200);
}

SUITE_MAIN("rules/builds_stories", SUITE_CASE(named_stories_keep_the_promises_and_need_no_operator),
           SUITE_CASE(random_stories_keep_the_promises_and_seldom_need_an_operator))
