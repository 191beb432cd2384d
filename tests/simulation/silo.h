/* A model of a silo (a server that hosts actors) that uses libqvt. The silo registers, sends heartbeats, changes its
 * versions and unregisters. When its process ends, a new process starts under the same silo id. */
#ifndef QVT_TESTS_SIMULATION_SILO_H
#define QVT_TESTS_SIMULATION_SILO_H

#include "tests/simulation/call.h"

enum silo_state { SILO_DOWN, SILO_REGISTERING, SILO_SERVING, SILO_LEAVING };

struct silo {
    struct world *world;
    char id[16];
    enum silo_state state;
    uint8_t instance[16]; /* The random id of the process. */
    uint64_t incarnation; /* The number that the tracker gave this process, or 0 before it registers. */
    char store_id[STORE_ID_LEN + 1u];
    struct encoded_claim claim;
    uint32_t ttl_ms;          /* The length of the lease. */
    unsigned types;           /* A bit mask like call_args.types. */
    unsigned minor;           /* The silo offers the version 1.MINOR.0. */
    int64_t empty_us;         /* When the draining silo will have no actors left, or INT64_MAX. */
    unsigned endpoint;        /* The index of the tracker that the silo calls. */
    int64_t stopped_until_us; /* The process is suspended until this time. */
    struct call_args args;    /* The arguments of the current write, which are kept for retries. */
    bool writing;             /* A write is in flight or waits for a retry. */
    int64_t gives_up_us;      /* When the silo stops retrying the write. */
    struct call *call;        /* The write that is in flight, or NULL. */
    struct call *heartbeat;
    struct event retry; /* Retries the write, or starts the next process. */
    struct event next_heartbeat;

    /* The remaining members matter only for a silo in a pod. */
    bool is_in_pod;      /* The silo keeps its version, and the deployment restarts it. */
    const char *service; /* The name of the silo's service, or NULL. */
    unsigned labels;     /* The program registers with these labels, as in call_args.labels. */
    const char *zone;    /* NULL if the silo has no zone. */
    uint32_t port;       /* With 0, each write names another port. */
    int64_t started_us;
    struct actor_calls counted;  /* The calls that the silo has served since its last report. */
    struct actor_calls reported; /* The calls in the last report. */
    uint64_t report;             /* The sequence number of the last report. */
    bool is_report_open;         /* No tracker has acknowledged the last report yet. */
};

/* Initializes a silo whose first process starts by itself after 1 to 9 s. */
void silo_init(struct silo *silo, struct world *world, unsigned index);

/* Initializes the silo of a pod. The caller must then set silo->types, and start each process with silo_start. */
void silo_init_in_pod(struct silo *silo, struct world *world, unsigned number, unsigned minor, uint32_t ttl_ms);

/* Starts a new process, which registers at once. The silo must be down. */
void silo_start(struct silo *silo);

/* Lets the process register again, with its current labels. Does nothing unless the silo is registered, runs, and has
 * no write in progress. */
void silo_register_again(struct silo *silo);

/* Ends the process without unregistering it. Unless the silo is in a pod, it restarts after down_us. */
void silo_kill(struct silo *silo, int64_t down_us);

/* Lets the process unregister and end. Does nothing if the silo is down or already leaving. */
void silo_leave(struct silo *silo);

/* Suspends the process until until_us, as SIGSTOP does. */
void silo_suspend_until(struct silo *silo, int64_t until_us);

/* Sends a random update, registration or unregistration. Does nothing unless the silo is registered, runs, and has no
 * write in progress. */
void silo_send_random_write(struct silo *silo);

#endif
