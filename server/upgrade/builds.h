/* Submits COMMAND_FOLLOW_BUILDS when silos that are registered already may need a rollout or a current version. A
 * registration itself needs no such command: server/propose/build.c follows it in the same change. */
#ifndef QVT_SERVER_UPGRADE_BUILDS_H
#define QVT_SERVER_UPGRADE_BUILDS_H

#include "server/mirror/rollout.h"
#include "server/replica/replica.h"

struct builds {
    struct replica *replica;
    struct store *store;
    const struct rollout_witness *witness;
    int64_t due_us; /* store_monotonic_us; INT64_MAX: there is nothing to catch up on */
    bool is_busy;   /* a command is under way */
};

/* Everything is borrowed. The builds must stay until the replica is closed. */
void builds_init(struct builds *builds, struct replica *replica, struct store *store,
                 const struct rollout_witness *witness);

/* The mirror shows the change now. NULL: it was loaded anew. */
void builds_note(struct builds *builds, const struct change *change);

void builds_turn(struct builds *builds, int64_t now_us);
int64_t builds_deadline_us(const struct builds *builds);

#endif
