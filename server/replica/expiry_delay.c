/* Why silos may expire later than their lease time says. There are three reasons:
 * - Expiry is paused, because too many silos lapsed at once. expiry_delay.h has the rule.
 * - A shared store does not answer, or refuses to renew leases (replica_is_degraded).
 * - The store has restarted all leases (store_renewed_us).
 *
 * When leases lapse, this file counts the expected, late and lapsed silos, and applies the rule. The start and the
 * end of a pause are changes in the log, so all replicas pause together. An expired silo for which there is no
 * memory is left out of the count. */
#include "server/replica/expiry_delay.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "server/mirror/rollouts/rollout_silos.h"
#include "server/mirror/rollouts/service.h"
#include "server/replica/commit.h"
#include "server/replica/expiry.h"
#include "server/replica/head_check.h"
#include "server/replica/replica_state.h"

/* ---- the rule ---- */

static int64_t window_us(const struct cluster_limits *limits)
{
    return 2 * (int64_t)limits->lease_default_ms * 1000;
}

static bool is_too_many(const struct cluster_limits *limits, uint32_t lapsed, uint32_t expected)
{
    return lapsed >= limits->preserve_silos && (uint64_t)lapsed * 100 > (uint64_t)expected * limits->preserve_percent;
}

enum lapse_verdict expiry_delay_decide(const struct cluster_limits *limits, const struct lapse_counts *counts)
{
    /* A silo that is only late here may have lapsed at the replica that began the pause. */
    bool may_be_too_many = is_too_many(limits, counts->lapsed + counts->late, counts->expected);
    if (counts->paused) {
        if (counts->paused_us >= limits->preserve_max_us) {
            return LAPSE_RESUME;
        }
        if (may_be_too_many) {
            return LAPSE_HOLD;
        }
        return counts->spared > 0 ? LAPSE_ENDING : LAPSE_RESUME;
    }
    if (is_too_many(limits, counts->lapsed, counts->expected)) {
        return LAPSE_PAUSE;
    }

    /* Silos that died together lapse one after the other, so the first must wait until the others are seen. The wait
     * is limited, because silos with slow heartbeats are late again and again. */
    if (may_be_too_many) {
        return counts->waited_us < window_us(limits) ? LAPSE_WAIT : LAPSE_EXPIRE;
    }
    return counts->spared > 0 ? LAPSE_ENDING : LAPSE_EXPIRE;
}

/* ---- silos that expired ---- */

/* Many silos expire in several changes. One count of all silos is enough for the changes that follow within this
 * time. */
#define JUDGED_US INT64_C(1000000)

/* An expired silo. It counts during a pause and in the window in which it lapsed, until its id registers again. */
struct lapse {
    struct list link;
    int64_t lapsed_us;
    uint8_t team;
    size_t id_len;
    char silo_id[];
};

void expiry_delay_init(struct expiry_delay *delay)
{
    *delay = (struct expiry_delay){.waiting_us = INT64_MAX};
    list_init(&delay->lapses);
}

static qvt_slice id_of(const struct lapse *lapse)
{
    return qvt_slice_make(lapse->silo_id, lapse->id_len);
}

static bool has_id(const void *item, const void *silo_id)
{
    return qvt_slice_equal(id_of(item), *(const qvt_slice *)silo_id);
}

static void forget_lapse(struct expiry_delay *delay, struct lapse *lapse)
{
    table_remove(&delay->ids, table_hash(id_of(lapse), 0), lapse);
    list_remove(&lapse->link);
    free(lapse);
}

static void forget_lapses(struct expiry_delay *delay, int64_t until_us)
{
    for (struct list *node = delay->lapses.next; node != &delay->lapses;) {
        struct lapse *lapse = LIST_ENTRY(node, struct lapse, link);
        node = node->next;
        if (lapse->lapsed_us <= until_us) {
            forget_lapse(delay, lapse);
        }
    }
}

void expiry_delay_deinit(struct expiry_delay *delay)
{
    forget_lapses(delay, INT64_MAX);
    table_deinit(&delay->ids);
}

void replica_forget_lapse(struct replica *replica, qvt_slice silo_id)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    struct lapse *lapse = table_find(&delay->ids, table_hash(silo_id, 0), has_id, &silo_id);
    if (lapse != NULL) {
        forget_lapse(delay, lapse);
    }
}

/* The start of the window that ends now. */
static int64_t window_began_us(const struct replica *replica)
{
    return replica_now_us(replica) - window_us(&replica->limits);
}

void replica_forget_old_lapses(struct replica *replica)
{
    forget_lapses(&replica->expiry_delay, window_began_us(replica));
}

static bool was_alive(const struct live_silo *live, int64_t at_us)
{
    return !live->leaving && !live->given_up && live->begun_us <= at_us && live_silo_end_us(live) > at_us;
}

void replica_record_lapse(struct replica *replica, const struct live_silo *live)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    replica_forget_lapse(replica, live_silo_id(live));
    if (!was_alive(live, window_began_us(replica)) || table_reserve(&delay->ids, 1) != QVT_OK) {
        return;
    }

    struct lapse *lapse = malloc(sizeof *lapse + live->id_len);
    if (lapse == NULL) {
        return;
    }
    lapse->lapsed_us = live_silo_end_us(live);
    lapse->team = live->team;
    lapse->id_len = live->id_len;
    memcpy(lapse->silo_id, live->silo_id, live->id_len);

    list_push_back(&delay->lapses, &lapse->link);
    table_add(&delay->ids, table_hash(id_of(lapse), 0), lapse);
}

/* ---- the pause ---- */

/* The store tells what is left of a lease in whole milliseconds. */
#define ROUNDING_US INT64_C(10000)

/* What is left of the lease that the silo got when the store restarted all leases. 0: the silo was heard since, or
 * there was no restart. */
static int64_t new_lease_left_us(const struct live_silo *live, int64_t renewed_us, int64_t now_us)
{
    bool was_heard = !live->assumed && live->heard_us > renewed_us + ROUNDING_US;
    if (renewed_us == 0 || was_heard || live->leaving) {
        return 0;
    }
    return longer_of(renewed_us + (int64_t)live->ttl_ms * 1000 - now_us, 0);
}

/* Whether the silo was not heard since the store restarted all leases. It may have been dead for long. */
static bool has_new_lease(const struct replica *replica, const struct live_silo *live)
{
    return new_lease_left_us(live, store_renewed_us(replica->log), replica_now_us(replica)) > 0;
}

void replica_begin_pause(struct replica *replica)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    int64_t now_us = replica_now_us(replica);
    replica_forget_old_lapses(replica);
    delay->paused_wall_us = mirror_counts(replica->mirror)->expiry_paused_since_us;
    delay->paused_us = now_us;
    replica_end_wait(replica);
    delay->members = (uint32_t)list_count(&delay->lapses, UINT32_MAX);

    size_t cursor = 0;
    struct live_silo *live;
    while ((live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        if (live_silo_is_late(live, now_us)) {
            replica_refresh(replica, live);
        }
        live->spared_until_us = INT64_MIN; /* a wait may have spared a silo that the pause does not protect */
        live->member = was_alive(live, window_began_us(replica));
        if (live->member) {
            delay->members++;
        }
    }

    replica_recheck_at(replica, now_us + RECHECK_US);
}

/* A replica that saw the pause begin does not use the wall clock, which may step. One that loads the pause has no
 * other clock for it. */
void replica_load_pause(struct replica *replica)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    replica_end_wait(replica); /* the loaded silos are not spared yet */

    int64_t since_us = mirror_counts(replica->mirror)->expiry_paused_since_us;
    if (since_us != delay->paused_wall_us) {
        int64_t ago_us = store_wall_us(replica->store) - since_us;
        delay->paused_wall_us = since_us;
        delay->paused_us = replica_now_us(replica) - longer_of(ago_us, 0);
    }
}

/* Whether the silo was only assumed to be heard, and the store says that less than `ms` of its lease is left. */
static bool has_less_lease_left(const struct replica *replica, const struct live_silo *live, uint32_t ms)
{
    return live->assumed && store_lease_remaining_ms(replica->log, live->incarnation) < ms;
}

/* Whether a heartbeat of the silo is missing, as a pause sees it. A lease that the store has restarted is no sign of
 * life. */
static bool is_silent_in_pause(const struct replica *replica, const struct live_silo *live, int64_t now_us)
{
    return live_silo_is_late(live, now_us) || has_less_lease_left(replica, live, live->ttl_ms / 2) ||
           has_new_lease(replica, live);
}

void replica_end_pause(struct replica *replica)
{
    int64_t now_us = replica_now_us(replica);
    size_t cursor = 0;
    struct live_silo *live;
    forget_lapses(&replica->expiry_delay, INT64_MAX);
    replica->expiry_delay.is_ending = false;

    while ((live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        if (live_silo_is_late(live, now_us)) {
            replica_refresh(replica, live);
        }
        live->given_up = is_silent_in_pause(replica, live, now_us);
        live->spared_until_us = INT64_MIN;
    }

    replica_recheck_at(replica, now_us);
}

/* ---- which silos a delay protects ---- */

/* Whether the silo expires even during a pause. Actors that stop without a lease run nowhere until their silo is
 * DEAD. Also, a pause must not hide the crashes of a rollout's target, or the dead silos of other teams than the one
 * that caused it. */
static bool cannot_wait(const struct replica *replica, const struct live_silo *live)
{
    const struct mirror *mirror = replica->mirror;
    const struct silo_view *silo = replica_find_silo(replica, live);
    uint8_t silent_team = replica->expiry_delay.silent_team;
    return mirror_silo_homed(silo) == HOMED_STOP || (silent_team != 0 && live->team != silent_team) ||
           (silo != NULL && mirror_counts(mirror)->expiry_paused && mirror_target_is_to_blame(mirror, silo));
}

bool replica_has_delay_exceptions(const struct replica *replica)
{
    const struct expiry_delay *delay = &replica->expiry_delay;
    return mirror_has_homes(replica->mirror) || mirror_has_type_states(replica->mirror) ||
           mirror_has_services(replica->mirror) || delay->silent_team != 0 || delay->is_ending;
}

bool replica_expires_despite_delay(const struct replica *replica, const struct live_silo *live,
                                   enum lapse_verdict verdict)
{
    const bool is_spared = live->spared_until_us > replica_now_us(replica);
    return !is_spared && (verdict == LAPSE_ENDING || cannot_wait(replica, live));
}

/* Spares each silent silo that the pause or the wait protects now, for one of its lease times.
 *
 * A delay that is ending spares silos anew only if too many have lapsed again. Late silos are not enough for that,
 * because silos with slow heartbeats are late again and again. */
static void spare_silent_silos(struct replica *replica, const struct lapse_counts *counts)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    const int64_t now_us = replica_now_us(replica);
    if (is_too_many(&replica->limits, counts->lapsed, counts->expected)) {
        delay->is_ending = false;
    }

    size_t cursor = 0;
    struct live_silo *live;
    while (!delay->is_ending && (live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        if (is_silent_in_pause(replica, live, now_us) && !cannot_wait(replica, live)) {
            live->spared_until_us = now_us + (int64_t)live->ttl_ms * 1000;
        }
    }
}

static uint32_t count_spared_silos(const struct replica *replica)
{
    const int64_t now_us = replica_now_us(replica);
    uint32_t count = 0;
    size_t cursor = 0;
    const struct live_silo *live;
    while ((live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        count += live->spared_until_us > now_us && is_silent_in_pause(replica, live, now_us);
    }
    return count;
}

void replica_end_wait(struct replica *replica)
{
    replica->expiry_delay.waiting_us = INT64_MAX;
    replica->expiry_delay.is_ending = false;
}

/* ---- counting ---- */

struct team_counts {
    uint32_t expected;
    uint32_t silent; /* lapsed or late */
};

/* Returns the team that alone makes the silent silos too many; 0: there is none. */
static uint8_t find_silent_team(const struct cluster_limits *limits, const struct team_counts teams[SILO_TEAMS])
{
    struct team_counts all = teams[0];
    unsigned most = 1;
    for (unsigned team = 1; team < SILO_TEAMS; team++) {
        all.expected += teams[team].expected;
        all.silent += teams[team].silent;
        if (teams[team].silent > teams[most].silent) {
            most = team;
        }
    }

    bool are_others_well = !is_too_many(limits, all.silent - teams[most].silent, all.expected - teams[most].expected);
    return are_others_well && teams[most].silent >= limits->preserve_silos ? (uint8_t)most : 0;
}

/* Adds an expected silo to the counts of the cluster and of its team. */
static void count_expected_silo(const struct replica *replica, const struct live_silo *live, int64_t now_us,
                                struct lapse_counts *counts, struct team_counts *team)
{
    bool lapsed = live_silo_end_us(live) <= now_us || (counts->paused && has_less_lease_left(replica, live, 1));
    bool late = live_silo_is_late(live, now_us) || has_less_lease_left(replica, live, live->ttl_ms / 2) ||
                (counts->paused && has_new_lease(replica, live));

    team->expected++;
    if (!counts->paused) { /* a pause keeps the number with which it began */
        counts->expected++;
    }

    if (lapsed) {
        counts->lapsed++;
        team->silent++;
    } else if (late) {
        counts->late++;
        team->silent++;
    }
}

/* Counts the expected, late and lapsed silos, and sets silent_team. */
static struct lapse_counts count_silos(struct replica *replica, bool paused)
{
    struct team_counts teams[SILO_TEAMS] = {{0, 0}};
    struct expiry_delay *delay = &replica->expiry_delay;
    int64_t now_us = replica_now_us(replica);
    int64_t began_us = window_began_us(replica);
    if (!paused) {
        replica_forget_old_lapses(replica);
    }

    uint32_t expired = 0;
    for (struct list *node = delay->lapses.next; node != &delay->lapses; node = node->next) {
        struct team_counts *team = &teams[LIST_ENTRY(node, struct lapse, link)->team];
        team->expected++;
        team->silent++;
        expired++;
    }

    struct lapse_counts counts = {
        .expected = paused ? delay->members : expired,
        .lapsed = expired,
        .paused = paused,
        .paused_us = now_us - delay->paused_us,
        .waited_us = delay->waiting_us == INT64_MAX ? 0 : now_us - delay->waiting_us,
    };

    size_t cursor = 0;
    struct live_silo *live;
    while ((live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        if (paused || live_silo_is_late(live, now_us)) {
            replica_refresh(replica, live);
        }
        if ((paused && live->member && !live->leaving) || (!paused && was_alive(live, began_us))) {
            count_expected_silo(replica, live, now_us, &counts, &teams[live->team]);
        }
    }

    delay->silent_team = find_silent_team(&replica->limits, teams);
    return counts;
}

/* Counts silos as lapsed that were heard here, but whose leases the store reports as over. They would expire too. */
static void count_unconfirmed_silos(struct replica *replica, const uint64_t *incarnations, size_t count,
                                    struct lapse_counts *counts)
{
    int64_t now_us = replica_now_us(replica);
    for (size_t i = 0; i < count; i++) {
        const struct live_silo *live = live_silos_find(&replica->live_silos, incarnations[i]);
        if (live != NULL && live_silo_end_us(live) > now_us && was_alive(live, window_began_us(replica))) {
            counts->lapsed++;
            if (live_silo_is_late(live, now_us)) {
                counts->late--;
            }
        }
    }
}

size_t replica_count_judged(const struct replica *replica)
{
    const struct expiry_delay *delay = &replica->expiry_delay;
    bool holds = delay->judged > 0 && replica_now_us(replica) - delay->judged_us < JUDGED_US &&
                 !mirror_counts(replica->mirror)->expiry_paused;
    return holds ? delay->judged : 0;
}

enum lapse_verdict replica_judge_lapsed(struct replica *replica, const uint64_t *incarnations, size_t count,
                                        size_t strays)
{
    struct expiry_delay *delay = &replica->expiry_delay;
    bool paused = mirror_counts(replica->mirror)->expiry_paused;
    if (count > 0 && count <= replica_count_judged(replica)) {
        delay->judged -= count;
        return LAPSE_EXPIRE;
    }

    struct lapse_counts counts = count_silos(replica, paused);
    if (paused) {
        spare_silent_silos(replica, &counts);
    } else {
        count_unconfirmed_silos(replica, incarnations, count, &counts);
    }
    counts.spared = count_spared_silos(replica);

    const enum lapse_verdict verdict = expiry_delay_decide(&replica->limits, &counts);
    if (verdict == LAPSE_WAIT) {
        delay->waiting_us = earlier_of(delay->waiting_us, replica_now_us(replica));
        spare_silent_silos(replica, &counts);
    } else if (verdict == LAPSE_ENDING) {
        delay->is_ending = true;
    } else if (!paused) {
        replica_end_wait(replica);
    }

    size_t expired = replica->limits.bulk_silos + strays;
    delay->judged = verdict == LAPSE_EXPIRE && count > expired ? count - expired : 0;
    delay->judged_us = replica_now_us(replica);
    return verdict;
}

/* ---- why silos expire late ---- */

/* Returns how long the longest of the restarted leases still lasts. Usually all are over, and the silos are not
 * searched. */
static int64_t longest_new_lease_us(const struct replica *replica)
{
    int64_t renewed_us = store_renewed_us(replica->log);
    int64_t now_us = replica_now_us(replica);
    if (renewed_us == 0 || now_us - renewed_us > (int64_t)replica->live_silos.longest_ttl_ms * 1000) {
        return 0;
    }

    int64_t longest_us = 0;
    size_t cursor = 0;
    const struct live_silo *live;
    while ((live = table_next(&replica->live_silos.table, &cursor)) != NULL) {
        longest_us = longer_of(longest_us, new_lease_left_us(live, renewed_us, now_us));
    }
    return longest_us;
}

struct replica_expiry_delay replica_expiry_delay(const struct replica *replica)
{
    if (replica_is_degraded(replica)) {
        return (struct replica_expiry_delay){EXPIRY_DELAY_STORE_SILENT, 0};
    }
    if (mirror_counts(replica->mirror)->expiry_paused) {
        int64_t left_us = replica->expiry_delay.paused_us + replica->limits.preserve_max_us - replica_now_us(replica);
        return (struct replica_expiry_delay){EXPIRY_DELAY_SILENT_SILOS, longer_of(left_us, 0)};
    }

    int64_t left_us = longest_new_lease_us(replica);
    return (struct replica_expiry_delay){left_us > 0 ? EXPIRY_DELAY_NEW_LEASES : EXPIRY_DELAY_NONE, left_us};
}

int64_t replica_renewed_us(const struct replica *replica)
{
    return store_renewed_us(replica->log);
}
