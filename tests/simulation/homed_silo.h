/* A silo whose actor type has homes. It runs the host of libqvt (client/lib/host/homes/host.h), and drives it as libqvt does: it
 * registers, sends heartbeats, watches, carries chunks to other silos and ends moves. */
#ifndef QVT_TESTS_SIMULATION_HOMED_SILO_H
#define QVT_TESTS_SIMULATION_HOMED_SILO_H

#include "client/lib/host/homes/host.h"
#include "tests/simulation/call.h"

#define HOMED_TYPE "A"

struct homed_silo {
    struct world *world;
    struct watch_client *watch;
    struct clock clock;
    struct host *host;       /* NULL: no process runs */
    uint64_t process;        /* a number that no other process has */
    struct call_args self;   /* its id, instance, version and incarnation */
    uint8_t predecessor[16]; /* the instance before */
    bool is_registered;
    bool is_leaving;
    unsigned endpoint;
    int64_t stopped_until_us;  /* it does nothing before */
    int64_t isolated_until_us; /* it reaches no other silo before */
    struct buf ends;           /* the moves of the next EndMovesRequest, encoded */
    struct call *call;         /* its registration, heartbeat or farewell */
    struct event next_call;    /* the next such call, or the start of the next process */
    struct event work;
};

void homed_silo_init(struct homed_silo *silo, struct world *world, unsigned index);

/* The process is gone without a word; a successor comes after a while. */
void homed_silo_kill(struct homed_silo *silo, int64_t down_us);

/* Kills it, stops it, or cuts it off from the other silos. */
void homed_silo_harm(struct homed_silo *silo);

/* Whether a process runs and is not stopped. */
bool homed_silo_is_responsive(const struct homed_silo *silo);

/* The host may have work. */
void homed_silo_wake(void *silo);

/* ---- chunks.c ---- */

/* The `send` of a host_driver. Chunks and their answers come late or get lost, and a chunk may arrive again much later. */
void homed_silo_send(void *silo, uint64_t target, const struct chunk *chunk);

/* Its `ping`, over the same network. */
void homed_silo_ping(void *silo, uint64_t target);

#endif
