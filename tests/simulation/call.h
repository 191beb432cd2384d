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

enum call_kind {
    CALL_REGISTER,
    CALL_VERSIONS,
    CALL_UPDATE,
    CALL_UNREGISTER,
    CALL_HEARTBEAT,
    CALL_SET_POLICY,
    CALL_DELETE_POLICY,
    CALL_DELETE_CLUSTER,
    CALL_END_MOVES,
    CALL_MOVE_ACTOR,
    CALL_START_ROLLOUT,
    CALL_CONTROL_ROLLOUT,
    CALL_CONTROL_BUILD,
    CALL_DRAIN,
    CALL_CANCEL_DRAIN,
    CALL_GET_SILO,
    CALL_GET_POLICY,
    CALL_FIND,
    CALL_CHECK_STOP,
    CALL_LIST_VERSIONS,
    CALL_LIST_SERVICES,
    CALL_CHECK_READY
};

#define ACTOR_CALL_BUCKETS 10u

/* Calls that a silo has answered, with their latencies as in the contract's CallCount. */
struct actor_calls {
    uint64_t ok;
    uint64_t failed;
    uint64_t buckets[ACTOR_CALL_BUCKETS];
};

/* A BuildClaim, encoded. */
struct encoded_claim {
    uint8_t bytes[192];
    size_t len; /* 0: none */
};

/* What is asked, for all methods. */
struct call_args {
    enum call_kind kind;
    char key[16]; /* silo id or actor type */
    uint8_t instance[16];
    struct encoded_claim claim;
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
    struct actor_calls calls;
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
    struct encoded_claim claim;
};

typedef void (*call_on_end)(void *data, const struct call_args *args, const struct reply *reply);

/* on_end comes exactly once unless the client cancels. */
struct call *call_new(struct world *world, struct tracker *tracker, const struct call_args *args, int64_t timeout_us,
                      call_on_end on_end, void *data);

/* on_end will not be called. NULL is fine. */
void call_cancel(struct call *call);

/* For has_caller_gone in struct api_options. */
bool call_has_caller_gone(const qvt_rpc_unary *unary);

bool call_is_write(const struct call_args *args);

/* "1.MINOR.0" */
void format_version(char out[16], unsigned minor);

/* The name of the first of these actor types, which are as in struct ask. */
static inline char first_type_name(unsigned types)
{
    return (types & 1u) != 0 ? 'A' : 'B';
}

#define BUILD_MINORS 5u

/* The MINOR of the version that a service's build offers. From one build to the next, it may rise, fall or stay. */
static inline unsigned build_minor_of(unsigned number)
{
    return number * number % BUILD_MINORS;
}

/* The id of a service's build. It looks like a commit, so the ids have no order. Its third character stands for the number. */
void format_build_id(char out[16], unsigned number);

static inline unsigned build_number_of(const char *build_id)
{
    return (unsigned)(build_id[2] - 'a');
}

#endif
