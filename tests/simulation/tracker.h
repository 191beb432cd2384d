/* A replica process: the real API over a link to the shared store, with a loop of its own. It is killed, stopped and
 * started again. */
#ifndef QVT_TESTS_SIMULATION_TRACKER_H
#define QVT_TESTS_SIMULATION_TRACKER_H

#include "server/api/api.h"
#include "tests/simulation/store_link.h"

struct world;

struct tracker {
    struct world *world;
    unsigned index;
    char name[8];
    uint64_t process; /* counts its processes */
    int64_t started_us;
    bool up;
    bool closed;
    struct store_link link;
    struct api *api;
    struct position head; /* of its mirror, as last seen */
    int64_t wakes_us;     /* a stop has put its events off until then, even if the faults end earlier */
    struct event turn;
    struct event deadline;
    struct event restart;
};

void tracker_init(struct tracker *tracker, struct world *world, unsigned index);
void tracker_deinit(struct tracker *tracker);

/* Starts a process. It must be down. */
void tracker_start(struct tracker *tracker);

/* kill -9; it starts again after a while. Nothing if it is down. */
void tracker_kill(struct tracker *tracker, int64_t down_us);

/* SIGSTOP until then. */
void tracker_stop(struct tracker *tracker, int64_t until_us);

/* Whether it takes in messages now. */
bool tracker_is_responsive(const struct tracker *tracker);

/* After anything that may have moved its mirror: the rules about it. */
void tracker_check_mirror(struct tracker *tracker);

#endif
