/* Bulk commands that a replica gives itself: expiry, suspicion, health, purge. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_BULK_COMMAND_H
#define QVT_SERVER_REPLICA_BULK_COMMAND_H

#include "server/replica/replica_state.h"

/* A bulk command with what its marks borrow from. */
struct bulk_command {
    struct replica *replica;
    bool *running; /* in the replica; cleared with the outcome */
    struct silo_mark *marks;
    struct image **images; /* of the marked silos, whose keys are their ids */
    size_t count;
};

/* Room for `capacity` marks. `running` is the replica's flag for this kind of command. NULL: out of memory. */
struct bulk_command *bulk_command_new(struct replica *replica, bool *running, size_t capacity);
void bulk_command_free(struct bulk_command *bulk);

/* A silo that is gone is left out. */
void bulk_command_add(struct bulk_command *bulk, const struct live_silo *live, bool value);

/* Hands the command over: it frees itself with its outcome, and what failed or did not fit is tried again. */
void bulk_command_submit(struct bulk_command *bulk, enum command_kind kind);

#endif
