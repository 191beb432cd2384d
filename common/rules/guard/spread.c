/* Keeps a few users from deciding a rollout.
 *
 * The sums of calls treat each call as independent evidence. But a user with damaged data or a slow line has many bad
 * calls, whichever build answers. So the target's times and repeated failures count only if that trouble is widespread
 * among its users. Even then, a user who has it far more often than the others is left out.
 *
 * The current build loses the times of such a user too, because they would hide a slow target. It keeps all
 * failures, because the target would otherwise look worse in an outage of both. */
#include "rules/guard/spread.h"

#include <string.h>

/* ---- thresholds; their tests are in voter_test.c ---- */

/* A trouble needs this many users to be widespread. So one user's failures stop no build, and neither do the slow lines
 * of four users. */
enum { FAILING_USERS_MIN = 2, SLOW_USERS_MIN = 5 };

/* A trouble is usual for this long after a user of the current build has had it. Some users of a good target will have
 * a usual trouble too, so the two numbers above are not enough for it. */
enum { USUAL_S = 3600 };

/* A usual trouble is widespread if this share of the target's users has it. So an outage of both builds counts in full.
 * So does a rise of failures that every busy user meets now and then. */
#define USERS_SHARE_MIN 0.5

/* A usual trouble is also widespread if the target has clearly more users with it, by this log-likelihood ratio. So a
 * build that fails for a tenth of many users is stopped. */
#define USERS_EVIDENCE_MIN 3

/* The users of the last RECENT_S seconds are also counted alone. So users who have left do not hide a late fault.
 * Only they count for a trouble that is not usual, because a long wait would otherwise collect enough users by
 * chance. */
enum { RECENT_S = 60 };

/* Another id is a new user of its slot if the slot has had no call for this long. So a slot does not collect the
 * troubles of many visitors, and two users who take turns count as one. */
enum { SLOT_REUSE_S = 15 };

/* If the target has served nobody for this long, two users with failures may be the first ones of an outage. */
enum { SERVING_S = 10 };

/* From this many recent users on, the target's failures are left to the votes, which can make a finding of them and can
 * tell an outage of both builds. Test: failures_are_a_regression_for_up_to_four_users. */
enum { OUTAGE_USERS_MIN = COMPARISON_BAD_MIN };

/* A user is an outlier with OUTLIER_FACTOR times the others' share of bad calls, and OUTLIER_FACTOR times as many bad
 * calls as the others who have any, plus OUTLIER_SPARE_CALLS. So one user who repeats a bad request stops no rollout on
 * a site where everybody has a bad call now and then. Tests: a_user_may_add_three_times_the_failures_of_the_others,
 * a_busy_user_is_an_outlier_only_with_three_times_the_share_of_failures. */
enum { OUTLIER_FACTOR = 3, OUTLIER_SPARE_CALLS = 2 };

void spread_reset(struct spread *spread)
{
    memset(spread->sides, 0, sizeof spread->sides);
    memset(spread->is_widespread, 0, sizeof spread->is_widespread);
    spread->first_served_slot = 0;
    spread->second_served_slot = 0;
}

/* ---- which troubles are widespread ---- */

static void count_recent_users(uint32_t out[SPREAD_TROUBLES], const struct spread_side *side, uint32_t now_s)
{
    for (const struct spread_user *user = side->slots; user < side->slots + VOTES_SLOTS; user++) {
        for (size_t trouble = 0; now_s - user->seen_s <= RECENT_S && trouble < SPREAD_TROUBLES; trouble++) {
            out[trouble] += user->calls[trouble] > 0;
        }
    }
}

/* In the next functions, `target` and `current` have the number of users with each trouble. */
static bool has_enough_users(const uint32_t *target, size_t trouble)
{
    return target[trouble] >= (trouble == SPREAD_FAILURE ? FAILING_USERS_MIN : SLOW_USERS_MIN);
}

/* If clearly more users have some latency, the longer ones are part of the same trouble. */
static bool has_clearly_more_users(const uint32_t *target, const uint32_t *current, size_t trouble)
{
    const size_t first = trouble == SPREAD_FAILURE ? SPREAD_FAILURE : SPREAD_ANY_CALL;
    for (size_t i = first; i <= trouble; i++) {
        if (comparison_evidence(target[i], target[SPREAD_ANY_CALL], current[i], current[SPREAD_ANY_CALL]) >=
            USERS_EVIDENCE_MIN) {
            return true;
        }
    }
    return false;
}

static bool has_half_of_users(const uint32_t *target, size_t trouble)
{
    return has_enough_users(target, trouble) && target[trouble] >= USERS_SHARE_MIN * target[SPREAD_ANY_CALL];
}

static bool has_many_users(const uint32_t *target, const uint32_t *current, size_t trouble)
{
    return has_half_of_users(target, trouble) ||
           (has_enough_users(target, trouble) && has_clearly_more_users(target, current, trouble));
}

static bool may_be_outage(const struct spread *spread, const uint32_t *recent, uint32_t now_s)
{
    if (spread->first_served_slot == 0 || recent[SPREAD_FAILURE] >= OUTAGE_USERS_MIN) {
        return true;
    }
    return has_half_of_users(recent, SPREAD_FAILURE) ||
           (has_enough_users(recent, SPREAD_FAILURE) && now_s >= spread->serves_until_s);
}

void spread_update(struct spread *spread, uint32_t now_s)
{
    const uint32_t *current = spread->sides[SIDE_CURRENT].users, *target = spread->sides[SIDE_TARGET].users;
    uint32_t recent[SPREAD_TROUBLES] = {0};
    count_recent_users(recent, &spread->sides[SIDE_TARGET], now_s);

    for (size_t trouble = 0; trouble < SPREAD_TROUBLES; trouble++) {
        /* If the current build has no users, as in a single step of 100 %, nothing shows how many are usual. */
        const bool is_usual = now_s < spread->usual_until_s[trouble] && current[SPREAD_ANY_CALL] > 0;
        spread->is_widespread[trouble] = (!is_usual && has_enough_users(recent, trouble)) ||
                                         has_many_users(target, current, trouble) ||
                                         has_many_users(recent, current, trouble);
    }
    spread->may_be_outage = may_be_outage(spread, recent, now_s);
}

/* ---- calls ---- */

void spread_add_success(struct spread *spread, uint16_t slot, uint32_t now_s)
{
    spread->serves_until_s = now_s + SERVING_S;

    if (spread->first_served_slot == 0) {
        spread->first_served_slot = slot + 1u;
    } else if (spread->second_served_slot == 0 && spread->first_served_slot != slot + 1u) {
        spread->second_served_slot = slot + 1u;
    }
}

static bool has_served_others(const struct spread *spread, uint16_t slot)
{
    return spread->second_served_slot != 0 ||
           (spread->first_served_slot != 0 && spread->first_served_slot != slot + 1u);
}

static void add_trouble(struct spread *spread, struct spread_user *user, size_t trouble, enum side side)
{
    spread->sides[side].users[trouble] += user->calls[trouble] == 0;
    spread->sides[side].calls[trouble]++;
    user->calls[trouble]++;

    if (side == SIDE_CURRENT) {
        spread->usual_until_s[trouble] = user->seen_s + USUAL_S;
    }
}

static bool is_outlier(const struct spread_side *side, const struct spread_user *user, size_t trouble)
{
    const double own_bad = user->calls[trouble], own_calls = user->calls[SPREAD_ANY_CALL];
    const double other_bad = (double)side->calls[trouble] - own_bad;
    const double other_calls = (double)side->calls[SPREAD_ANY_CALL] - own_calls;

    const bool has_larger_share = own_bad * other_calls > OUTLIER_FACTOR * other_bad * own_calls;
    const bool has_more = (own_bad - OUTLIER_SPARE_CALLS) * side->users[trouble] > OUTLIER_FACTOR * other_bad;
    return has_larger_share && has_more;
}

static bool is_same_user(struct spread_identity a, struct spread_identity b)
{
    return a.id_hash == b.id_hash || (a.pin_time != 0 && a.pin_time == b.pin_time);
}

bool spread_add_call(struct spread *spread, const struct vote *vote, struct spread_identity identity, enum side side,
                     uint32_t now_s)
{
    struct spread_side *build = &spread->sides[side];
    struct spread_user *user = &build->slots[vote->slot];
    if (!is_same_user(user->identity, identity) && now_s - user->seen_s >= SLOT_REUSE_S) {
        *user = (struct spread_user){.seen_s = 0};
    }
    user->identity = identity;
    user->seen_s = now_s;
    add_trouble(spread, user, SPREAD_ANY_CALL, side);

    if (vote->kind == VOTE_KIND_FAILED) {
        add_trouble(spread, user, SPREAD_FAILURE, side);
        const bool is_first = user->calls[SPREAD_FAILURE] == 1;
        const bool is_shared = spread->is_widespread[SPREAD_FAILURE] && !is_outlier(build, user, SPREAD_FAILURE);
        return side == SIDE_CURRENT || is_first || is_shared || !has_served_others(spread, vote->slot);
    }
    if (vote->time_ms == 0) {
        return true;
    }

    const size_t bucket = comparison_bucket_of(vote->time_ms);
    for (size_t trouble = SPREAD_ANY_CALL + 1; trouble <= bucket; trouble++) {
        add_trouble(spread, user, trouble, side);
    }
    return (side == SIDE_CURRENT || spread->is_widespread[bucket]) && !is_outlier(build, user, bucket);
}
