/* The calls of each actor type and version in the last 10 minutes. A rollout that starts keeps those of the current version as its
 * baseline. On a store that trackers share, each of them also knows what the others counted. */
#ifndef QVT_SERVER_UPGRADE_BASELINE_H
#define QVT_SERVER_UPGRADE_BASELINE_H

#include "server/mirror/rollout.h"
#include "server/record/table.h"
#include "server/upgrade/exchange.h"

/* The calls of so many pairs of type and version are kept, in 2.5 KiB each. Further ones have no baseline. */
#define BASELINE_VERSIONS_MAX 8192u

struct baseline {
    struct table versions; /* struct baseline_version */
    struct exchange exchange;
    int64_t swept_us;
    int64_t forgot_us; /* when baseline_forget was last called; wall clock */
    bool has_news;     /* a version has had its first calls since the others were last told */
};

/* Everything is borrowed. The baseline must stay until the replica is closed. */
void baseline_init(struct baseline *baseline, struct replica *replica, struct store *store, const char *tracker);
void baseline_deinit(struct baseline *baseline);

void baseline_turn(struct baseline *baseline, int64_t now_us);
int64_t baseline_deadline_us(const struct baseline *baseline);

/* The history of the cluster has ended, and its calls with it. */
void baseline_forget(struct baseline *baseline);

/* A hash of both. Versions that compare as equal have the same one. */
uint64_t baseline_key(qvt_slice actor_type, const struct semver *version);

/* Counts what one silo reported. actors: how many of its actors were called. */
void baseline_note(struct baseline *baseline, qvt_slice actor_type, const struct semver *version,
                   const struct verdict_report *report, uint32_t actors);

struct rollout_baseline baseline_read(const struct baseline *baseline, qvt_slice actor_type,
                                      const struct semver *version);

#endif
