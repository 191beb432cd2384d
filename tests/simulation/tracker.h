/* A simulated tracker process. It runs the product's own API code, with a store_link as its store and the timeline as
 * its event loop. Faults can kill or suspend it. */
#ifndef QVT_TESTS_SIMULATION_TRACKER_H
#define QVT_TESTS_SIMULATION_TRACKER_H

#include "server/api/api.h"
#include "tests/simulation/store_link.h"

struct world;

struct tracker {
    struct world *world;
    unsigned index;
    char name[8];
    uint64_t process; /* The number of the current process. It grows with each start. */
    int64_t started_us;
    bool up;     /* A process exists. It may be suspended. */
    bool closed; /* api_close has finished. */
    struct store_link link;
    struct api *api;
    struct position head; /* The last known position of the mirror, which is the tracker's copy of the store. */
    int64_t wakes_us;     /* When the last suspension ends. Postponed events wait until then, even after faults_end. */
    struct event turn;
    struct event deadline;
    struct event restart;
};

/* Initializes a tracker that is down. tracker_deinit ends its process, if one runs. */
void tracker_init(struct tracker *tracker, struct world *world, unsigned index);
void tracker_deinit(struct tracker *tracker);

/* Starts a process. If one still runs, kills it and schedules the start for 500 ms later. */
void tracker_start(struct tracker *tracker);

/* Kills the process, as SIGKILL does, and restarts it after down_us. Does nothing if the tracker is down. */
void tracker_kill(struct tracker *tracker, int64_t down_us);

/* Suspends the process until until_us, as SIGSTOP does. Does nothing if the tracker is down. */
void tracker_suspend_until(struct tracker *tracker, int64_t until_us);

/* Returns whether the process runs and is not suspended. */
bool tracker_is_responsive(const struct tracker *tracker);

/* Updates tracker->head, and lets log_judge check the new position. Call it after the tracker's code has run. */
void tracker_check_mirror(struct tracker *tracker);

#endif
