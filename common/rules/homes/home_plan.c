/* Decides which silo holds which slot of an actor type.
 *
 * The plan first decides where each slot should be in the end, as if any number of slots could move at once. Slots that
 * cannot stay get the best silo that can take them. Then the numbers of slots are evened out. Last, the plan begins as
 * many moves as the limits allow. A moving slot counts for its target, so the next plan has the same aim. A slot that
 * home_load.c has moved counts for the silo that gave it, so neither rule undoes the work of the other.
 *
 * A slot whose state a silo has refused does not move to such a silo again, because each attempt makes its callers
 * wait. If no silo can take a slot, it stays where it is, or without a holder. The only error is NO_MEMORY. */
#include "rules/homes/home_plan.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "rules/homes/home_share.h"

/* ---- silos and slots ---- */

static enum home_role role_of_candidate(const struct placement_candidate *silo, const struct placement_state *state)
{
    if (silo->status == SILO_STATUS_DEAD) {
        return HOME_ENDED;
    }
    if (silo->status == SILO_STATUS_SHUTTING_DOWN || silo->scheduling == SCHEDULING_DRAINING) {
        return HOME_LEAVES;
    }
    bool is_offered = silo->status == SILO_STATUS_ACTIVE && silo->scheduling <= SCHEDULING_SCHEDULABLE;
    return is_offered && placement_reads_states(state, silo) && !silo->suspect ? HOME_TAKES : HOME_KEEPS;
}

static enum home_rank rank_of(const struct placement_candidate *silo, const struct placement_state *state)
{
    const struct semver *version = silo->version;
    const struct placement_build *build = silo->build;
    if (build != NULL && !placement_build_is_current(build)) {
        if (build->standing == STANDING_PROVEN) {
            return HOME_OTHER;
        }
        return build->standing == STANDING_REJECTED ? HOME_ROLLED_BACK : HOME_THIRD;
    }

    if (state == NULL || !placement_uses_type_state(silo)) {
        return HOME_CURRENT;
    }
    if (placement_is(state->target, version)) {
        return HOME_TARGET;
    }
    if (placement_is(state->current, version)) {
        return HOME_CURRENT;
    }
    if (placement_was_rolled_back(state, version)) {
        return HOME_ROLLED_BACK;
    }
    return placement_has_rollout(state) ? HOME_THIRD : HOME_OTHER;
}

static bool is_rejected(const struct placement_candidate *silo, const struct placement_state *state)
{
    if (silo->build != NULL && silo->build->standing == STANDING_REJECTED) {
        return true;
    }
    return state != NULL && placement_uses_type_state(silo) && placement_was_rolled_back(state, silo->version);
}

struct home_silo home_silo_make(uint64_t incarnation, const struct placement_candidate *candidate,
                                const struct placement_state *state)
{
    return (struct home_silo){
        .incarnation = incarnation,
        .role = role_of_candidate(candidate, state),
        .rank = rank_of(candidate, state),
        .schema = candidate->schema,
        .has_schema = candidate->has_schema,
        .is_unhealthy = candidate->unhealthy,
        .is_rejected = is_rejected(candidate, state),
    };
}

const struct home_silo *home_plan_find_silo(const struct home_plan_input *input, uint64_t incarnation)
{
    uint32_t low = 0, high = input->silo_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (input->silos[middle].incarnation < incarnation) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < input->silo_count && input->silos[low].incarnation == incarnation ? &input->silos[low] : NULL;
}

/* A rollback must end, even if the build that it returns to cannot take the states. */
static bool leaves_rejected_build(const struct home_silo *holder, const struct home_silo *taker)
{
    return holder->is_rejected && !taker->is_rejected;
}

static bool has_refused_state(const struct home_slot *slot)
{
    return slot->failure == MOVE_FAILURE_STATE_REFUSED && !slot->is_from_storage;
}

bool home_plan_is_refused(const struct home_slot *slot, const struct home_silo *holder, const struct home_silo *taker)
{
    return has_refused_state(slot) && taker->refuses_states && holder != NULL && holder != taker &&
           holder->role < HOME_ENDED && !leaves_rejected_build(holder, taker);
}

void home_slot_begin_move(struct home_slot *slot, const struct home_silo *holder, const struct home_silo *taker)
{
    slot->target = taker->incarnation;
    slot->target_term = HOME_TERM_NEW;
    slot->target_refuses_states = taker->refuses_states;
    slot->drops_states = taker->refuses_states && leaves_rejected_build(holder, taker);
}

void home_slot_hand_over(struct home_slot *slot)
{
    *slot = (struct home_slot){.holder = slot->target,
                               .term = slot->target_term,
                               .counts_for = slot->counts_for,
                               .is_handed_over = true,
                               .is_pinned = slot->is_pinned};
}

void home_slot_stay(struct home_slot *slot)
{
    *slot = (struct home_slot){.holder = slot->holder,
                               .term = HOME_TERM_NEW,
                               .counts_for = slot->counts_for,
                               .previous_holder = slot->previous_holder,
                               .is_handed_over = slot->is_handed_over,
                               .is_from_storage = slot->is_from_storage};
}

/* ---- the plan ---- */

#define NOBODY UINT32_MAX

/* The slots of one silo. */
struct slot_tally {
    uint32_t load;    /* the slots that will count for the silo in the end */
    uint32_t lent;    /* the slots that count for it, but are elsewhere */
    uint32_t spare;   /* the slots that it may give away for the sake of balance */
    uint32_t resting; /* the spare slots that stay, because it has just given their move up */
    uint32_t blocks;  /* a bit for each block that may have one of its spare slots */
    uint32_t leaving;
    uint32_t arriving;
};

/* Silos are named by their index in the input. */
struct slot_plan {
    const struct home_plan_input *input;
    struct home_slot *slots;
    uint32_t holders[HOME_SLOTS];
    uint32_t goals[HOME_SLOTS];
    uint32_t counted[HOME_SLOTS]; /* the silo that the slot counted for when the plan began */
    enum home_rank wanted[HOME_SLOTS];
    bool is_settled[HOME_SLOTS];
    uint64_t gifts[HOME_SLOTS]; /* source << 32 | taker */
    uint32_t takers[(HOME_RANKS + 2) * HOME_SLOTS];
    uint32_t taker_count;
    uint32_t blocks; /* a bit for each block that the plan changes for the sake of balance */
    struct slot_tally tallies[];
};

/* Lower is better. */
static int cost_of(const struct home_silo *silo, enum home_rank wanted)
{
    return silo->rank == wanted ? -1 : (int)silo->rank;
}

/* The schema of the wanted version does not count, because the rollout checked it when it started. holder may be
 * NULL. */
static bool can_take(const struct home_silo *taker, const struct home_silo *holder, enum home_rank wanted)
{
    if (holder == NULL || !holder->has_schema || !taker->has_schema || holder->schema.writes == 0) {
        return true;
    }
    bool is_wanted = taker->rank != holder->rank && taker->rank == wanted;
    return is_wanted || state_schema_reads(&taker->schema, holder->schema.writes);
}

bool home_plan_allows(const struct home_plan_input *input, const struct home_slot slots[HOME_SLOTS], uint32_t slot,
                      const struct home_silo *holder, const struct home_silo *taker)
{
    enum home_rank of_slots[HOME_SLOTS];
    home_share_choose(input, slots, of_slots);
    const enum home_rank wanted = of_slots[slot];

    for (uint32_t i = 0; i < input->silo_count; i++) {
        const struct home_silo *other = &input->silos[i];
        if (other->role == HOME_TAKES && cost_of(other, wanted) < cost_of(taker, wanted) &&
            can_take(other, taker, wanted)) {
            return false;
        }
    }
    return taker->role == HOME_TAKES && can_take(taker, holder, wanted);
}

bool home_plan_may_give(const struct home_plan_input *input, const struct home_silo *source,
                        const struct home_silo *taker)
{
    return can_take(taker, source, HOME_CURRENT) &&
           !home_links_bar(&input->links, source->incarnation, taker->incarnation);
}

/* ---- how things stand ---- */

static uint32_t index_of(const struct slot_plan *plan, uint64_t incarnation)
{
    if (incarnation == 0) {
        return NOBODY;
    }

    const struct home_silo *silo = home_plan_find_silo(plan->input, incarnation);
    return silo == NULL ? NOBODY : (uint32_t)(silo - plan->input->silos);
}

static enum home_role role_of(const struct slot_plan *plan, uint32_t silo)
{
    return silo == NOBODY ? HOME_GONE : plan->input->silos[silo].role;
}

/* A holder that is gone sends no packets, so it needs no link. */
static bool can_reach(const struct slot_plan *plan, uint32_t holder, uint32_t taker)
{
    const struct home_plan_input *input = plan->input;
    return role_of(plan, holder) == HOME_GONE ||
           !home_links_bar(&input->links, input->silos[holder].incarnation, input->silos[taker].incarnation);
}

static void end_broken_move(const struct slot_plan *plan, struct home_slot *slot)
{
    enum home_role holder = role_of(plan, index_of(plan, slot->holder));
    enum home_role target = role_of(plan, index_of(plan, slot->target));
    if (holder == HOME_GONE && target < HOME_ENDED) {
        home_slot_hand_over(slot);
        /* The store may have lost that the holder gave the move up and went on. Under a new term, the target drops its
         * packets. */
        if (slot->term <= plan->input->doubtful_term) {
            slot->term = HOME_TERM_NEW;
        }
    } else if (target == HOME_GONE && holder != HOME_ENDED) {
        home_slot_stay(slot);
    }
}

/* Clears counts_for if the silo that it names has left, or if the policy ignores load. */
static uint32_t find_counted_silo(const struct slot_plan *plan, struct home_slot *slot, uint32_t goal)
{
    const struct home_plan_input *input = plan->input;
    const uint32_t source = index_of(plan, slot->counts_for);
    if (input->counts_only || goal == NOBODY || role_of(plan, source) >= HOME_LEAVES ||
        input->silos[source].rank != input->silos[goal].rank) {
        slot->counts_for = 0;
        return goal;
    }
    return source;
}

static void count_slot(struct slot_plan *plan, uint32_t index)
{
    struct home_slot *slot = &plan->slots[index];
    bool was_moving = slot->target != 0;
    if (was_moving) {
        end_broken_move(plan, slot);
    }

    uint32_t holder = plan->holders[index] = index_of(plan, slot->holder);
    uint32_t goal = plan->goals[index] = slot->target != 0 ? index_of(plan, slot->target) : holder;
    /* A move over a barred link will probably be given up, so no other slot moves to make up for it. */
    uint32_t likely = slot->target != 0 && !can_reach(plan, holder, goal) ? holder : goal;
    uint32_t counted = plan->counted[index] = find_counted_silo(plan, slot, likely);
    plan->is_settled[index] = slot->target != 0;

    if (goal != NOBODY) {
        plan->tallies[counted].load++;
        plan->tallies[counted].lent += counted != likely;
        plan->tallies[goal].arriving += slot->target != 0;
    }
    if (holder != NOBODY) {
        plan->tallies[holder].leaving += slot->target != 0;
    }
}

static bool is_unhealthy(const struct slot_plan *plan, uint32_t silo)
{
    return plan->input->silos[silo].is_unhealthy && !plan->input->counts_only;
}

/* Lists the silos that take slots. Of those without slots, it lists no more in each rank than there are slots. */
static void list_takers(struct slot_plan *plan)
{
    uint32_t idle[HOME_RANKS] = {0};
    for (uint32_t i = 0; i < plan->input->silo_count; i++) {
        const struct home_silo *silo = &plan->input->silos[i];
        if (silo->role != HOME_TAKES) {
            continue;
        }

        if (plan->tallies[i].load == 0) {
            if (idle[silo->rank] == HOME_SLOTS) {
                continue;
            }
            idle[silo->rank]++;
        }
        plan->takers[plan->taker_count++] = i;
    }
}

/* ---- slots that cannot stay ---- */

/* The silo with the best version for the slot, and of those the one with the fewest slots; or NOBODY. The slots of an
 * unhealthy silo count twice. */
static uint32_t best_taker(const struct slot_plan *plan, uint32_t slot)
{
    const struct home_silo *silos = plan->input->silos;
    const struct home_silo *holder = plan->holders[slot] == NOBODY ? NULL : &silos[plan->holders[slot]];
    uint32_t best = NOBODY;
    int best_score = 0;

    for (uint32_t i = 0; i < plan->taker_count; i++) {
        uint32_t taker = plan->takers[i];
        int load = (int)plan->tallies[taker].load * (is_unhealthy(plan, taker) ? 2 : 1);
        int score = cost_of(&silos[taker], plan->wanted[slot]) * 4 * (int)HOME_SLOTS + load;
        if ((best == NOBODY || score < best_score) && can_take(&silos[taker], holder, plan->wanted[slot]) &&
            can_reach(plan, plan->holders[slot], taker) &&
            !home_plan_is_refused(&plan->slots[slot], holder, &silos[taker])) {
            best = taker;
            best_score = score;
        }
    }
    return best;
}

static bool must_move(const struct slot_plan *plan, uint32_t slot)
{
    enum home_role role = role_of(plan, plan->holders[slot]);
    if (role == HOME_KEEPS || role == HOME_ENDED) {
        return false;
    }

    /* No silo is better than a holder of the wanted rank. */
    const struct home_silo *silos = plan->input->silos;
    if (role == HOME_TAKES && silos[plan->holders[slot]].rank == plan->wanted[slot]) {
        return false;
    }

    uint32_t best = best_taker(plan, slot);
    if (best == NOBODY) {
        return false;
    }
    if (role != HOME_TAKES) {
        return true;
    }
    return cost_of(&silos[best], plan->wanted[slot]) < cost_of(&silos[plan->holders[slot]], plan->wanted[slot]);
}

static bool are_alike(const struct slot_plan *plan, uint32_t a, uint32_t b)
{
    return plan->holders[a] == plan->holders[b] && plan->wanted[a] == plan->wanted[b] &&
           has_refused_state(&plan->slots[a]) == has_refused_state(&plan->slots[b]);
}

/* Finds the slots that must move and can. Only these stay unsettled, and they no longer count for their holders. */
static void find_slots_to_move(struct slot_plan *plan)
{
    uint32_t judged = NOBODY;
    bool moves = false;
    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        if (plan->is_settled[slot]) {
            continue;
        }

        if (judged == NOBODY || !are_alike(plan, judged, slot)) {
            judged = slot;
            moves = must_move(plan, slot);
        }

        plan->is_settled[slot] = !moves;
        if (moves && plan->holders[slot] != NOBODY) {
            plan->tallies[plan->counted[slot]].load--;
        }
    }
}

static int compare_gifts(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* Finds goals for this slot and all that are like it. Each taker gets neighbouring slots, which keeps the records
 * small. */
static void spread_alike(struct slot_plan *plan, uint32_t first)
{
    uint32_t members[HOME_SLOTS];
    uint32_t count = 0;
    for (uint32_t slot = first; slot < HOME_SLOTS; slot++) {
        if (!plan->is_settled[slot] && are_alike(plan, first, slot)) {
            uint32_t taker = best_taker(plan, slot);
            plan->tallies[taker].load++;
            plan->is_settled[slot] = true;
            plan->gifts[count] = taker;
            members[count++] = slot;
        }
    }

    qsort(plan->gifts, count, sizeof plan->gifts[0], compare_gifts);
    for (uint32_t i = 0; i < count; i++) {
        plan->goals[members[i]] = (uint32_t)plan->gifts[i];
    }
}

/* ---- balance ---- */

static bool is_spare(const struct slot_plan *plan, uint32_t slot)
{
    return plan->goals[slot] == plan->holders[slot] && plan->goals[slot] != NOBODY &&
           plan->counted[slot] == plan->holders[slot] && !plan->slots[slot].is_pinned;
}

/* The fullest silo that has a spare slot. Among equally full ones, it prefers a silo with a slot in a block that
 * changes anyway, because watchers get each changed block whole. */
static uint32_t fullest_source(const struct slot_plan *plan)
{
    uint32_t best = NOBODY, best_score = 0;
    for (uint32_t i = 0; i < plan->taker_count; i++) {
        const struct slot_tally *tally = &plan->tallies[plan->takers[i]];
        uint32_t score = 2 * tally->load + ((tally->blocks & plan->blocks) != 0);
        if (tally->spare > 0 && tally->load > 1 && score > best_score) {
            best = plan->takers[i];
            best_score = score;
        }
    }
    return best;
}

/* The bit of the unchanged block in which most silos with this load have a spare slot. */
static uint32_t richest_block(const struct slot_plan *plan, uint32_t load)
{
    uint32_t best = 0, most = 0;
    for (uint32_t bit = 1; bit != 0; bit <<= 1) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < plan->taker_count; i++) {
            const struct slot_tally *tally = &plan->tallies[plan->takers[i]];
            count += tally->spare > 0 && tally->load == load && (tally->blocks & bit & ~plan->blocks) != 0;
        }

        if (count > most) {
            best = bit;
            most = count;
        }
    }
    return best;
}

static bool accepts_gifts(const struct slot_plan *plan, uint32_t taker)
{
    return !plan->input->silos[taker].is_waiting && !is_unhealthy(plan, taker);
}

/* Whether any silo that accepts gifts has at least two slots fewer than this load. */
static bool has_emptier_silo(const struct slot_plan *plan, uint32_t load)
{
    for (uint32_t i = 0; i < plan->taker_count; i++) {
        if (plan->tallies[plan->takers[i]].load + 1 < load && accepts_gifts(plan, plan->takers[i])) {
            return true;
        }
    }
    return false;
}

/* The emptiest silo of the source silo's rank, if it has at least two slots fewer; else NOBODY. */
static uint32_t emptiest_peer(const struct slot_plan *plan, uint32_t source)
{
    const struct home_silo *silos = plan->input->silos;
    uint32_t best = NOBODY;
    uint32_t below = plan->tallies[source].load - 1;

    for (uint32_t i = 0; i < plan->taker_count; i++) {
        uint32_t taker = plan->takers[i];
        if (plan->tallies[taker].load < below && silos[taker].rank == silos[source].rank &&
            accepts_gifts(plan, taker) && home_plan_may_give(plan->input, &silos[source], &silos[taker])) {
            best = taker;
            below = plan->tallies[taker].load;
        }
    }
    return best;
}

/* Lists the gifts that even out the numbers, and returns their number. A gift is one slot from a source to a taker. If
 * a slot rests, no other slot moves instead, because that move would probably fail for the same reason. */
static uint32_t list_gifts(struct slot_plan *plan)
{
    uint32_t count = 0;
    for (uint32_t source = fullest_source(plan); source != NOBODY; source = fullest_source(plan)) {
        struct slot_tally *tally = &plan->tallies[source];
        if (!has_emptier_silo(plan, tally->load)) {
            break; /* no other source is fuller, so none of them finds a taker */
        }

        uint32_t taker = emptiest_peer(plan, source);
        if (taker == NOBODY) {
            tally->spare = 0;
            continue;
        }
        if ((tally->blocks & plan->blocks) == 0) {
            plan->blocks |= richest_block(plan, tally->load);
            continue;
        }

        tally->spare--;
        tally->load--;
        plan->tallies[taker].load++;
        if (tally->resting > 0) {
            tally->resting--;
        } else {
            plan->gifts[count++] = (uint64_t)source << 32 | taker;
        }
    }
    return count;
}

/* Returns one of the source silo's spare slots that does not rest. The source silo must have one. */
static uint32_t pick_spare(struct slot_plan *plan, uint32_t source)
{
    struct slot_tally *tally = &plan->tallies[source];
    for (;;) {
        uint32_t choice = (tally->blocks & plan->blocks) != 0 ? tally->blocks & plan->blocks : tally->blocks;
        uint32_t block = 0;
        while (block + 1 < HOME_BLOCKS && (choice >> block & 1u) == 0) {
            block++;
        }

        for (uint32_t slot = block * HOME_BLOCK_SLOTS; slot < (block + 1) * HOME_BLOCK_SLOTS; slot++) {
            if (plan->holders[slot] == source && is_spare(plan, slot) && !plan->input->rests[slot]) {
                plan->blocks |= 1u << block;
                return slot;
            }
        }

        tally->blocks &= ~(1u << block);
    }
}

static void balance(struct slot_plan *plan)
{
    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        if (is_spare(plan, slot)) {
            plan->tallies[plan->holders[slot]].spare++;
            plan->tallies[plan->holders[slot]].blocks |= 1u << slot / HOME_BLOCK_SLOTS;
            plan->tallies[plan->holders[slot]].resting += plan->input->rests[slot];
        }
    }

    /* A silo that has given many slots away because of load keeps the others, because these are probably the hot
     * ones. */
    for (struct slot_tally *tally = plan->tallies; tally < plan->tallies + plan->input->silo_count; tally++) {
        tally->spare -= min_u32(tally->lent, tally->spare);
    }

    uint32_t count = list_gifts(plan);
    qsort(plan->gifts, count, sizeof plan->gifts[0], compare_gifts);
    for (uint32_t i = 0; i < count; i++) {
        plan->goals[pick_spare(plan, (uint32_t)(plan->gifts[i] >> 32))] = (uint32_t)plan->gifts[i];
    }
}

/* ---- the step towards the goals ---- */

static bool has_room_for_move(const struct slot_plan *plan, uint32_t holder, uint32_t goal)
{
    const struct home_plan_input *input = plan->input;
    const uint32_t leaving = plan->tallies[holder].leaving;
    return leaving < input->moves_from && (!input->is_paced || leaving < input->silos[holder].pace) &&
           plan->tallies[goal].arriving < input->moves_to;
}

/* Whether the slot might move to some silo, if that silo did not refuse its state. */
static bool is_kept_by_refusal(const struct slot_plan *plan, uint32_t index)
{
    const struct home_slot *slot = &plan->slots[index];
    const struct home_silo *holder = &plan->input->silos[plan->holders[index]];
    const enum home_rank wanted = plan->wanted[index];

    for (uint32_t i = 0; has_refused_state(slot) && i < plan->taker_count; i++) {
        const struct home_silo *taker = &plan->input->silos[plan->takers[i]];
        const bool is_candidate = holder->role == HOME_LEAVES || cost_of(taker, wanted) <= cost_of(holder, wanted);
        if (is_candidate && home_plan_is_refused(slot, holder, taker)) {
            return true;
        }
    }
    return false;
}

/* The slot's holder is gone. */
static void pass_slot_on(const struct slot_plan *plan, uint32_t index)
{
    struct home_slot *slot = &plan->slots[index];
    const uint32_t goal = plan->goals[index];
    const uint64_t heir = goal == plan->holders[index] ? 0 : plan->input->silos[goal].incarnation;
    const uint64_t previous = slot->holder != 0 ? slot->holder : slot->previous_holder;
    if (heir != slot->holder) {
        *slot = (struct home_slot){.holder = heir, .term = HOME_TERM_NEW, .previous_holder = previous};
    }
}

/* was_moving: a move of the slot runs, or this plan has ended it. Silos see that end before the next move begins. */
static void step_slot(struct slot_plan *plan, uint32_t index, bool was_moving)
{
    const struct home_silo *silos = plan->input->silos;
    struct home_slot *slot = &plan->slots[index];
    uint32_t holder = plan->holders[index], goal = plan->goals[index];

    if (slot->target == 0 && role_of(plan, holder) == HOME_GONE) {
        pass_slot_on(plan, index);
        return;
    }
    if (was_moving || plan->input->rests[index]) {
        return;
    }

    if (goal == holder && !is_kept_by_refusal(plan, index)) {
        /* The slot need not move any more. */
        slot->failure = MOVE_FAILURE_UNSPECIFIED;
        slot->is_from_storage = false;
    } else if (goal != holder && has_room_for_move(plan, holder, goal) &&
               !home_plan_is_refused(slot, &silos[holder], &silos[goal])) {
        plan->tallies[holder].leaving++;
        plan->tallies[goal].arriving++;
        home_slot_begin_move(slot, &silos[holder], &silos[goal]);
        slot->counts_for = 0;
        slot->is_pinned = false;
    }
}

qvt_status home_plan(const struct home_plan_input *input, struct home_slot slots[HOME_SLOTS])
{
    bool was_moving[HOME_SLOTS];
    struct slot_plan *plan = calloc(1, sizeof *plan + input->silo_count * sizeof plan->tallies[0]);
    if (plan == NULL) {
        return QVT_NO_MEMORY;
    }
    plan->input = input;
    plan->slots = slots;

    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        was_moving[slot] = slots[slot].target != 0;
        count_slot(plan, slot);
    }

    home_share_choose(input, slots, plan->wanted);
    list_takers(plan);
    find_slots_to_move(plan);
    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        if (!plan->is_settled[slot]) {
            spread_alike(plan, slot);
        }
    }
    balance(plan);

    for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
        step_slot(plan, slot, was_moving[slot]);
    }

    free(plan);
    return QVT_OK;
}
