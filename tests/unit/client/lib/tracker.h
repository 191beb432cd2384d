/* A tracker of one silo behind the fake channel, and a client of it. */
#ifndef QVT_TESTS_UNIT_CLIENT_LIB_TRACKER_H
#define QVT_TESTS_UNIT_CLIENT_LIB_TRACKER_H

#include <pthread.h>
#include <stdbool.h>
#include <time.h>

#include <CUnit/CUnit.h>

#include "qvt/qvt.h"
#include "tests/unit/client/lib/answers.h"
#include "tests/unit/client/lib/fake_rpc.h"

#define TTL_MS 1000
#define PATIENCE_S 60

/* Everything under the lock; changed is signalled after each call and each callback. */
struct tracker {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool knows_silo;
    bool are_all_draining;       /* finds get no silo, for this reason */
    qvt_status heartbeat_status; /* OK: by knows_silo */
    qvt_status register_status;
    bool hold_registers;
    uint32_t delay_registers_ms;
    bool hold_heartbeats;
    uint32_t ttl_ms;       /* that is granted */
    uint32_t remaining_ms; /* that heartbeats answer */
    bool is_cut;           /* from its store: the answers to heartbeats and finds have an age */
    bool wants_votes;
    unsigned methods; /* entries of CallCount.methods in all heartbeats */
    bool hold_finds;
    unsigned failing_finds;     /* so many from now on end with UNAVAILABLE */
    const char *failing_reason; /* of failing finds and registrations */
    void (*serve_watch)(struct fake_call *call);
    const char *store_id;
    char versions[256]; /* as registered, "Type=version " each */
    char silo_id[64];
    uint64_t held;
    char held_store_id[64];
    uint8_t instance_id[16];
    unsigned registers, heartbeats, unregisters, states, leases_lost, leases_held;
    double cpu_percent; /* of the last heartbeat; -1: none */
    qvt_silo_state state;
    qvt_status state_reason;
    unsigned pages;
    bool has_empty_answers; /* about the capabilities of one silo */
    uint32_t find_timeout_ms;
    bool find_waits;
    unsigned finds;
    void (*hear_find)(qvt_slice request); /* may be NULL */
    char phases[256];                     /* of registrations and updates: status.scheduling each */
    uint32_t hot_actors;                  /* of the last heartbeat */
    qvt_status update_status;
    const char *rival;            /* the address of another process with the silo id, port 9001; NULL: there is none */
    qvt_drain_phase drain_phase;  /* that heartbeats answer */
    bool is_empty;                /* said the last heartbeat */
    uint64_t report;              /* the number of the last report */
    uint64_t ok, failed;          /* calls of the heartbeats that arrived with a new number and were not refused */
    uint64_t counted_report;      /* the last of these numbers */
    uint64_t calls_at_leaving;    /* ok and failed at the last UnregisterSilo */
    unsigned failing_unregisters; /* so many from now on end with UNAVAILABLE */
    unsigned failing_versions;    /* so many writes of versions from now on end with UNAVAILABLE */
};

extern struct tracker tracker;
extern const qvt_actor_version two_versions[2];

/* With the lock held: waits until the condition holds. */
#define AWAIT(condition)                                                                                               \
    do {                                                                                                               \
        struct timespec until;                                                                                         \
        clock_gettime(CLOCK_REALTIME, &until);                                                                         \
        until.tv_sec += PATIENCE_S;                                                                                    \
        int late = 0;                                                                                                  \
        while (!(condition) && late == 0) {                                                                            \
            late = pthread_cond_timedwait(&tracker.changed, &tracker.lock, &until);                                    \
        }                                                                                                              \
        EXPECT_EQUAL_FATAL(late, 0);                                                                                   \
    } while (0)

/* A tracker that has forgotten everything, and options for a client of it. */
void tracker_prepare(qvt_client_options *options);

/* A client of a tracker that has forgotten everything; adjust may be NULL. */
qvt_client *tracker_connect(void (*adjust)(qvt_client_options *options));

/* As tracker_connect, with silo-1 registered. */
qvt_client *tracker_connect_silo(void (*adjust)(qvt_client_options *options));

/* silo-1 with two_versions. */
qvt_silo_options a_silo(void);

/* Under the lock, then signals: for callbacks of tests. */
void tracker_count(unsigned *counter);

#endif
