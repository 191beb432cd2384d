/* A process with a silo's id, as libqvt behaves: it registers, beats, changes its versions, leaves, is stopped or killed,
 * and moves to another replica when one does not answer; then a successor takes its id. */
#ifndef QVT_TESTS_SIMULATION_SILO_H
#define QVT_TESTS_SIMULATION_SILO_H

#include "tests/simulation/call.h"

enum silo_state { SILO_DOWN, SILO_REGISTERING, SILO_SERVING, SILO_LEAVING };

struct silo {
    struct world *world;
    char id[16];
    enum silo_state state;
    uint8_t instance[16];
    uint64_t incarnation; /* as the tracker last gave it; 0: none */
    char store_id[STORE_ID_LEN + 1u];
    struct encoded_claim claim;
    uint32_t ttl_ms;
    unsigned types;
    unsigned minor;   /* it offers 1.MINOR.0 */
    int64_t empty_us; /* it has no actors left then; INT64_MAX: it does not empty itself */
    unsigned endpoint;
    int64_t stopped_until_us;
    struct call_args args; /* of the write at hand, kept for its repetition */
    bool writing;          /* a write is under way */
    int64_t gives_up_us;
    struct call *call; /* the write's, unless it waits for its repetition */
    struct call *heartbeat;
    struct event retry; /* the write is repeated, or the next process starts */
    struct event next_heartbeat;
    /* In a pod. */
    bool is_in_pod;      /* it keeps its version, and the pod starts its processes */
    const char *service; /* as in struct ask */
    int64_t started_us;
    struct actor_calls counted;  /* calls that are in no report yet */
    struct actor_calls reported; /* those of the last report */
    uint64_t report;             /* its number */
    bool is_report_open;         /* no tracker has answered it */
};

void silo_init(struct silo *silo, struct world *world, unsigned index);

/* It offers 1.MINOR.0 and reports the calls of the release's type. The caller sets `types`. Only silo_start starts a process. */
void silo_init_in_pod(struct silo *silo, struct world *world, unsigned number, unsigned minor, uint32_t ttl_ms);

/* A new process, at once; what ran before under the id is gone. */
void silo_start(struct silo *silo);

/* The process is gone without a word; a successor comes after a while. */
void silo_kill(struct silo *silo, int64_t down_us);

/* The process unregisters and ends. Nothing if there is none. */
void silo_leave(struct silo *silo);

/* SIGSTOP until then. */
void silo_stop(struct silo *silo, int64_t until_us);

/* It does something on its own account, if it is free to. */
void silo_send_random_write(struct silo *silo);

#endif
