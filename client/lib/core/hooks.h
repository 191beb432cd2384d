/* How an optional part of the library takes part in the silo's registration and heartbeats. The core knows such a part
 * only by these functions. There are two parts: the homes (qvt_client.homes), and the activity (facts.activity). */
#ifndef QVT_CLIENT_LIB_CORE_HOOKS_H
#define QVT_CLIENT_LIB_CORE_HOOKS_H

#include "qvt/activity.h"
#include "client/lib/codec/silo_messages.h"
#include "client/lib/core/actor_calls.h"

/* The actors of a silo, as a heartbeat reports them. */
struct silo_load {
    qvt_activity_totals totals;
    bool is_empty; /* the silo drains and has no actors left */
};

/* Embedded in the part. The functions run on the loop thread. */
struct hooks {
    /* Both parts set these two. The first one adds the calls that ended or hang to the client's counts, before each
     * report. now_ms: coarse_now_ms. */
    void (*add_to_report)(struct hooks *hooks, struct call_counts *counts, int64_t now_ms);
    void (*add_to_heartbeat)(struct hooks *hooks, struct silo_load *load);

    /* Only the activity counts calls by itself. The core sets the hang time and the rollout in these counts, and takes
     * what is left in them when the activity is replaced. */
    struct call_counts *counts;
    /* Only the activity sets this too. As facts_add_answer. Any thread. */
    bool (*add_answer)(struct hooks *hooks, const struct actor_call *call);

    /* Only the homes set the rest. This one may refuse versions before they are sent: INVALID_ARGUMENT. */
    qvt_status (*check_versions)(struct hooks *hooks, const struct version_set *versions, qvt_error *error);
    /* Appends fields to the HeartbeatRequest. NO_MEMORY. */
    qvt_status (*append_to_heartbeat)(struct hooks *hooks, struct buf *request);
    /* Fills in what each write of the silo says of its homes. */
    void (*add_to_write)(struct hooks *hooks, struct silo_homes *out);
    /* Called after add_to_write, and may append fields to the RegisterSiloRequest. NO_MEMORY. */
    qvt_status (*add_to_registration)(struct hooks *hooks, struct silo_homes *out, struct buf *request);
    /* The tracker answered a registration or a heartbeat that was sent at sent_us. An error counts as if the tracker
     * had answered with it, so NOT_FOUND makes the silo register again. */
    qvt_status (*registered)(struct hooks *hooks, const struct silo_grant *grant, int64_t sent_us, qvt_error *error);
    qvt_status (*renewed)(struct hooks *hooks, const struct silo_heartbeat_answer *answer, int64_t sent_us,
                          qvt_error *error);
};

#endif
