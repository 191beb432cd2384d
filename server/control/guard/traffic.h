/* The table of the calls in the last 10 minutes. It has an entry for each actor type and version, or for each actor
 * type and build of a service. A rollout that starts takes its baseline from it, and charts and metrics show it. On a
 * store that trackers share, each of them also knows what the others counted. Times: store_monotonic_us. */
#ifndef QVT_SERVER_CONTROL_GUARD_TRAFFIC_H
#define QVT_SERVER_CONTROL_GUARD_TRAFFIC_H

#include "server/mirror/rollouts/rollout.h"
#include "server/record/table.h"
#include "server/control/exchange.h"
#include "server/control/guard/series.h"

/* The table has at most this many entries, of 12 KiB each. One team gets nine tenths of the room that the other
 * teams leave. */
#define TRAFFIC_ENTRIES_MAX 8192u

/* No report is spread over a longer time. So older points of a chart are final. */
#define TRAFFIC_SPAN_MAX_US INT64_C(60000000)

/* Says whose calls an entry has. Only the functions below make one. */
struct traffic_key {
    uint64_t hash;
};

/* Versions that compare as equal have the same key. */
struct traffic_key traffic_key_of_version(qvt_slice actor_type, const struct semver *version);
struct traffic_key traffic_key_of_build(qvt_slice actor_type, qvt_slice service, uint64_t build_key);

/* Returns the key of a rollout's target for one of its types, or the key of the version that the target replaces. A new
 * type replaces nothing, so that key finds no calls. */
struct traffic_key traffic_key_of_side(const rollout_message *rollout, const rollout_type_message *type,
                                       enum side side);

/* The names that a key is made from. With a service, the calls are those of its build, and the version is ignored. */
struct traffic_names {
    qvt_slice actor_type;
    qvt_slice version;
    qvt_slice service;
    qvt_slice build; /* the plain name, which other builds may have too */
    uint64_t build_key;
};

/* All calls that silos reported to one tracker for one entry. */
struct traffic_total {
    struct comparison_calls calls;
    int64_t since_us; /* when the first report began */
    int64_t until_us; /* when the last report ended */
    int64_t span_us;  /* how long the last report was */
};

enum { TRAFFIC_MINUTES = 10 };

struct traffic_minute {
    int64_t number; /* the minutes since the clock began */
    struct comparison_calls calls;
    uint32_t actors; /* the most actors that one round had */
};

/* The names of some entries, and the calls that silos reported to this tracker under these names. Builds with one name
 * share a counter. It lasts as long as one of their entries, so that a metric does not fall when another one goes. */
struct traffic_counter {
    uint64_t hash;
    uint32_t entries;
    struct comparison_calls calls;
    const char *actor_type;
    const char *version; /* empty for a build */
    const char *service; /* empty for a version, as is `build` */
    const char *build;
    char texts[];
};

/* An entry is forgotten after an hour without calls, or sooner if room is short. */
struct traffic_entry {
    struct traffic_key key;
    struct traffic_counter *names; /* NULL: the entry is known only from another tracker's baseline */
    uint64_t build_key;            /* 0: the entry is that of a version */
    uint8_t team;
    int64_t called_us; /* when this or another tracker last counted a call */
    int64_t woke_us;   /* when the first call was counted after a pause of TRAFFIC_SPAN_MAX_US */
    struct traffic_total own;
    struct series recent; /* the calls of all trackers, for charts */

    /* For baselines. In a round, each silo reports once. So the sum of a round is the number of all actors that are
     * called. */
    struct traffic_minute minutes[TRAFFIC_MINUTES]; /* the calls that this tracker has counted */
    int64_t first_us;                               /* `minutes` has the calls from this time on */
    int64_t round_us;                               /* when the round began */
    uint32_t round_actors;
    struct rollout_baseline others;
};

struct traffic {
    struct control_context context;
    struct table entries;       /* struct traffic_entry */
    struct table counters;      /* struct traffic_counter */
    struct table remote_totals; /* struct remote_total: what other trackers last published */
    uint32_t entries_by_team[SILO_TEAMS];
    struct exchange exchange;  /* exchanges the totals, for charts */
    struct exchange baselines; /* exchanges the sums of 10 minutes */
    bool has_changed;          /* an entry has had its first calls since the baselines were last published */
    int64_t forgot_us;         /* when traffic_forget was last called; wall clock */
    int64_t next_eviction_us;  /* the earliest time for the next search for entries to drop */
    int64_t since_us;          /* when counting began; all points begin a multiple of SERIES_INTERVAL_US later */
    int64_t lost_us;           /* when calls last found no room; INT64_MIN: never */
    int64_t heard_us;          /* when the other trackers were last heard */
    int64_t swept_us;
    int64_t delay_us;   /* the longest time that calls have lately needed to get here */
    int64_t delayed_us; /* when delay_us was measured */
};

/* Everything is borrowed. The traffic must stay until the replica is closed. */
void traffic_init(struct traffic *traffic, struct control_context context);
void traffic_deinit(struct traffic *traffic);

/* Drops idle entries and exchanges counts if that is due. traffic_deadline_us says when it is. */
void traffic_turn(struct traffic *traffic, int64_t now_us);
int64_t traffic_deadline_us(const struct traffic *traffic);

/* Forgets all calls, because the cluster was deleted or reset. */
void traffic_forget(struct traffic *traffic);

/* Counts what one silo reported. team: below SILO_TEAMS. actors: how many of the silo's actors were called. */
void traffic_add_report(struct traffic *traffic, const struct traffic_names *names, uint8_t team,
                        const struct verdict_report *report, uint32_t actors);

/* The entry is borrowed until the next traffic_turn or traffic_add_report. NULL: the key has no calls. */
const struct traffic_entry *traffic_find(const struct traffic *traffic, struct traffic_key key);

/* Goes through the entries that have names. Start with *cursor 0. NULL: there are no more. */
const struct traffic_entry *traffic_next(const struct traffic *traffic, size_t *cursor);

/* The calls of all trackers in the last 10 minutes, without an outage that is over. */
struct rollout_baseline traffic_baseline(const struct traffic *traffic, struct traffic_key key);

int64_t traffic_now_us(const struct traffic *traffic);

/* What to add to a time of this module to get that of the wall clock. */
int64_t traffic_to_wall_us(const struct traffic *traffic);

/* When the point with this time begins. It is never before counting began. */
int64_t traffic_align_us(const struct traffic *traffic, int64_t time_us);

/* The time from start_us until before end_us. */
struct traffic_period {
    int64_t start_us;
    int64_t end_us;
};

/* The last 10 minutes, without the newest points, whose reports are still on their way. Both ends are aligned. */
struct traffic_period traffic_recent(const struct traffic *traffic);

/* The time of the entry's newest calls: 15 s, or up to a minute if 15 s have too few calls for a comparison. The
 * entry may be NULL. */
struct traffic_period traffic_last_called(const struct traffic_entry *entry);

/* The calls of all trackers in the points that begin in the period, without latencies. The entry may be NULL. */
struct comparison_calls traffic_sum(const struct traffic_entry *entry, struct traffic_period period);

#endif
