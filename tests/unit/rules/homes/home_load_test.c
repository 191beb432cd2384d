/* Runs home_plan, home_joins and home_load together, as a tracker does, on virtual time. Moves end at once. */
#include "rules/homes/home_load.h"

#include <CUnit/CUnit.h>

#include "base/entropy.h"
#include "rules/homes/home_joins.h"
#include "tests/support/suite.h"

enum { SILOS_MAX = 64, TYPES_MAX = 2, ROUND_S = 5, WAIT_S = 7 };
#define SECOND_US INT64_C(1000000)

/* Silo i has the incarnation i + 1, and all types. */
static struct home_silo silos[SILOS_MAX];
static struct home_plan_input input;
static struct home_joins joins;
static struct type {
    struct home_slot slots[HOME_SLOTS];
    uint32_t loads[HOME_SLOTS];
} types[TYPES_MAX];
static struct home_slot *const slots = types[0].slots;
static uint32_t type_count;
static struct report {
    double weight;
    bool is_missing;
    int64_t got_slot_us, even_us;
} reports[SILOS_MAX];
static double call_us, noise; /* noise: by which part a report of a slot may be wrong */
static int64_t now_us;
static uint32_t moves;
static uint64_t seed;

static uint32_t held_by(uint32_t silo)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        count += slots[i].holder == silo + 1;
    }
    return count;
}

static double load_of(uint32_t silo)
{
    double load = 0;
    for (const struct type *type = types; type < types + type_count; type++) {
        for (uint32_t i = 0; i < HOME_SLOTS; i++) {
            load += type->slots[i].holder == silo + 1 ? type->loads[i] : 0;
        }
    }
    return load;
}

/* The highest load by weight, against the mean. */
static double busiest(void)
{
    double most = 0, load = 0, weight = 0;
    for (uint32_t i = 0; i < input.silo_count; i++) {
        most = load_of(i) / reports[i].weight > most ? load_of(i) / reports[i].weight : most;
        load += load_of(i);
        weight += reports[i].weight;
    }
    return most * weight / load;
}

static uint32_t end_moves(struct type *type)
{
    uint32_t count = 0;
    for (struct home_slot *slot = type->slots; slot < type->slots + HOME_SLOTS; slot++) {
        slot->term = slot->term == HOME_TERM_NEW ? (uint64_t)now_us : slot->term;
        if (slot->target != 0) {
            EXPECT_EQUAL(silos[slot->target - 1].role, HOME_TAKES);
            EXPECT_COMPARE(slot->target, !=, slot->holder);
            reports[slot->target - 1].got_slot_us = now_us;
            slot->target_term = (uint64_t)now_us;
            home_slot_hand_over(slot);
            count++;
        }
    }
    moves += count;
    return count;
}

static void settle(void)
{
    int64_t due_us = INT64_MAX;
    EXPECT_EQUAL_FATAL(home_joins_update(&joins, &input, WAIT_S * SECOND_US, now_us, &due_us), QVT_OK);
    for (struct type *type = types; type < types + type_count; type++) {
        do {
            EXPECT_EQUAL_FATAL(home_plan(&input, type->slots), QVT_OK);
        } while (end_moves(type) > 0);
    }
}

static void run_round(void)
{
    static struct home_loads loads[TYPES_MAX];
    const struct entropy dice = entropy_seeded(&seed);
    struct home_load known[SILOS_MAX], *list[SILOS_MAX];
    for (uint32_t i = 0; i < input.silo_count; i++) {
        known[i] = (struct home_load){.is_known = !reports[i].is_missing,
                                      .weight = reports[i].weight,
                                      .measured_us = now_us - reports[i].got_slot_us,
                                      .uneven_us = now_us - reports[i].even_us};
        list[i] = &known[i];
    }
    for (uint32_t t = 0; t < type_count; t++) {
        for (uint32_t i = 0; i < HOME_SLOTS; i++) {
            const double error = noise * ((double)(entropy_u64(&dice) % 2001) / 1000 - 1);
            struct home_load *holder = &known[types[t].slots[i].holder - 1];
            loads[t].slots[i] = (uint32_t)(types[t].loads[i] * (1 + error));
            holder->load += loads[t].slots[i];
            holder->calls_per_minute += loads[t].slots[i] * 60.0 / call_us;
        }
    }
    for (uint32_t t = 0; t < type_count; t++) {
        loads[t].silos = list;
        loads[t].now_us = now_us;
        EXPECT_EQUAL_FATAL(home_load_plan(&input, &loads[t], types[t].slots), QVT_OK);
        (void)end_moves(&types[t]);
    }
    for (uint32_t i = 0; i < input.silo_count; i++) {
        reports[i].even_us = known[i].is_uneven ? reports[i].even_us : now_us;
    }
}

/* Returns how many slots moved. */
static uint32_t run_for(uint32_t seconds)
{
    const uint32_t before = moves;
    for (uint32_t passed = 0; passed < seconds; passed += ROUND_S) {
        now_us += ROUND_S * SECOND_US;
        run_round();
        settle();
    }
    return moves - before;
}

static void add_silo(enum home_rank rank)
{
    reports[input.silo_count] = (struct report){.weight = 1, .got_slot_us = now_us, .even_us = now_us};
    silos[input.silo_count] = (struct home_silo){.incarnation = input.silo_count + 1, .rank = rank};
    input.silo_count++;
}

static void begin_with(uint32_t count, uint32_t types_of_each)
{
    home_joins_deinit(&joins);
    memset(types, 0, sizeof types);
    input = (struct home_plan_input){.silos = silos, .moves_from = 128, .moves_to = 128};
    type_count = types_of_each;
    now_us = 1000000 * SECOND_US;
    seed = suite_seed();
    call_us = 100;
    noise = 0;
    while (input.silo_count < count) {
        add_silo(HOME_CURRENT);
    }
    settle();
    moves = 0;
}

static void load_slots(uint32_t type, uint32_t first, uint32_t count, uint32_t load)
{
    for (uint32_t i = first; i < first + count; i++) {
        types[type].loads[i] = load;
    }
}

/* Four silos. The first has twice the load of each other one. */
static void begin_uneven(void)
{
    begin_with(4, 1);
    load_slots(0, 0, HOME_SLOTS, 1000);
    load_slots(0, 0, 256, 2000);
}

/* ---- load ---- */

static void skewed_load_on_50_silos_is_even_after_three_minutes_and_stays(void)
{
    begin_with(50, 1);
    const struct entropy dice = entropy_seeded(&seed);
    uint32_t hottest = 0;
    double total = 0;
    for (uint32_t actor = 10; actor < 10000; actor++) {
        uint32_t *load = &types[0].loads[entropy_u64(&dice) % HOME_SLOTS];
        *load += 5000000 / actor;
        total += 5000000.0 / actor;
        hottest = *load > hottest ? *load : hottest;
    }

    noise = 0.01;
    (void)run_for(180);
    CU_ASSERT(busiest() <= 1.16 || busiest() <= 1.01 * hottest * 50 / total);
    EXPECT_COMPARE(moves, >, 0);
    EXPECT_COMPARE(moves, <, 300);

    noise = 0;
    (void)run_for(180);
    EXPECT_EQUAL(run_for(300), 0);
}

static void noise_moves_no_slot_after_the_load_was_balanced(void)
{
    begin_uneven();
    EXPECT_COMPARE(run_for(60), >, 0);
    EXPECT_COMPARE(busiest(), <=, 1.05);
    noise = 0.3;
    EXPECT_EQUAL(run_for(300), 0);
}

static void a_slot_that_is_too_hot_for_any_silo_gets_one_for_itself(void)
{
    begin_with(10, 1);
    load_slots(0, 0, HOME_SLOTS, 1000);
    types[0].loads[7] = 1000000;
    (void)run_for(180);
    EXPECT_EQUAL(slots[7].holder, 1);
    EXPECT_EQUAL(held_by(0), 1);
    EXPECT_EQUAL(run_for(300), 0);
    add_silo(HOME_CURRENT);
    (void)run_for(180);
    EXPECT_EQUAL(slots[7].holder, 1);
    EXPECT_COMPARE(held_by(10), >, 50);
}

static void another_silo_makes_room_for_one_of_two_hot_slots(void)
{
    begin_with(32, 1);
    load_slots(0, 32, HOME_SLOTS - 32, 10000);
    load_slots(0, 0, 2, 270000);
    (void)run_for(180);
    EXPECT_COMPARE(slots[0].holder, !=, slots[1].holder);
    EXPECT_COMPARE(busiest(), <=, 1.15);
    EXPECT_EQUAL(run_for(300), 0);
}

static void loads_add_up_over_types_and_follow_weights(void)
{
    begin_with(2, 2);
    load_slots(0, 0, 512, 1000);
    load_slots(1, 512, 512, 1000);
    EXPECT_EQUAL(run_for(120), 0);
    reports[1].weight = 3;
    (void)run_for(180);
    EXPECT_COMPARE(busiest(), <=, 1.15);
    EXPECT_COMPARE(load_of(1), >, 2 * load_of(0));
    EXPECT_EQUAL(run_for(300), 0);
}

static void nothing_moves_without_enough_evidence(void)
{
    begin_with(4, 1);
    load_slots(0, 0, 256, 70); /* idle */
    EXPECT_EQUAL(run_for(120), 0);
    begin_uneven();
    call_us = 1000000; /* a few long calls */
    EXPECT_EQUAL(run_for(120), 0);
    begin_uneven();
    reports[2].is_missing = reports[3].is_missing = true;
    EXPECT_EQUAL(run_for(120), 0);
    reports[2].is_missing = false;
    EXPECT_COMPARE(run_for(60), >, 0);
    EXPECT_EQUAL(held_by(3), 256);
}

static void a_short_peak_moves_nothing(void)
{
    begin_with(4, 1);
    load_slots(0, 0, HOME_SLOTS, 1000);
    (void)run_for(60);
    load_slots(0, 0, 256, 2000);
    (void)run_for(15);
    load_slots(0, 0, 256, 1000);
    EXPECT_EQUAL(run_for(60), 0);
    EXPECT_EQUAL(moves, 0);
}

static void counting_does_not_undo_moves_for_load_unless_the_policy_says_so(void)
{
    begin_uneven();
    EXPECT_COMPARE(run_for(60), >, 0);
    EXPECT_COMPARE(held_by(0), <, 200);
    load_slots(0, 0, HOME_SLOTS, 0);
    home_joins_deinit(&joins);
    EXPECT_EQUAL(run_for(300), 0);
    input.counts_only = true;
    load_slots(0, 0, 256, 2000);
    silos[1].is_unhealthy = true;
    (void)run_for(60);
    EXPECT_EQUAL(held_by(0), 256);
    EXPECT_EQUAL(held_by(1), 256);
    EXPECT_EQUAL(held_by(2), 256);
    EXPECT_EQUAL(run_for(120), 0);
}

static void a_moved_slot_rests(void)
{
    begin_with(2, 1);
    load_slots(0, 0, 512, 1000);
    EXPECT_EQUAL(run_for(30), 128);
    load_slots(0, 128, 384, 0);
    EXPECT_EQUAL(run_for(115), 0);
    EXPECT_COMPARE(run_for(10), >, 0);
}

static void pins_cordons_versions_and_links_come_first(void)
{
    begin_uneven();
    for (uint32_t i = 0; i < 256; i++) {
        slots[i].is_pinned = true;
    }
    EXPECT_EQUAL(run_for(60), 0);
    begin_uneven();
    silos[0].role = HOME_KEEPS;
    EXPECT_EQUAL(run_for(60), 0);
    begin_uneven();
    silos[1].role = HOME_KEEPS;
    home_links_put(&input.links, (struct home_link){1, 3, MOVE_FAILURE_UNREACHABLE});
    add_silo(HOME_TARGET);
    EXPECT_COMPARE(run_for(60), >, 0);
    EXPECT_EQUAL(held_by(1), 256);
    EXPECT_EQUAL(held_by(2), 256);
    EXPECT_EQUAL(held_by(4), 0);
}

/* ---- health ---- */

static void an_unhealthy_silo_keeps_half_of_its_share_and_gets_load_back_later(void)
{
    begin_with(16, 1);
    silos[0].is_unhealthy = true;
    EXPECT_EQUAL(run_for(60), 32);
    EXPECT_EQUAL(held_by(0), 32);
    silos[0].is_unhealthy = false;
    load_slots(0, 0, HOME_SLOTS, 5000);
    EXPECT_EQUAL(run_for(55), 0);
    EXPECT_COMPARE(run_for(60), >, 0);
    EXPECT_COMPARE(held_by(0), >=, 57);
    EXPECT_EQUAL(run_for(300), 0);
}

static void few_healthy_silos_are_not_crushed(void)
{
    begin_uneven();
    silos[0].is_unhealthy = silos[1].is_unhealthy = silos[2].is_unhealthy = silos[3].is_unhealthy = true;
    EXPECT_EQUAL(run_for(120), 0);
    load_slots(0, 0, HOME_SLOTS, 0);
    silos[3].is_unhealthy = false;
    EXPECT_EQUAL(run_for(120), 128);
    EXPECT_EQUAL(held_by(3), 384);
}

/* ---- replacing silos ---- */

static void join(enum home_rank rank, uint32_t basis_points)
{
    now_us += 2 * SECOND_US;
    add_silo(rank);
    input.shares[0] = rank == HOME_TARGET ? rollout_share(basis_points) : 0;
    settle();
}

static void leave(uint32_t silo)
{
    now_us += 2 * SECOND_US;
    silos[silo].role = HOME_LEAVES;
    settle();
    EXPECT_EQUAL(held_by(silo), 0);
    silos[silo].role = HOME_GONE;
}

static void replacing_all_silos_moves_each_slot_about_once(void)
{
    for (uint32_t way = 0; way < 4; way++) {
        const bool is_new_first = way % 2 == 0;
        const enum home_rank rank = way < 2 ? HOME_CURRENT : HOME_TARGET;
        begin_with(10, 1);
        input.rollout = 3;

        for (uint32_t i = 0; i < 10; i++) {
            const uint32_t old = i * 7 % 10, share = (i + 1) * ROLLOUT_BASIS_POINTS_ALL / (is_new_first ? 10 : 9);
            if (is_new_first) {
                join(rank, share);
            }
            leave(old);
            if (!is_new_first) {
                join(rank, share);
            }
        }

        (void)run_for(10);
        EXPECT_COMPARE(moves, <=, HOME_SLOTS * 13 / 10);
        for (uint32_t i = 10; i < 20; i++) {
            CU_ASSERT(held_by(i) == 102 || held_by(i) == 103);
        }
    }
}

static void a_new_silo_waits_only_after_another_has_left(void)
{
    int64_t due_us = INT64_MAX;
    begin_with(3, 1);
    join(HOME_CURRENT, 0);
    EXPECT_EQUAL(held_by(3), 256);
    leave(0);
    join(HOME_CURRENT, 0);
    EXPECT_EQUAL(home_joins_update(&joins, &input, WAIT_S * SECOND_US, now_us, &due_us), QVT_OK);
    EXPECT_EQUAL(held_by(4), 0);
    EXPECT_EQUAL(due_us, now_us + WAIT_S * SECOND_US);
    EXPECT_EQUAL(run_for(300), 256);
    leave(1);
    (void)run_for(300);
    join(HOME_CURRENT, 0);
    EXPECT_EQUAL(held_by(5), 256);
}

static void a_new_silo_waits_for_the_slots_of_one_that_has_crashed(void)
{
    begin_with(4, 1);
    silos[0].role = HOME_ENDED;
    join(HOME_CURRENT, 0);
    (void)run_for(30);
    silos[0].role = HOME_GONE;
    EXPECT_EQUAL(run_for(10), 0);
    EXPECT_EQUAL(moves, 0);
    EXPECT_EQUAL(held_by(4), 256);
    silos[1].role = HOME_ENDED;
    join(HOME_CURRENT, 0);
    EXPECT_EQUAL(run_for(55), 0);
    EXPECT_COMPARE(run_for(5), >, 0);
    home_joins_deinit(&joins);
}

SUITE_MAIN("rules/home_load", SUITE_CASE(skewed_load_on_50_silos_is_even_after_three_minutes_and_stays),
           SUITE_CASE(noise_moves_no_slot_after_the_load_was_balanced),
           SUITE_CASE(a_slot_that_is_too_hot_for_any_silo_gets_one_for_itself),
           SUITE_CASE(another_silo_makes_room_for_one_of_two_hot_slots),
           SUITE_CASE(loads_add_up_over_types_and_follow_weights), SUITE_CASE(nothing_moves_without_enough_evidence),
           SUITE_CASE(a_short_peak_moves_nothing),
           SUITE_CASE(counting_does_not_undo_moves_for_load_unless_the_policy_says_so), SUITE_CASE(a_moved_slot_rests),
           SUITE_CASE(pins_cordons_versions_and_links_come_first),
           SUITE_CASE(an_unhealthy_silo_keeps_half_of_its_share_and_gets_load_back_later),
           SUITE_CASE(few_healthy_silos_are_not_crushed), SUITE_CASE(replacing_all_silos_moves_each_slot_about_once),
           SUITE_CASE(a_new_silo_waits_only_after_another_has_left),
           SUITE_CASE(a_new_silo_waits_for_the_slots_of_one_that_has_crashed))
