/* A client's call of one method at one replica: request and answer travel, are late or lost; the client stops waiting. */
#ifndef QVT_TESTS_SIMULATION_CALL_H
#define QVT_TESTS_SIMULATION_CALL_H

#include "base/arena.h"
#include "base/buf.h"
#include "quark/version/v1/version_tracker.pb-c.h"
#include "qvt/rpc/unary.h"
#include "server/record/image.h"
#include "rules/position.h"
#include "tests/simulation/timeline.h"

struct world;
struct tracker;

enum ask_kind {
    ASK_REGISTER,
    ASK_VERSIONS,
    ASK_UPDATE,
    ASK_UNREGISTER,
    ASK_HEARTBEAT,
    ASK_SET_POLICY,
    ASK_DELETE_POLICY,
    ASK_DELETE_CLUSTER,
    ASK_END_MOVES,
    ASK_MOVE_ACTOR,
    ASK_START_ROLLOUT,
    ASK_CONTROL_ROLLOUT,
    ASK_CONTROL_BUILD,
    ASK_DRAIN,
    ASK_CANCEL_DRAIN,
    ASK_GET_SILO,
    ASK_GET_POLICY,
    ASK_FIND,
    ASK_CHECK_STOP,
    ASK_LIST_VERSIONS,
    ASK_LIST_SERVICES,
    ASK_CHECK_READY
};

#define ASK_BUCKETS 10u

/* Calls that a silo has answered, with their latencies as in the contract's CallCount. */
struct ask_calls {
    uint64_t ok;
    uint64_t failed;
    uint64_t buckets[ASK_BUCKETS];
};

/* A BuildClaim, encoded. */
struct ask_claim {
    uint8_t bytes[192];
    size_t len; /* 0: none */
};

/* What is asked, for all methods. */
struct ask {
    enum ask_kind kind;
    char key[16]; /* silo id or actor type */
    uint8_t instance[16];
    struct ask_claim claim;
    uint64_t held;
    char held_store_id[STORE_ID_LEN + 1u];
    uint64_t incarnation;
    uint32_t ttl_ms;
    unsigned types;      /* a bit an actor type */
    unsigned minor;      /* of the version 1.MINOR.0 that a silo offers, a rollout goes to, or a caller names */
    const char *service; /* NULL: none. With a service, `minor` is the number of a build, which decides the version */
    uint32_t port;
    char if_match[POSITION_TEXT_MAX];
    char request_id[24];          /* "": none */
    struct position min_position; /* revision 0: none */
    bool linearizable;
    bool is_empty;   /* the silo has no actors left */
    int scheduling;  /* that an update sets; 0: it sets none */
    uint64_t report; /* the number of a heartbeat's calls; 0: it has none */
    struct ask_calls calls;
    /* Homes. ASK_MOVE_ACTOR moves actor_id to the silo, or cancels its move if the key is empty. */
    int homed; /* Homed, for all its types */
    bool has_lapsed;
    int64_t late_us;   /* the request arrives so much later than usual */
    qvt_slice encoded; /* a request with only its claims, moves or load; borrowed until call_new returns */

    /* Upgrades; see upgrade_ask.h. */
    bool is_careful; /* a drain; a rollback is gradual then */
    bool is_forced;
    bool is_by_release;
    bool has_version;       /* the caller names one */
    bool is_strict;         /* it takes no later one */
    int action;             /* RolloutAction or BuildAction */
    uint32_t step_ms;       /* how long each step of a rollout or a whole drain may take */
    const uint32_t *shares; /* of the UPGRADE_ASK_STEPS steps; NULL: the usual ones, or none in a policy */
    bool rolls_back;        /* the rollout does so after a finding */
    bool keeps_current;
    char caller[8];
    char asking_silo[8]; /* the id of the silo that asks, if `caller` is another name */
    char actor_id[8];
};

/* What came back; borrowed during on_end. */
struct reply {
    qvt_status status;  /* DEADLINE_EXCEEDED: nothing came in time */
    const char *reason; /* "" when none */
    struct position position;
    uint64_t incarnation;
    uint32_t remaining_ms;
    char etag[POSITION_TEXT_MAX]; /* of the record; "": none */
    int64_t sent_us;
    bool stale;       /* it says its age */
    int drain_phase;  /* of a heartbeat */
    qvt_slice answer; /* encoded */
    struct ask_claim claim;
};

typedef void (*call_on_end)(void *data, const struct ask *ask, const struct reply *reply);

/* on_end comes exactly once unless the client cancels. */
struct call *call_new(struct world *world, struct tracker *tracker, const struct ask *ask, int64_t timeout_us,
                      call_on_end on_end, void *data);

/* on_end will not be called. NULL is fine. */
void call_cancel(struct call *call);

/* For has_caller_gone in struct api_options. */
bool call_has_caller_gone(const qvt_rpc_unary *unary);

bool ask_is_write(const struct ask *ask);

/* "1.MINOR.0" */
void ask_version(char out[16], unsigned minor);

/* The name of the first of these actor types, which are as in struct ask. */
static inline char ask_first_type(unsigned types)
{
    return (types & 1u) != 0 ? 'A' : 'B';
}

#define ASK_BUILD_MINORS 5u

/* The MINOR of the version that a service's build offers. From one build to the next, it may rise, fall or stay. */
static inline unsigned ask_build_minor(unsigned number)
{
    return number * number % ASK_BUILD_MINORS;
}

/* The id of a service's build. It looks like a commit, so the ids have no order. Its third character stands for the number. */
void ask_build_id(char out[16], unsigned number);

static inline unsigned ask_build_number(const char *build_id)
{
    return (unsigned)(build_id[2] - 'a');
}

#endif
