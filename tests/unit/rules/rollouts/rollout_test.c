#include "rules/rollouts/rollout.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/entropy.h"
#include "rules/slot_hash.h"
#include "tests/support/suite.h"

static uint32_t count_taken(uint64_t number, uint32_t basis_points)
{
    uint32_t taken = 0;
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        taken += rollout_takes(number, basis_points, slot);
    }
    return taken;
}

static void the_share_is_exact_to_one_slot_rounded_up(void)
{
    for (uint64_t number = 1; number < 10; number++) {
        for (uint32_t basis_points = 0; basis_points <= ROLLOUT_BASIS_POINTS_ALL; basis_points += 61) {
            uint32_t taken = count_taken(number, basis_points);
            EXPECT_COMPARE(taken * ROLLOUT_BASIS_POINTS_ALL, >=, basis_points * ROLLOUT_SLOTS);
            CU_ASSERT(taken == 0 || (taken - 1) * ROLLOUT_BASIS_POINTS_ALL < basis_points * ROLLOUT_SLOTS);
        }
    }

    EXPECT_EQUAL(count_taken(7, 0), 0);
    EXPECT_EQUAL(count_taken(7, 1), 1);
    EXPECT_EQUAL(count_taken(7, 5000), 512);
    EXPECT_EQUAL(count_taken(7, 10000), 1024);
    EXPECT_EQUAL(count_taken(7, UINT32_MAX), 1024);
}

static void a_growing_share_loses_no_slot(void)
{
    uint32_t taken_back = 0;
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        bool taken = false;
        for (uint32_t basis_points = 0; basis_points <= ROLLOUT_BASIS_POINTS_ALL; basis_points += 50) {
            bool now = rollout_takes(3, basis_points, slot);
            taken_back += taken && !now;
            taken = now;
        }
    }
    EXPECT_EQUAL(taken_back, 0);
}

static void no_two_slots_have_one_rank(void)
{
    uint64_t state = suite_seed();
    struct entropy entropy = entropy_seeded(&state);
    uint32_t repeated = 0;

    for (int i = 0; i < 50; i++) {
        bool seen[ROLLOUT_SLOTS] = {false};
        uint64_t number = entropy_u64(&entropy);
        for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
            uint32_t rank = rollout_rank(number, slot);
            repeated += seen[rank];
            seen[rank] = true;
        }
    }

    EXPECT_EQUAL(repeated, 0);
}

static void different_rollouts_begin_with_different_slots(void)
{
    uint32_t first_again = 0;
    for (uint64_t number = 1; number <= 100; number++) {
        first_again += rollout_rank(number, 0) < 11;
    }
    EXPECT_COMPARE(first_again, <, 10);
}

static void actors_spread_over_all_slots(void)
{
    uint32_t actors[ROLLOUT_SLOTS] = {0};
    char id[32];
    for (int i = 0; i < 102400; i++) {
        (void)snprintf(id, sizeof id, "order-%d", i);
        actors[rollout_slot(qvt_slice_text("OrderActor"), qvt_slice_text(id))]++;
    }
    for (uint32_t slot = 0; slot < ROLLOUT_SLOTS; slot++) {
        EXPECT_COMPARE(actors[slot], >, 50);
        EXPECT_COMPARE(actors[slot], <, 160);
    }
}

static void type_and_id_are_kept_apart(void)
{
    EXPECT_COMPARE(rollout_slot(qvt_slice_text("ab"), qvt_slice_text("c")), !=,
                   rollout_slot(qvt_slice_text("a"), qvt_slice_text("bc")));
}

/* The least share with which a slot of this rank belongs to the target. */
static uint32_t find_least_share(uint32_t rank)
{
    uint32_t basis_points = 0;
    while (rollout_share(basis_points) <= rank) {
        basis_points++;
    }
    return basis_points;
}

static void the_slot_is_the_hash_of_type_zero_and_id_at_every_length(void)
{
    enum { LONGEST = 300 };
    uint8_t key[2 * LONGEST + 1];
    unsigned wrong = 0;

    for (size_t type_len = 0; type_len <= LONGEST; type_len++) {
        for (size_t i = 0; i < sizeof key; i++) {
            key[i] = i == type_len ? 0 : (uint8_t)(1 + (i * 89 + type_len) % 255);
        }
        for (size_t id_len = 0; id_len <= LONGEST; id_len++) {
            const qvt_slice type = qvt_slice_make(key, type_len), id = qvt_slice_make(key + type_len + 1, id_len);
            const struct slot_key start = slot_key_make(type);
            const uint64_t hash = XXH64(key, type_len + 1 + id_len, 0);
            wrong += rollout_slot(type, id) != hash % ROLLOUT_SLOTS;
            wrong += slot_hash(&start, id) != hash;
        }
    }

    EXPECT_EQUAL(wrong, 0);
}

/* Prints the row that is not there, so that a change of the rules can be published. */
static void the_published_test_vectors_are_those_of_the_code(void)
{
    static const struct {
        const char *actor_type;
        const char *actor_id;
        uint64_t number;
    } rows[] = {{"OrderActor", "order-1", 1},
                {"OrderActor", "order-1", 2},
                {"OrderActor", "order-2", 1},
                {"CartActor", "order-1", 1},
                {"CartActor", "Zoë", 7},
                {"Shop.Orders.OrderActor", "3f2504e0-4f89-11d3-9a0c-0305e82c3301", 4294967297},
                {"A", "0", 18446744073709551615u}};

    static char page[1 << 17];
    FILE *file = fopen("docs/reference/versions.md", "r");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    page[fread(page, 1, sizeof page - 1, file)] = '\0';
    (void)fclose(file);

    FOR_EACH_ROW(i, rows) {
        char row[256];
        uint32_t slot = rollout_slot(qvt_slice_text(rows[i].actor_type), qvt_slice_text(rows[i].actor_id));
        uint32_t rank = rollout_rank(rows[i].number, slot);
        (void)snprintf(row, sizeof row, "| `%s` | `%s` | %" PRIu32 " | %" PRIu64 " | %" PRIu32 " | %" PRIu32 " |\n",
                       rows[i].actor_type, rows[i].actor_id, slot, rows[i].number, rank, find_least_share(rank));

        if (strstr(page, row) == NULL) {
            (void)printf("\ndocs/reference/versions.md lacks %s", row);
            CU_FAIL("a published test vector is wrong");
        }
    }
}

SUITE_MAIN("rules/rollout", SUITE_CASE(the_share_is_exact_to_one_slot_rounded_up),
           SUITE_CASE(a_growing_share_loses_no_slot), SUITE_CASE(no_two_slots_have_one_rank),
           SUITE_CASE(different_rollouts_begin_with_different_slots), SUITE_CASE(actors_spread_over_all_slots),
           SUITE_CASE(type_and_id_are_kept_apart), SUITE_CASE(the_slot_is_the_hash_of_type_zero_and_id_at_every_length),
           SUITE_CASE(the_published_test_vectors_are_those_of_the_code))
