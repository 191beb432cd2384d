/* Raises, confirms and clears a suspicion of votes.
 *
 * A slot votes with its first answer, so its vote stays bad after a trouble has ended. A suspicion therefore begins a
 * new round, in which all slots vote again. If the target's votes in a round are good, the suspicion is cleared. If they
 * are bad, the next round begins after some seconds.
 *
 * Only the rounds after the control's first vote can confirm the suspicion. Otherwise the target would be blamed for an
 * outage that ended before the control had users. If nothing decides in two minutes, the rollout asks. */
#include "rules/guard/vote_suspicion.h"

#include <math.h>

#include "base/utf8.h"

#define SECOND_US INT64_C(1000000)

/* ---- thresholds; their tests are in vote_suspicion_test.c ---- */

/* The rollout asks after this long, so that a control without users does not hold the step for ever. */
#define WAIT_MAX_US (120 * SECOND_US)

/* A round lasts at least ROUND_US, so that all proxies and trackers have a part in it. Each round lasts ROUND_GROWTH_US
 * longer than the one before, so that the numbers of the rounds last through an outage of hours. */
#define ROUND_US (3 * SECOND_US)
#define ROUND_GROWTH_US SECOND_US

/* The votes that raised the suspicion are evidence too. So fresh votes need only this log-likelihood ratio. */
#define FRESH_EVIDENCE (COMPARISON_EVIDENCE / 2.0)

/* At the end of the wait, this many good votes clear the suspicion. A small site may have no more. */
enum { LAST_VOTES_MIN = 2 };

/* The target must have this many times the control's unusual failures. So an outage that fails only some requests is
 * not blamed on the build that had less luck. */
enum { FAR_WORSE_RATIO = 3 };

/* ---- what the fresh votes show ---- */

static double rate_of(struct tally_share share)
{
    return share.all == 0 ? 0 : (double)share.bad / share.all;
}

static bool is_clearly_worse(struct tally_share share, struct tally_share other)
{
    return share.bad >= TALLY_FRESH_MIN && other.all >= TALLY_FRESH_MIN &&
           comparison_evidence(share.bad, share.all, other.bad, other.all) >= FRESH_EVIDENCE;
}

/* Whether the target's votes in the running round show half of the suspected trouble, or enough for a new suspicion. */
static bool is_round_bad(const struct tally_finding *suspected, const struct vote_suspicion_input *input)
{
    const double usual = rate_of(suspected->sides[SIDE_CURRENT]);
    const double excess = rate_of(input->tally->fresh.in_round[SIDE_TARGET]) - usual;
    const double tolerated = suspected->kind == VOTE_KIND_SLOW ? 0 : input->tolerated_failures;

    return excess > tolerated && excess >= fmin((rate_of(suspected->sides[SIDE_TARGET]) - usual) / 2, VOTE_EXCESS_MIN);
}

/* Whether the control has votes, and they show the suspected trouble too. */
static bool is_trouble_shared(const struct tally_finding *suspected, const struct tally_fresh *fresh)
{
    const struct tally_share *sides = fresh->with_control;
    if (sides[SIDE_CURRENT].bad == 0) {
        return false;
    }

    const double usual = rate_of(suspected->sides[SIDE_CURRENT]), control = rate_of(sides[SIDE_CURRENT]);
    const double target = rate_of(sides[SIDE_TARGET].all > 0 ? sides[SIDE_TARGET] : suspected->sides[SIDE_TARGET]);
    return target - control < VOTE_EXCESS_MIN ||
           (suspected->kind == VOTE_KIND_FAILED && target - usual < FAR_WORSE_RATIO * (control - usual));
}

/* The control needs a good vote in the running round too, because an outage may have come back since its last one. */
static bool does_control_confirm(const struct tally_finding *suspected, const struct tally_fresh *fresh)
{
    return is_clearly_worse(fresh->with_control[SIDE_TARGET], fresh->with_control[SIDE_CURRENT]) &&
           fresh->in_round[SIDE_CURRENT].bad < fresh->in_round[SIDE_CURRENT].all &&
           !is_trouble_shared(suspected, fresh);
}

/* ---- moves ---- */

static enum suspicion_move ask_operator(struct vote_suspicion *suspicion)
{
    struct tally_finding *finding = &suspicion->finding;
    finding->is_question = finding->is_unconfirmed = true;
    utf8_append(finding->text, sizeof finding->text, "; the old build had too few users at 100%% to confirm this");
    return SUSPICION_CONFIRMED;
}

static enum suspicion_move begin_round(struct vote_suspicion *suspicion)
{
    if (suspicion->round == UINT8_MAX) {
        suspicion->finding.is_question = suspicion->finding.is_unconfirmed = true;
        return SUSPICION_CONFIRMED;
    }

    suspicion->round++;
    return SUSPICION_RAISED;
}

static enum suspicion_move clear_suspicion(struct vote_suspicion *suspicion)
{
    *suspicion = (struct vote_suspicion){.round = suspicion->round};
    return SUSPICION_CLEARED;
}

/* ---- judging ---- */

static enum suspicion_move judge_fresh_votes(struct vote_suspicion *suspicion, struct vote_suspicion_memory *memory,
                                             const struct vote_suspicion_input *input)
{
    const struct tally_finding *suspected = &suspicion->finding;
    const struct tally_fresh *fresh = &input->tally->fresh;
    if (input->now_us - memory->round_since_us < ROUND_US + suspicion->round * ROUND_GROWTH_US) {
        return SUSPICION_UNCHANGED;
    }

    const bool is_bad = is_round_bad(suspected, input);
    if (is_bad && does_control_confirm(suspected, fresh)) {
        return SUSPICION_CONFIRMED;
    }
    if (!is_bad && is_clearly_worse(suspected->sides[SIDE_TARGET], fresh->in_round[SIDE_TARGET])) {
        return clear_suspicion(suspicion);
    }

    /* The step waits while both builds fail at an endpoint that worked before, because the release may be the cause. */
    const bool is_shared = is_trouble_shared(suspected, fresh);
    if (is_bad && is_shared && suspected->kind == VOTE_KIND_FAILED && suspected->sides[SIDE_CURRENT].all > 0) {
        memory->waits_since_us = input->now_us;
    }

    if (input->now_us - memory->waits_since_us >= WAIT_MAX_US) {
        if ((!is_bad && fresh->in_round[SIDE_TARGET].all >= LAST_VOTES_MIN) ||
            (is_shared && fresh->with_control[SIDE_CURRENT].all >= TALLY_FRESH_MIN)) {
            return clear_suspicion(suspicion);
        }
        return ask_operator(suspicion);
    }
    if (!is_bad) {
        return SUSPICION_UNCHANGED;
    }

    if (suspicion->control_round == 0 && fresh->in_round[SIDE_CURRENT].all > 0) {
        suspicion->control_round = suspicion->round;
    }
    return begin_round(suspicion);
}

static void update_times(struct vote_suspicion_memory *memory, const struct vote_suspicion *suspicion,
                         const struct vote_suspicion_input *input)
{
    if (!memory->is_suspected || input->is_frozen) {
        memory->waits_since_us = input->now_us;
    }
    if (!memory->is_suspected || !input->is_fallback_worse) {
        memory->spared_since_us = input->now_us;
    }
    if (suspicion->round != memory->round) {
        memory->round_since_us = input->now_us;
    }

    memory->is_suspected = tally_has_found(&suspicion->finding);
    memory->round = suspicion->round;
}

enum suspicion_move vote_suspicion_judge(struct vote_suspicion *suspicion, struct vote_suspicion_memory *memory,
                                         const struct vote_suspicion_input *input)
{
    const struct tally_finding *found = &input->tally->finding;
    const bool is_suspected = tally_has_found(&suspicion->finding);
    update_times(memory, suspicion, input);

    const bool is_spared = input->now_us - memory->spared_since_us > input->settle_us;
    if (is_suspected && (is_spared || input->tally->fresh.is_accepted)) {
        return clear_suspicion(suspicion);
    }
    if (input->is_fallback_worse) {
        return SUSPICION_UNCHANGED;
    }

    /* A fault replaces the suspicion of a change that may be meant. */
    if (tally_has_found(found) && (!is_suspected || (suspicion->finding.is_question && !found->is_question))) {
        *suspicion = (struct vote_suspicion){.finding = *found, .round = suspicion->round};
        return begin_round(suspicion);
    }

    if (is_suspected) {
        return judge_fresh_votes(suspicion, memory, input);
    }

    /* One user is too few for a control, so a regression asks at once. */
    suspicion->finding = input->tally->regression;

    /* A broken endpoint asks only at the step's end. Until then, it may recover, or more users may raise a suspicion. */
    if (input->is_time_over && tally_has_found(&input->tally->broken)) {
        suspicion->finding = input->tally->broken;
    }
    return tally_has_found(&suspicion->finding) ? SUSPICION_CONFIRMED : SUSPICION_UNCHANGED;
}
