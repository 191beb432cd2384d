/* A second silo joins, and takes half of the slots. The holder works on its moves in their order, on virtual time. */
#include "rules/homes/home_pace.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum { HOLDER = 1, TARGET = 2, LANES_MAX = 128, MS = 1000 };

struct holder {
    uint32_t lanes;     /* how many slots it saves at once */
    int64_t save_us;    /* for one slot */
    int64_t travel_us;  /* what each move takes besides, without a lane */
    uint32_t empty;     /* one of so many slots has no actors; 0: all have some */
    uint32_t stuck;     /* so many slots have a call that never ends, so their moves are given up after 10 s */
    uint32_t stuck_gap; /* how many other slots lie between two of them */
    bool awaits_proxies;
};

struct outcome {
    int64_t took_us;
    int64_t longest_wait_us;
    uint32_t most_moves;
};

static struct {
    struct holder holder;
    struct home_silo silos[2];
    struct home_plan_input input;
    struct home_slot slots[HOME_SLOTS];
    struct home_pace pace;
    int64_t now_us;
    int64_t lanes_free_us[LANES_MAX];
    int64_t ends_us[HOME_SLOTS];
    uint64_t last_term;
    struct outcome outcome;
} world;

static bool is_stuck(uint32_t slot)
{
    const uint32_t step = world.holder.stuck_gap + 1;
    return slot % step == 0 && slot / step < world.holder.stuck;
}

static int64_t save_slot(uint32_t slot)
{
    int64_t *lane = world.lanes_free_us;
    if (world.holder.empty != 0 && slot % world.holder.empty == 0) {
        return world.now_us;
    }
    for (uint32_t i = 1; i < world.holder.lanes; i++) {
        lane = world.lanes_free_us[i] < *lane ? &world.lanes_free_us[i] : lane;
    }
    *lane = (*lane > world.now_us ? *lane : world.now_us) + world.holder.save_us;
    return *lane;
}

static void begin_move(uint32_t slot)
{
    world.slots[slot].target_term = ++world.last_term;
    if (is_stuck(slot)) {
        world.ends_us[slot] = world.now_us + INT64_C(10000) * MS;
        return;
    }
    world.ends_us[slot] = save_slot(slot) + world.holder.travel_us;
    if (world.ends_us[slot] - world.now_us > world.outcome.longest_wait_us) {
        world.outcome.longest_wait_us = world.ends_us[slot] - world.now_us;
    }
}

/* Returns whether the plan has begun a move. */
static bool plan_once(void)
{
    bool has_begun = false;
    EXPECT_EQUAL_FATAL(home_pace_plan(&world.pace, &world.input, world.slots, world.now_us), QVT_OK);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (world.slots[i].target_term == HOME_TERM_NEW) {
            begin_move(i);
            has_begun = true;
        }
    }
    return has_begun;
}

/* Plans until nothing changes, as the tracker does. Returns when the next move ends. INT64_MAX: no slot moves. */
static int64_t plan_moves(void)
{
    int64_t next_us = INT64_MAX;
    uint32_t moves = 0;
    while (plan_once()) {}
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        moves += world.slots[i].target != 0;
        next_us = world.slots[i].target != 0 && world.ends_us[i] < next_us ? world.ends_us[i] : next_us;
    }
    world.outcome.most_moves = moves > world.outcome.most_moves ? moves : world.outcome.most_moves;
    return next_us;
}

/* Returns how many slots have reached the target. */
static uint32_t end_due_moves(void)
{
    uint32_t moved = 0;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        struct home_slot *slot = &world.slots[i];
        if (slot->target != 0 && world.ends_us[i] <= world.now_us && is_stuck(i)) {
            *slot =
                (struct home_slot){.holder = HOLDER, .term = ++world.last_term, .failure = MOVE_FAILURE_CALL_TOO_LONG};
        } else if (slot->target != 0 && world.ends_us[i] <= world.now_us) {
            home_slot_hand_over(slot);
        }
        moved += slot->holder == TARGET;
    }
    return moved;
}

/* Runs until all slots have moved that can, or for ten minutes. The pace and the time go on from the last run. */
static struct outcome scale_out(struct holder holder, bool is_paced)
{
    const int64_t began_us = world.now_us;
    world.holder = holder;
    world.outcome = (struct outcome){.took_us = 0};
    world.silos[0] = (struct home_silo){.incarnation = HOLDER, .awaits_proxies = holder.awaits_proxies};
    world.silos[1] = (struct home_silo){.incarnation = TARGET};
    world.input = (struct home_plan_input){
        .silos = world.silos, .silo_count = 2, .moves_from = HOME_PACE_MOST, .moves_to = 1024, .is_paced = is_paced};
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        world.slots[i] = (struct home_slot){.holder = HOLDER, .term = ++world.last_term};
    }
    while (end_due_moves() < HOME_SLOTS / 2 - holder.stuck && world.now_us - began_us < INT64_C(600000) * MS) {
        world.now_us = plan_moves();
        EXPECT_COMPARE_FATAL(world.now_us, !=, INT64_MAX);
    }
    (void)plan_moves();
    world.outcome.took_us = world.now_us - began_us;
    return world.outcome;
}

/* 39 actors in each slot, three threads for saves, and saves of 2 ms. */
static const struct holder FULL = {.lanes = 1, .save_us = 26 * MS, .travel_us = 5 * MS};

static void callers_of_a_full_silo_wait_little_and_it_is_never_idle(void)
{
    const struct outcome fixed = scale_out(FULL, false), paced = scale_out(FULL, true);
    EXPECT_COMPARE(fixed.longest_wait_us, >, 3000 * MS);
    EXPECT_COMPARE(paced.longest_wait_us, <, 250 * MS);
    EXPECT_EQUAL(paced.took_us, fixed.took_us);
}

static void quick_moves_soon_reach_the_most_and_the_next_scale_out_begins_anew(void)
{
    const struct outcome quick = scale_out((struct holder){.lanes = 1, .travel_us = 5 * MS}, true);
    EXPECT_EQUAL(quick.most_moves, HOME_PACE_MOST);
    EXPECT_EQUAL(quick.took_us, 9 * 5 * MS);
    CU_ASSERT(world.pace.moves == NULL);
    EXPECT_COMPARE(scale_out(FULL, true).longest_wait_us, <, 250 * MS);
}

static void slow_moves_without_a_queue_reach_the_most_too(void)
{
    const struct outcome slow_store = scale_out((struct holder){.lanes = 1, .travel_us = 400 * MS}, true);
    /* The waves have 3, 6, 12, 21, 36, 60, 99, 128, 128 and 19 slots. */
    EXPECT_EQUAL(slow_store.most_moves, HOME_PACE_MOST);
    EXPECT_EQUAL(slow_store.took_us, 10 * 400 * MS);
    const struct holder slow_saves = {.lanes = 32, .save_us = 500 * MS, .travel_us = 5 * MS, .empty = 7};
    const struct outcome fixed = scale_out(slow_saves, false), paced = scale_out(slow_saves, true);
    EXPECT_COMPARE(paced.took_us, <=, fixed.took_us + 3 * slow_saves.save_us);
}

static void a_silo_behind_proxies_begins_with_more_moves_and_is_paced_too(void)
{
    const struct holder proxied = {.lanes = 1, .travel_us = 900 * MS, .awaits_proxies = true};
    EXPECT_EQUAL(scale_out(proxied, true).took_us, 7 * proxied.travel_us);
    const struct holder busy = {.lanes = 8, .save_us = 1000 * MS, .travel_us = 900 * MS, .awaits_proxies = true};
    const struct outcome fixed = scale_out(busy, false), paced = scale_out(busy, true);
    EXPECT_COMPARE(paced.took_us, <=, fixed.took_us + busy.save_us);
    EXPECT_COMPARE(paced.longest_wait_us, <, fixed.longest_wait_us / 2);
}

static void overtaken_moves_do_not_hold_up_the_others(void)
{
    struct holder holder = FULL;
    holder.stuck = 32;
    holder.stuck_gap = 9;
    EXPECT_EQUAL(scale_out(holder, true).took_us, (512 - 32) * FULL.save_us + FULL.travel_us);
    home_pace_deinit(&world.pace);
}

static void slots_that_fail_again_and_again_do_not_keep_the_others_from_moving(void)
{
    struct holder holder = FULL;
    holder.stuck = HOME_PACE_LEAST;
    EXPECT_COMPARE(scale_out(holder, true).took_us, <, 60000 * MS);
    home_pace_deinit(&world.pace);
}

SUITE_MAIN("rules/home_pace", SUITE_CASE(callers_of_a_full_silo_wait_little_and_it_is_never_idle),
           SUITE_CASE(quick_moves_soon_reach_the_most_and_the_next_scale_out_begins_anew),
           SUITE_CASE(slow_moves_without_a_queue_reach_the_most_too),
           SUITE_CASE(a_silo_behind_proxies_begins_with_more_moves_and_is_paced_too),
           SUITE_CASE(overtaken_moves_do_not_hold_up_the_others),
           SUITE_CASE(slots_that_fail_again_and_again_do_not_keep_the_others_from_moving))
