/* Sums up the calls that a build has lost in the last minute, and decides whether the status warns of them. A call is
 * lost if it has failed or got no answer. Only the status reads this: it changes no rollout and no pick.
 *
 * The sums leave out the silos that failing_silos.h names, because those have a problem of their own. They also leave
 * out silos that drain or miss their heartbeats, because callers no longer go there. */
#ifndef QVT_SERVER_CONTROL_GUARD_LOSSES_H
#define QVT_SERVER_CONTROL_GUARD_LOSSES_H

#include "server/control/guard/failing_silos.h"

static inline uint64_t losses_count_lost(const struct minute_counts *counts)
{
    return counts->failed + counts->unanswered + counts->silences;
}

static inline uint64_t losses_count_all(const struct minute_counts *counts)
{
    return counts->ok + losses_count_lost(counts);
}

/* A silo that has most of a build's losses. It loses calls at three times the rate of the other silos, or these have no
 * calls. The only silo of a build is never named. */
struct lossy_silo {
    const struct silo_view *silo; /* NULL: there is none. Borrowed until the mirror changes */
    struct minute_counts counts;
    bool are_others_idle;
};

struct build_losses {
    struct minute_counts counts;
    const struct silo_view *silo; /* the lossy_silo among the silos of `counts`, or NULL */
    struct lossy_silo of_living;  /* the same among all living silos, also those that the sums leave out */
};

struct build_losses losses_of_build(const struct failing_silos *failing, const struct mirror_service *service,
                                    uint64_t build_key);

/* Actor types that share their silos also share these sums. Start from all zero. The mirror must not change until
 * shared_losses_deinit. */
struct shared_losses {
    struct table of_sets;
};

void shared_losses_deinit(struct shared_losses *shared);

/* The losses of a version whose silos have no service. type_calls: the calls of this actor type in the last minute. */
struct build_losses losses_of_version(const struct failing_silos *failing, struct shared_losses *shared,
                                      qvt_slice actor_type, const struct semver *version,
                                      const struct comparison_calls *type_calls);

/* The builds of which the status has warned lately. Start from all zero. */
struct loss_warnings {
    struct table warned;
    int64_t swept_us;
};

void loss_warnings_deinit(struct loss_warnings *warnings);

/* Whether the status warns of the build with this key. A warning ends at fewer losses than it begins, so this remembers
 * the answer. tolerated: the share of the calls that the policy lets fail. now_us: store_monotonic_us. */
bool loss_warnings_judge(struct loss_warnings *warnings, uint64_t key, const struct minute_counts *counts,
                         double tolerated, int64_t now_us);

#endif
