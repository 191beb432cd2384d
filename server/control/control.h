/* Moves the upgrades of one cluster on. It counts who asks for which version and how calls end, and it takes the
 * next steps of rollouts and drains. Every tracker of a cluster does so, and the log lets only one of them take each
 * step. */
#ifndef QVT_SERVER_CONTROL_CONTROL_H
#define QVT_SERVER_CONTROL_CONTROL_H

#include "server/control/calls.h"
#include "server/control/demand.h"
#include "server/control/drain.h"
#include "server/control/loads.h"
#include "server/control/past_moves.h"
#include "server/control/proxies.h"
#include "server/control/recordings.h"
#include "server/control/rollout.h"

struct upgrade;

struct upgrade_options {
    struct replica *replica;
    struct store *store;
    const char *tracker; /* the name of this tracker among those that share the store; outlives the upgrade */
    struct acks_source callers;
    struct drains_gate gate;
};

/* NO_MEMORY. */
QVT_MUST_CHECK qvt_status upgrade_new(struct upgrade **out, const struct upgrade_options *options);

/* Only after the replica was closed. NULL is fine. */
void upgrade_free(struct upgrade *upgrade);

/* Who asks for which version. Borrowed. */
struct demand *upgrade_demand(struct upgrade *upgrade);

/* How calls end. Borrowed. */
struct calls *upgrade_calls(struct upgrade *upgrade);
struct drains *upgrade_drains(struct upgrade *upgrade);

/* The mirror shows the change now. NULL: it was loaded anew. upgrade NULL is fine. */
void upgrade_note(struct upgrade *upgrade, const struct change *change);

/* Does what is due. */
void upgrade_turn(struct upgrade *upgrade, int64_t now_us);

/* When upgrade_turn must be called next, store_monotonic_us; INT64_MAX: never. */
int64_t upgrade_deadline_us(const struct upgrade *upgrade);

/* What takes the steps of rollouts. Borrowed. */
struct rollouts *upgrade_rollouts(struct upgrade *upgrade);

/* The traffic of rollouts. Borrowed. */
const struct recordings *upgrade_recordings(const struct upgrade *upgrade);

/* How busy the silos with homes are, and the last moves of their slots. Borrowed. */
struct loads *upgrade_loads(struct upgrade *upgrade);
struct proxies *upgrade_proxies(struct upgrade *upgrade);
const struct past_moves *upgrade_past_moves(const struct upgrade *upgrade);

#endif
