#include "rules/placement_order.h"

#include "rules/placement_sort.h"

/* The best match: the equal version, else the least above it, else the greatest below it. */
static int compare_matches(const struct semver *wanted, const struct semver *x, const struct semver *y)
{
    int x_side = semver_compare(x, wanted);
    int y_side = semver_compare(y, wanted);
    if (x_side == 0 || y_side == 0) {
        return x_side == y_side ? 0 : x_side == 0 ? -1 : 1;
    }
    if ((x_side > 0) != (y_side > 0)) {
        return x_side > 0 ? -1 : 1;
    }
    return x_side > 0 ? semver_compare(x, y) : semver_compare(y, x);
}

bool placement_was_rolled_back(const struct placement_state *state, const struct semver *version)
{
    for (uint32_t i = 0; i < state->rolled_back_count; i++) {
        if (semver_compare(&state->rolled_back[i], version) == 0) {
            return true;
        }
    }
    return false;
}

/* What rollouts say of a version: the lower, the earlier. */
enum turn { TURN_CURRENT, TURN_ANY, TURN_TARGET, TURN_THIRD, TURN_ROLLED_BACK };

static enum turn find_turn(const struct placement_order *order, const struct semver *version)
{
    const struct placement_state *state = order->state;
    if (placement_is(state->current, version)) {
        return order->prefers_current ? TURN_CURRENT : TURN_ANY;
    }
    bool has_rollout = placement_has_rollout(state);
    if (has_rollout && placement_is(state->target, version)) {
        return TURN_TARGET;
    }
    return placement_was_rolled_back(state, version) ? TURN_ROLLED_BACK : has_rollout ? TURN_THIRD : TURN_ANY;
}

static int compare_turns(const struct placement_order *order, const struct placement_candidate *x,
                         const struct placement_candidate *y)
{
    if (order->state == NULL) {
        return 0;
    }
    return (int)find_turn(order, x->version) - (int)find_turn(order, y->version);
}

static int compare_versions(const struct placement_order *order, const struct placement_candidate *x,
                            const struct placement_candidate *y)
{
    if (order->selector == PLACEMENT_MINIMUM) {
        return semver_compare(x->version, y->version);
    }
    if (order->selector == PLACEMENT_LATEST || order->wanted == NULL) {
        return semver_compare(y->version, x->version);
    }
    return compare_matches(order->wanted, x->version, y->version);
}

int placement_order_versions(const struct placement_order *order, const struct placement_candidate *x,
                             const struct placement_candidate *y)
{
    int difference = compare_turns(order, x, y);
    return difference != 0 ? difference : compare_versions(order, x, y);
}

int placement_order_kinds(const struct placement_order *order, const struct placement_candidate *x,
                          const struct placement_candidate *y)
{
    /* Silos of one version usually share its parsed form. */
    bool same_version = x->version == y->version;
    int difference = same_version ? 0 : compare_turns(order, x, y);
    if (difference == 0) {
        difference = (int)x->unhealthy - (int)y->unhealthy;
    }
    return difference == 0 && !same_version ? compare_versions(order, x, y) : difference;
}

static bool comes_first(const struct placement_order *order, uint32_t a, uint32_t b)
{
    const struct placement_candidate *x = &order->candidates[a];
    const struct placement_candidate *y = &order->candidates[b];
    int difference = placement_order_kinds(order, x, y);
    if (difference == 0) {
        difference = qvt_slice_compare(x->silo_id, y->silo_id);
    }
    return difference < 0;
}

static void swap(uint32_t *a, uint32_t *b)
{
    uint32_t held = *a;
    *a = *b;
    *b = held;
}

/* Restores the heap, whose root is the worst entry, below `root`. */
static void sink(const struct placement_order *order, uint32_t *heap, uint32_t count, uint32_t root)
{
    for (;;) {
        uint32_t worst = root;
        for (uint64_t child = 2 * (uint64_t)root + 1; child <= 2 * (uint64_t)root + 2 && child < count; child++) {
            if (comes_first(order, heap[worst], heap[child])) {
                worst = (uint32_t)child;
            }
        }
        if (worst == root) {
            return;
        }
        swap(&heap[root], &heap[worst]);
        root = worst;
    }
}

static bool is_sorted(const struct placement_order *order, const uint32_t *indexes, uint32_t count)
{
    for (uint32_t i = 1; i < count; i++) {
        if (comes_first(order, indexes[i], indexes[i - 1])) {
            return false;
        }
    }
    return true;
}

/* A heap sort: in place and without recursion, n log keep comparisons at most. An index that lists silos by version
 * and id often has them in order already, which one pass finds out. */
void placement_order_best(const struct placement_order *order, uint32_t *indexes, uint32_t count, uint32_t keep)
{
    if (keep == 0 || is_sorted(order, indexes, count)) {
        return;
    }
    if (keep == count && count >= PLACEMENT_SORT_MIN && placement_sort(order, indexes, count)) {
        return;
    }
    for (uint32_t root = keep / 2; root > 0; root--) {
        sink(order, indexes, keep, root - 1);
    }
    for (uint32_t i = keep; i < count; i++) {
        if (comes_first(order, indexes[i], indexes[0])) {
            swap(&indexes[i], &indexes[0]);
            sink(order, indexes, keep, 0);
        }
    }
    for (uint32_t end = keep - 1; end > 0; end--) {
        swap(&indexes[0], &indexes[end]);
        sink(order, indexes, end, 0);
    }
}
