/* The calls of each actor type and version in the last 10 minutes, for charts and metrics. No decision depends on them. On a store
 * that trackers share, each of them also knows what the others counted. Times: store_monotonic_us. */
#ifndef QVT_SERVER_UPGRADE_TRAFFIC_H
#define QVT_SERVER_UPGRADE_TRAFFIC_H

#include "rules/verdict.h"
#include "server/record/table.h"
#include "server/upgrade/exchange.h"
#include "server/upgrade/series.h"

/* So many pairs of type and version are kept, in 9 KiB each. Further ones are not counted. */
#define TRAFFIC_VERSIONS_MAX 4096u

/* No report is spread over a longer time. So the points from before are final. */
#define TRAFFIC_SPAN_MAX_US INT64_C(60000000)

/* The calls that silos reported to one tracker for one version. */
struct traffic_count {
    struct comparison_calls calls;
    int64_t since_us; /* when the first report began */
    int64_t until_us; /* when the last one ended */
    int64_t span_us;  /* how long the last one was */
};

/* It is forgotten after an hour without calls. */
struct traffic_version {
    uint64_t key; /* baseline_key */
    const char *version;
    int64_t called_us; /* when this or another tracker last counted a call */
    struct traffic_count own;
    struct series recent; /* of all trackers */
    char actor_type[];
};

struct traffic {
    struct table versions; /* struct traffic_version */
    struct table sources;  /* struct source: what other trackers last told */
    struct exchange exchange;
    int64_t since_us; /* counting began; all points begin a multiple of SERIES_INTERVAL_US later */
    int64_t lost_us;  /* when there last was no room for calls; INT64_MIN: never */
    int64_t heard_us; /* when the other trackers were last heard */
    int64_t swept_us;
    int64_t delay_us;   /* the longest time that calls have lately needed to get here */
    int64_t delayed_us; /* when that was */
};

/* Everything is borrowed. The traffic must stay until the replica is closed. */
void traffic_init(struct traffic *traffic, struct replica *replica, struct store *store, const char *tracker);
void traffic_deinit(struct traffic *traffic);

void traffic_turn(struct traffic *traffic, int64_t now_us);
int64_t traffic_deadline_us(const struct traffic *traffic);

/* The history of the cluster has ended, and its calls with it. */
void traffic_forget(struct traffic *traffic);

/* Counts what one silo reported. text: the version as the silo wrote it. */
void traffic_note(struct traffic *traffic, qvt_slice actor_type, qvt_slice text, const struct semver *version,
                  const struct verdict_report *report);

/* By its baseline_key. Borrowed until the next turn. NULL: it has no calls. */
const struct traffic_version *traffic_find(const struct traffic *traffic, uint64_t key);

int64_t traffic_now_us(const struct traffic *traffic);

/* What to add to a time of this module to get that of the wall clock. */
int64_t traffic_to_wall_us(const struct traffic *traffic);

/* When the point with this time begins. It is never before counting began. */
int64_t traffic_align_us(const struct traffic *traffic, int64_t time_us);

/* A part of the time. Both ends are aligned. */
struct traffic_period {
    int64_t start_us;
    int64_t end_us;
};

/* The last 10 minutes, without the newest points, whose reports are still on their way. */
struct traffic_period traffic_recent(const struct traffic *traffic);

#endif
