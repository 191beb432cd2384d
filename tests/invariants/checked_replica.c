/* Checks the invariants of the commit path after each turn, and after the store has answered an append or a
 * confirmation. */
#include "server/replica/invariants.h"
#include "server/replica/replica_state.h"
#include "tests/invariants/report.h"

/* The linker's --wrap gives these names. */
void __real_replica_leave(struct replica *replica);
void __wrap_replica_leave(struct replica *replica);
void __real_replica_turn(struct replica *replica);
void __wrap_replica_turn(struct replica *replica);

/* The outermost call ends a step, and may free the replica. */
void __wrap_replica_leave(struct replica *replica)
{
    if (replica->depth == 1) {
        invariants_report(commit_check_invariants(replica));
    }
    __real_replica_leave(replica);
}

/* The turn's own call of replica_leave stays within replica.c, so the linker does not wrap it. */
void __wrap_replica_turn(struct replica *replica)
{
    replica_enter(replica);
    __real_replica_turn(replica);
    __wrap_replica_leave(replica);
}
