#include "server/control/guard/losses.h"

#include <stdlib.h>

#include "base/minmax.h"

/* ---- sums ---- */

/* A silo is named if it loses calls at so many times the rate of the others. With less, it may only have more calls.
 * Test: silo_is_named_if_it_has_most_losses_at_three_times_the_rate. */
enum { NAMED_RATE_FACTOR = 3 };

struct loss_sum {
    struct minute_counts counts;
    const struct silo_view *worst; /* the silo with the most lost calls; NULL: none has lost any */
    struct minute_counts of_worst;
    uint32_t answering; /* how many of the silos should answer */
};

struct loss_sums {
    struct loss_sum unexplained; /* without the silos that drain, or that have a problem of their own */
    struct loss_sum living;
};

static void join_sum(struct loss_sum *sum, const struct loss_sum *more)
{
    sum->counts.ok += more->counts.ok;
    sum->counts.failed += more->counts.failed;
    sum->counts.unanswered += more->counts.unanswered;
    sum->counts.silences += more->counts.silences;
    sum->answering += more->answering;

    if (losses_count_lost(&more->of_worst) > losses_count_lost(&sum->of_worst)) {
        sum->worst = more->worst;
        sum->of_worst = more->of_worst;
    }
}

static void join_sums(struct loss_sums *sums, const struct loss_sums *more)
{
    join_sum(&sums->unexplained, &more->unexplained);
    join_sum(&sums->living, &more->living);
}

struct silo_search {
    const struct failing_silos *failing;
    uint64_t build_key; /* 0: silos of any build count */
    int64_t now_us;
    struct loss_sums sums;
};

static struct silo_search begin_search(const struct failing_silos *failing, uint64_t build_key)
{
    const int64_t now_us = store_monotonic_us(failing->calls->context.store);
    return (struct silo_search){.failing = failing, .build_key = build_key, .now_us = now_us};
}

static void add_silo(void *data, const struct silo_view *silo)
{
    struct silo_search *search = data;
    const bool is_of_build = search->build_key == 0 || mirror_silo_build_key(silo) == search->build_key;
    if (!is_of_build || !silo_lives(silo)) {
        return;
    }

    const struct minute_counts counts = silo_calls_of_minute(search->failing->calls, silo, search->now_us);
    const struct loss_sum sum = {
        .counts = counts, .worst = silo, .of_worst = counts, .answering = silo_should_answer(silo)};
    join_sum(&search->sums.living, &sum);
    if (silo_should_answer(silo) && failing_silos_find(search->failing, silo) == NULL) {
        join_sum(&search->sums.unexplained, &sum);
    }
}

static struct lossy_silo find_lossy_silo(const struct loss_sum *sum)
{
    const uint64_t lost = losses_count_lost(&sum->of_worst), calls = losses_count_all(&sum->of_worst);
    const uint64_t others_lost = losses_count_lost(&sum->counts) - lost;
    const uint64_t others_calls = losses_count_all(&sum->counts) - calls;
    if (lost <= others_lost || sum->answering == (uint32_t)silo_should_answer(sum->worst)) {
        return (struct lossy_silo){.silo = NULL};
    }

    const double rate = (double)lost / (double)calls;
    if (others_calls > 0 && rate < NAMED_RATE_FACTOR * ((double)others_lost / (double)others_calls)) {
        return (struct lossy_silo){.silo = NULL};
    }
    return (struct lossy_silo){sum->worst, sum->of_worst, .are_others_idle = others_calls == 0};
}

static struct build_losses read_sums(const struct loss_sums *sums)
{
    return (struct build_losses){sums->unexplained.counts, find_lossy_silo(&sums->unexplained).silo,
                                 find_lossy_silo(&sums->living)};
}

static const struct mirror *mirror_of(const struct failing_silos *failing)
{
    return replica_mirror(failing->calls->context.replica);
}

struct build_losses losses_of_build(const struct failing_silos *failing, const struct mirror_service *service,
                                    uint64_t build_key)
{
    struct silo_search search = begin_search(failing, build_key);
    mirror_visit_service_silos(mirror_of(failing), service, add_silo, &search);
    return read_sums(&search.sums);
}

/* ---- sums for actor types without a service ---- */

struct set_losses {
    const struct version_set *set;
    struct loss_sums sums;
};

struct set_search {
    const struct failing_silos *failing;
    struct shared_losses *shared;
    struct loss_sums sums;
};

static bool has_set(const void *losses, const void *set)
{
    return ((const struct set_losses *)losses)->set == set;
}

/* Without memory, the next type sums the set up again. */
static void share_sums(struct shared_losses *shared, const struct version_set *set, const struct loss_sums *sums)
{
    struct set_losses *losses = malloc(sizeof *losses);
    if (losses == NULL || table_reserve(&shared->of_sets, 1) != QVT_OK) {
        free(losses);
        return;
    }

    *losses = (struct set_losses){set, *sums};
    table_add(&shared->of_sets, table_hash_number((uintptr_t)set), losses);
}

static void add_set(void *data, const struct version_set *set)
{
    struct set_search *search = data;
    const struct set_losses *known =
        table_find(&search->shared->of_sets, table_hash_number((uintptr_t)set), has_set, set);
    if (known != NULL) {
        join_sums(&search->sums, &known->sums);
        return;
    }

    struct silo_search of_set = begin_search(search->failing, 0);
    version_set_visit_silos(set, add_silo, &of_set);
    share_sums(search->shared, set, &of_set.sums);
    join_sums(&search->sums, &of_set.sums);
}

/* A silo's counts are those of all its types. Nobody says which type an unanswered call was for, so each type gets a
 * part of those calls that matches its part of the reported ones. */
static struct minute_counts find_part_of_type(const struct minute_counts *of_silos,
                                              const struct comparison_calls *of_type)
{
    struct minute_counts part = {.ok = min_u64(of_silos->ok, of_type->ok),
                                 .failed = min_u64(of_silos->failed, of_type->failed)};

    const double share = (double)(part.ok + part.failed) / (double)max_u64(of_silos->ok + of_silos->failed, 1);
    part.unanswered = (uint64_t)(share * (double)of_silos->unanswered);
    part.silences = (uint64_t)(share * (double)of_silos->silences);
    return part;
}

struct build_losses losses_of_version(const struct failing_silos *failing, struct shared_losses *shared,
                                      qvt_slice actor_type, const struct semver *version,
                                      const struct comparison_calls *type_calls)
{
    struct set_search search = {.failing = failing, .shared = shared};
    mirror_visit_version_sets(mirror_of(failing), actor_type, version, add_set, &search);

    struct build_losses losses = read_sums(&search.sums);
    losses.counts = find_part_of_type(&losses.counts, type_calls);
    return losses;
}

void shared_losses_deinit(struct shared_losses *shared)
{
    table_release_all(&shared->of_sets, free);
}

/* ---- warnings ---- */

/* How many calls a build must lose in a minute, and what share of its calls. */
struct loss_threshold {
    uint64_t calls;
    double share;
};

/* Many services always fail a few calls. Test: warning_needs_20_lost_calls_and_a_tenth. */
static const struct loss_threshold TO_BEGIN = {20, 0.10};

/* With one threshold, the warning would come and go at a steady loss. Test: warning_ends_at_half_the_losses. */
static const struct loss_threshold TO_GO_ON = {10, 0.05};

/* A warning that nobody has asked about for so long is forgotten. */
#define WARNING_KEPT_US INT64_C(300000000)

struct warned_build {
    uint64_t key;
    int64_t warned_us;
};

static bool has_key(const void *build, const void *key)
{
    return ((const struct warned_build *)build)->key == *(const uint64_t *)key;
}

static void forget_old_warnings(struct loss_warnings *warnings, int64_t now_us)
{
    if (now_us - warnings->swept_us < WARNING_KEPT_US) {
        return;
    }
    warnings->swept_us = now_us;

    struct warned_build *build;
    for (size_t cursor = 0; (build = table_next(&warnings->warned, &cursor)) != NULL;) {
        if (now_us - build->warned_us >= WARNING_KEPT_US) {
            table_remove_at(&warnings->warned, &cursor);
            free(build);
        }
    }
}

/* Without memory, the warning ends at the threshold at which it began. */
static void remember_warning(struct loss_warnings *warnings, uint64_t key, int64_t now_us)
{
    struct warned_build *build = malloc(sizeof *build);
    if (build == NULL || table_reserve(&warnings->warned, 1) != QVT_OK) {
        free(build);
        return;
    }

    *build = (struct warned_build){key, now_us};
    table_add(&warnings->warned, table_hash_number(key), build);
}

/* If the silos report no calls, nobody knows what share the reports of callers are. */
static bool reaches(const struct minute_counts *counts, struct loss_threshold threshold, double tolerated)
{
    const uint64_t lost = losses_count_lost(counts);
    if (lost < threshold.calls || counts->ok + counts->failed == 0) {
        return false;
    }
    return (double)lost / (double)losses_count_all(counts) >= threshold.share + tolerated;
}

bool loss_warnings_judge(struct loss_warnings *warnings, uint64_t key, const struct minute_counts *counts,
                         double tolerated, int64_t now_us)
{
    forget_old_warnings(warnings, now_us);
    struct warned_build *warned = table_find(&warnings->warned, table_hash_number(key), has_key, &key);
    const bool warns = reaches(counts, warned == NULL ? TO_BEGIN : TO_GO_ON, tolerated);

    if (warns && warned == NULL) {
        remember_warning(warnings, key, now_us);
    } else if (warns) {
        warned->warned_us = now_us;
    } else if (warned != NULL) {
        table_remove(&warnings->warned, table_hash_number(key), warned);
        free(warned);
    }
    return warns;
}

void loss_warnings_deinit(struct loss_warnings *warnings)
{
    table_release_all(&warnings->warned, free);
}
