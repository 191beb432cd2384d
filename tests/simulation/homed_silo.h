/* A silo with homes, which means that the tracker assigns each slot (a group of actors) to exactly one silo. The silo
 * runs the real actor host of libqvt (client/lib/host/homes/host.h). This module replaces the threads and sockets
 * around that host. */
#ifndef QVT_TESTS_SIMULATION_HOMED_SILO_H
#define QVT_TESTS_SIMULATION_HOMED_SILO_H

#include "client/lib/host/homes/host.h"
#include "tests/simulation/call.h"

#define HOMED_TYPE "A"

struct homed_silo {
    struct world *world;
    struct watch_client *watch;
    struct clock clock;
    struct host *host;       /* NULL while no process runs. */
    uint64_t process;        /* Identifies the process among the processes of all silos. */
    struct call_args self;   /* The id, instance, version and incarnation that each request carries. */
    uint8_t predecessor[16]; /* The instance id of the previous process. */
    bool is_registered;
    bool is_leaving;
    unsigned endpoint;         /* The index of the tracker that the silo calls. */
    int64_t stopped_until_us;  /* The process is suspended until this time. */
    int64_t isolated_until_us; /* The silo cannot reach other silos until this time. */
    struct buf ends;           /* The encoded moves for the next EndMovesRequest. */
    struct call *call;         /* The registration, heartbeat or unregistration in flight, or NULL. */
    struct event next_call;    /* Sends the next such call, and starts a process first if none runs. */
    struct event work;         /* Lets the host run its actors. */
};

/* Initializes a silo that starts by itself within 6 s. world->watches[index] must be initialized first. */
void homed_silo_init(struct homed_silo *silo, struct world *world, unsigned index);

/* Ends the process without unregistering it. A new process starts after down_us. */
void homed_silo_kill(struct homed_silo *silo, int64_t down_us);

/* Injects a random fault: kills the silo, suspends it, or cuts it off from the other silos. */
void homed_silo_harm(struct homed_silo *silo);

/* Returns whether the silo has a process that is not suspended. */
bool homed_silo_is_responsive(const struct homed_silo *silo);

/* Schedules the host's pending work to run within 20 ms. `silo` is a struct homed_silo. */
void homed_silo_wake(void *silo);

/* ---- implemented in peer_network.c ---- */

/* Sends a chunk to the silo with the incarnation `target`, as host_driver.send requires. The network may delay or lose
 * the chunk and its answer, and may deliver duplicates seconds later. */
void homed_silo_send_chunk(void *silo, uint64_t target, const struct chunk *chunk);

/* Pings the silo with the incarnation `target`, as host_driver.ping requires. */
void homed_silo_ping(void *silo, uint64_t target);

#endif
