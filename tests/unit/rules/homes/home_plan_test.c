#include "rules/homes/home_plan.h"

#include <CUnit/CUnit.h>

#include "base/entropy.h"
#include "tests/support/suite.h"

enum { SILOS_MAX = 1100 };

/* Silo i has the incarnation i + 1. */
static struct home_silo silos[SILOS_MAX];
static struct home_slot slots[HOME_SLOTS];
static struct home_plan_input input;
static uint64_t last_term;
static size_t put_bytes; /* of the groups in all blocks that plans have changed */

static struct home_silo *add_silo(enum home_rank rank)
{
    struct home_silo *silo = &silos[input.silo_count++];
    *silo = (struct home_silo){.incarnation = input.silo_count, .role = HOME_TAKES, .rank = rank};
    return silo;
}

static enum home_role role_of(uint64_t incarnation)
{
    return incarnation == 0 ? HOME_GONE : silos[incarnation - 1].role;
}

static uint32_t held_by(uint64_t incarnation)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        count += slots[i].holder == incarnation;
    }
    return count;
}

/* What every plan must keep to. */
static bool is_safe(const struct home_slot *before, const struct home_slot *now)
{
    if (!home_slot_is_newer(now, before)) {
        return false;
    }
    if (now->holder != before->holder) {
        bool is_heir = now->holder == before->target ? now->term == before->target_term || now->holder == 0
                                                     : role_of(before->target) == HOME_GONE &&
                                                           (now->holder == 0 || role_of(now->holder) == HOME_TAKES);
        return role_of(before->holder) == HOME_GONE && now->target == 0 && is_heir;
    }
    if (before->target != 0) {
        return role_of(before->target) == HOME_GONE && now->target == 0 && now->term > before->target_term;
    }
    bool may_leave = role_of(now->holder) == HOME_TAKES || role_of(now->holder) == HOME_LEAVES;
    return may_leave && now->term == before->term && now->target != now->holder && role_of(now->target) == HOME_TAKES;
}

static void count_bytes(const struct home_slot *before, const struct home_slot *now)
{
    struct buf block = BUF_INIT;
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS && block.len == 0; i++) {
        CU_ASSERT(home_slot_equal(&before[i], &now[i]) || home_block_write(&block, now) == QVT_OK);
    }
    put_bytes += block.len;
    buf_deinit(&block);
}

/* Plans once, and returns how many slots changed. */
static uint32_t plan(void)
{
    static struct home_slot before[HOME_SLOTS];
    uint32_t leaving[SILOS_MAX + 1] = {0}, arriving[SILOS_MAX + 1] = {0}, changed = 0;
    memcpy(before, slots, sizeof before);
    EXPECT_EQUAL_FATAL(home_plan(&input, slots), QVT_OK);
    last_term++;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        struct home_slot *slot = &slots[i];
        slot->term = slot->term == HOME_TERM_NEW ? last_term : slot->term;
        slot->target_term = slot->target_term == HOME_TERM_NEW ? last_term : slot->target_term;
        if (!home_slot_equal(&before[i], slot)) {
            CU_ASSERT_FATAL(is_safe(&before[i], slot));
            changed++;
        }
        if (slot->target != 0) {
            EXPECT_COMPARE_FATAL(++leaving[slot->holder], <=, input.moves_from);
            EXPECT_COMPARE_FATAL(++arriving[slot->target], <=, input.moves_to);
        }
    }
    for (uint32_t first = 0; first < HOME_SLOTS; first += HOME_BLOCK_SLOTS) {
        count_bytes(&before[first], &slots[first]);
    }
    return changed;
}

static uint32_t release_every(uint32_t nth)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < HOME_SLOTS; i += nth) {
        if (role_of(slots[i].target) < HOME_ENDED && role_of(slots[i].holder) < HOME_ENDED) {
            home_slot_hand_over(&slots[i]);
            count++;
        }
    }
    return count;
}

/* Plans and releases until nothing changes, and returns how many moves that took. */
static uint32_t settle(void)
{
    uint32_t moves = release_every(1);
    for (uint32_t rounds = 0; plan() > 0; rounds++) {
        EXPECT_COMPARE_FATAL(rounds, <, 200);
        moves += release_every(1);
    }
    return moves;
}

static void begin_with(uint32_t count)
{
    input = (struct home_plan_input){.silos = silos, .moves_from = 128, .moves_to = 100};
    memset(slots, 0, sizeof slots);
    while (input.silo_count < count) {
        (void)add_silo(HOME_CURRENT);
    }
    EXPECT_EQUAL(settle(), 0);
}

static void first_holders_get_even_runs_of_slots(void)
{
    begin_with(4);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        EXPECT_EQUAL(slots[i].holder, 1 + i / 256);
    }
    begin_with(SILOS_MAX);
    EXPECT_EQUAL(held_by(1), 1);
    EXPECT_EQUAL(held_by(HOME_SLOTS), 1);
    EXPECT_EQUAL(held_by(0), 0);
}

static void only_the_share_of_a_silo_moves_when_it_comes_or_goes(void)
{
    begin_with(1);
    for (uint32_t count = 2; count <= 40; count++) {
        (void)add_silo(HOME_CURRENT);
        EXPECT_EQUAL(settle(), HOME_SLOTS / count);
        EXPECT_EQUAL(held_by(count), HOME_SLOTS / count);
    }
    for (uint32_t leaver = 1; leaver < 40; leaver++) {
        uint32_t share = held_by(leaver);
        silos[leaver - 1].role = HOME_LEAVES;
        EXPECT_EQUAL(settle(), share);
        EXPECT_EQUAL(held_by(leaver), 0);
    }
    silos[39].role = HOME_LEAVES;
    EXPECT_EQUAL(plan(), 0);
}

/* Real incarnations and terms are longer, and the releases put the blocks again. A watcher gets several times as
 * much. */
static void replacing_one_of_100_silos_changes_few_blocks(void)
{
    for (uint32_t first = 1; first <= 100; first += 99) {
        begin_with(first);
        while (input.silo_count < 100) {
            (void)add_silo(HOME_CURRENT);
            (void)settle();
        }
        for (uint32_t oldest = 0; oldest < 100; oldest++) {
            put_bytes = 0;
            (void)add_silo(HOME_CURRENT);
            (void)settle();
            silos[oldest].role = HOME_LEAVES;
            (void)settle();
            EXPECT_COMPARE(put_bytes, <, 2048);
        }
    }
}

static void slots_wait_for_the_leases_of_holder_and_target(void)
{
    begin_with(1);
    (void)add_silo(HOME_CURRENT);
    EXPECT_EQUAL(plan(), 100);
    silos[0].role = silos[1].role = HOME_ENDED;
    (void)add_silo(HOME_CURRENT);
    EXPECT_EQUAL(plan(), 0);
    silos[0].role = HOME_GONE;
    EXPECT_EQUAL(plan(), HOME_SLOTS - 100);
    silos[1].role = HOME_GONE;
    EXPECT_EQUAL(plan(), 100);
    EXPECT_EQUAL(held_by(3), HOME_SLOTS);
    silos[2].role = HOME_GONE;
    EXPECT_EQUAL(plan(), HOME_SLOTS);
    EXPECT_EQUAL(held_by(0), HOME_SLOTS);
    EXPECT_EQUAL(plan(), 0);
}

static void pinned_and_resting_slots_do_not_move_for_balance(void)
{
    begin_with(1);
    slots[0].is_pinned = true;
    input.rests[1] = true;
    (void)add_silo(HOME_CURRENT);
    EXPECT_EQUAL(settle(), 511);
    EXPECT_EQUAL(slots[0].holder, 1);
    EXPECT_EQUAL(slots[1].holder, 1);
    silos[0].role = HOME_LEAVES;
    EXPECT_EQUAL(settle(), 512);
    EXPECT_EQUAL(slots[1].holder, 1);
    CU_ASSERT_FALSE(slots[0].is_pinned);
}

static void no_move_takes_a_barred_link(void)
{
    begin_with(2);
    (void)add_silo(HOME_CURRENT);
    home_links_put(&input.links, (struct home_link){1, 3, MOVE_FAILURE_UNREACHABLE});
    EXPECT_EQUAL(plan(), 0);
    silos[0].role = HOME_LEAVES;
    EXPECT_EQUAL(settle(), 512);
    EXPECT_EQUAL(held_by(2), HOME_SLOTS);
    home_links_put(&input.links, (struct home_link){2, 3, MOVE_FAILURE_UNSPECIFIED});
    EXPECT_EQUAL(settle(), 512);
    EXPECT_EQUAL(held_by(3), 512);
    home_links_put(&input.links, (struct home_link){2, 3, MOVE_FAILURE_NO_PROGRESS});
    silos[1].role = HOME_GONE;
    EXPECT_EQUAL(plan(), 512);
    EXPECT_EQUAL(held_by(3), HOME_SLOTS);
}

static void moves_over_a_barred_link_count_for_their_holder(void)
{
    begin_with(2);
    (void)add_silo(HOME_CURRENT);
    EXPECT_COMPARE(plan(), >, 0);
    home_links_put(&input.links, (struct home_link){1, 3, MOVE_FAILURE_UNREACHABLE});
    home_links_put(&input.links, (struct home_link){2, 3, MOVE_FAILURE_UNREACHABLE});
    EXPECT_EQUAL(plan(), 0);
}

static void a_failure_is_forgotten_when_the_slot_need_not_move(void)
{
    begin_with(2);
    slots[0].failure = MOVE_FAILURE_SAVE_FAILED;
    slots[0].is_from_storage = input.rests[0] = true;
    EXPECT_EQUAL(plan(), 0);
    input.rests[0] = false;
    EXPECT_EQUAL(home_plan(&input, slots), QVT_OK);
    CU_ASSERT(home_slot_equal(&slots[0], &slots[1]));
}

/* Each slot has a state, so each move to a silo that refuses states is given up. Returns how many were. */
static uint32_t settle_with_states(void)
{
    uint32_t refused = 0;
    for (uint32_t rounds = 0; plan() > 0; rounds++) {
        EXPECT_COMPARE_FATAL(rounds, <, 200);
        for (struct home_slot *slot = slots; slot < slots + HOME_SLOTS; slot++) {
            if (slot->target_refuses_states && !home_slot_may_drop_state(slot)) {
                home_slot_stay(slot);
                slot->term = ++last_term;
                slot->failure = MOVE_FAILURE_STATE_REFUSED;
                refused++;
            }
        }
        (void)release_every(1);
    }
    return refused;
}

static void a_refused_slot_is_not_tried_again_but_goes_to_other_silos(void)
{
    begin_with(1);
    add_silo(HOME_CURRENT)->refuses_states = true;
    EXPECT_EQUAL(settle_with_states(), 512);
    EXPECT_EQUAL(held_by(1), 1024);

    (void)add_silo(HOME_CURRENT);
    (void)settle_with_states();
    EXPECT_EQUAL(held_by(3), 341);

    silos[0].role = HOME_LEAVES;
    (void)settle_with_states();
    EXPECT_EQUAL(held_by(3), 1024);
}

static void refused_slots_move_when_the_operator_allows_it(void)
{
    begin_with(1);
    add_silo(HOME_CURRENT)->refuses_states = true;
    (void)settle_with_states();
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        slots[i].is_from_storage = true;
    }

    /* plan() would object to a change that only removes the mark. */
    do {
        EXPECT_EQUAL(home_plan(&input, slots), QVT_OK);
    } while (release_every(1) > 0);
    EXPECT_EQUAL(held_by(2), 512);
}

static void refused_slots_leave_a_rejected_build_and_a_dead_silo(void)
{
    for (int is_dead = 0; is_dead <= 1; is_dead++) {
        begin_with(1);
        add_silo(HOME_CURRENT)->refuses_states = true;
        (void)settle_with_states();

        silos[0].role = is_dead ? HOME_GONE : HOME_TAKES;
        silos[0].rank = HOME_ROLLED_BACK;
        silos[0].is_rejected = !is_dead;
        EXPECT_EQUAL(settle_with_states(), 0);
        EXPECT_EQUAL(held_by(2), 1024);
    }
}

static void the_previous_holder_is_remembered_while_nobody_holds_the_slot(void)
{
    begin_with(1);
    silos[0].role = HOME_GONE;
    (void)settle();
    EXPECT_EQUAL(held_by(0), 1024);

    (void)add_silo(HOME_CURRENT);
    (void)settle();
    EXPECT_EQUAL(slots[0].holder, 2);
    EXPECT_EQUAL(slots[0].previous_holder, 1);
}

static void slots_follow_a_rollout_and_its_rollback(void)
{
    begin_with(3);
    input.rollout = 7;
    input.shares[0] = rollout_share(2500);
    EXPECT_EQUAL(plan(), 0);
    struct home_silo *newer = add_silo(HOME_TARGET);
    EXPECT_COMPARE(settle(), >=, 256);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        EXPECT_EQUAL((slots[i].holder == 4), rollout_takes(7, 2500, i));
        EXPECT_EQUAL(home_plan_allows(&input, slots, i, &silos[0], newer), rollout_takes(7, 2500, i));
    }
    newer->rank = HOME_ROLLED_BACK;
    input.shares[0] = 0;
    EXPECT_EQUAL(settle(), 256);
    EXPECT_EQUAL(held_by(4), 0);
}

static void each_build_with_a_share_holds_that_many_slots(void)
{
    begin_with(2);
    (void)add_silo(HOME_TARGET + 1);
    (void)add_silo(HOME_TARGET + 2);
    (void)add_silo(HOME_OTHER);
    input.shares[1] = 100;
    input.shares[2] = 300;
    (void)settle();
    EXPECT_EQUAL(held_by(3), 100);
    EXPECT_EQUAL(held_by(4), 300);
    EXPECT_EQUAL(held_by(5), 0);
    input.shares[1] = 300;
    input.shares[2] = 100;
    EXPECT_EQUAL(settle(), 200);
    EXPECT_EQUAL(held_by(3), 300);
    EXPECT_EQUAL(held_by(4), 100);
}

static void a_build_without_a_share_ranks_by_its_standing_and_not_by_the_state_of_the_type(void)
{
    static const struct {
        struct placement_build build;
        enum home_rank rank;
    } CASES[] = {
        {{.trust = 0, .standing = STANDING_PROVEN}, HOME_CURRENT},
        {{.trust = 1, .standing = STANDING_PROVEN}, HOME_OTHER},
        {{.trust = 1, .standing = STANDING_UNTRIED}, HOME_THIRD},
        {{.trust = 1, .standing = STANDING_REJECTED}, HOME_ROLLED_BACK},
        {{.trust = 0, .standing = STANDING_PROVEN, .is_unnamed = true}, HOME_TARGET},
    };
    const struct semver current = {.part = {1}}, target = {.part = {2}};
    const struct placement_state state = {.current = &current, .target = &target, .rollout = 1};
    FOR_EACH_ROW(i, CASES) {
        const struct placement_candidate silo = {.version = &target, .build = &CASES[i].build};
        EXPECT_EQUAL(home_silo_make(1, &silo, &state).rank, CASES[i].rank);
    }
}

static void another_version_takes_slots_only_if_it_reads_their_states(void)
{
    begin_with(1);
    struct home_silo *other = add_silo(HOME_OTHER);
    silos[0].role = HOME_LEAVES;
    silos[0].has_schema = other->has_schema = true;
    silos[0].schema = state_schema_make(1, 2, 2);
    other->schema = state_schema_make(1, 1, 1);
    EXPECT_EQUAL(plan(), 0);
    other->schema.reads_max = 2;
    EXPECT_EQUAL(settle(), HOME_SLOTS);
}

static void change_something(const struct entropy *dice, bool has_schemas)
{
    struct home_silo *silo = &silos[entropy_u64(dice) % input.silo_count];
    uint32_t roll = (uint32_t)entropy_u64(dice);
    switch (entropy_u64(dice) % 4) {
    case 0:
        silo = add_silo((enum home_rank)(roll % HOME_RANKS));
        silo->has_schema = has_schemas;
        silo->schema = state_schema_make(1 + roll % 3, 1 + roll % 3, 1 + roll % 5);
        break;
    case 1: silo->role = silo->role >= HOME_ENDED ? HOME_GONE : (enum home_role)(roll % (HOME_GONE + 1)); break;
    case 2: input.shares[0] = roll % (HOME_SLOTS + 1); break;
    default: (void)release_every(1 + roll % 3); break;
    }
}

static void check_even(void)
{
    for (uint32_t a = 1; a <= input.silo_count; a++) {
        CU_ASSERT(role_of(a) < HOME_LEAVES || held_by(a) == 0);
        for (uint32_t b = 1; role_of(a) == HOME_TAKES && b <= input.silo_count; b++) {
            CU_ASSERT(role_of(b) != HOME_TAKES || silos[a - 1].rank != silos[b - 1].rank ||
                      held_by(a) <= held_by(b) + 1);
        }
    }
}

static void random_stories_are_safe_and_come_to_an_even_end(void)
{
    uint64_t seed = suite_seed();
    const struct entropy dice = entropy_seeded(&seed);

    for (uint32_t story = 0; story < 60; story++) {
        begin_with(1 + story % 5);
        for (uint32_t step = 0; step < 40; step++) {
            change_something(&dice, story % 2 == 1);
            (void)plan();
        }

        for (uint32_t i = 0; i < input.silo_count; i++) {
            silos[i].role = silos[i].role == HOME_ENDED ? HOME_GONE : silos[i].role;
        }
        (void)add_silo(HOME_OTHER);
        (void)settle();

        EXPECT_EQUAL(held_by(0), 0);
        if (story % 2 == 0) {
            check_even();
        }
    }
}

SUITE_MAIN("rules/home_plan", SUITE_CASE(first_holders_get_even_runs_of_slots),
           SUITE_CASE(only_the_share_of_a_silo_moves_when_it_comes_or_goes),
           SUITE_CASE(replacing_one_of_100_silos_changes_few_blocks),
           SUITE_CASE(slots_wait_for_the_leases_of_holder_and_target),
           SUITE_CASE(pinned_and_resting_slots_do_not_move_for_balance), SUITE_CASE(no_move_takes_a_barred_link),
           SUITE_CASE(moves_over_a_barred_link_count_for_their_holder),
           SUITE_CASE(a_failure_is_forgotten_when_the_slot_need_not_move),
           SUITE_CASE(a_refused_slot_is_not_tried_again_but_goes_to_other_silos),
           SUITE_CASE(refused_slots_move_when_the_operator_allows_it),
           SUITE_CASE(refused_slots_leave_a_rejected_build_and_a_dead_silo),
           SUITE_CASE(the_previous_holder_is_remembered_while_nobody_holds_the_slot),
           SUITE_CASE(slots_follow_a_rollout_and_its_rollback),
           SUITE_CASE(each_build_with_a_share_holds_that_many_slots),
           SUITE_CASE(a_build_without_a_share_ranks_by_its_standing_and_not_by_the_state_of_the_type),
           SUITE_CASE(another_version_takes_slots_only_if_it_reads_their_states),
           SUITE_CASE(random_stories_are_safe_and_come_to_an_even_end))
