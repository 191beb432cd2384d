/* How long the slots of one actor type have been moving, and how long they rest after a move that was given up. Each replica
 * measures this for itself, from when it sees a move. Private to this folder. */
#ifndef QVT_SERVER_REPLICA_MOVE_TIMES_H
#define QVT_SERVER_REPLICA_MOVE_TIMES_H

#include "server/mirror/homes.h"

/* Start from {0}. */
struct move_times {
    struct move_time *slots; /* NULL while no slot moves or rests */
};

void move_times_deinit(struct move_times *times);

/* Compares the slots with those of the last call. Marks moves as overdue, and fills homes->scene.rests. Lowers *due_us to the
 * moment when time alone changes the result. NO_MEMORY. */
QVT_MUST_CHECK qvt_status move_times_follow(struct move_times *times, struct registry_homes *homes, int64_t overdue_us,
                                            int64_t now_us, int64_t *due_us);

#endif
