/* One RPC from a simulated client to a tracker. The network may delay or lose the request and the answer, and the
 * client has a timeout. log_judge checks each reply. */
#ifndef QVT_TESTS_SIMULATION_CALL_H
#define QVT_TESTS_SIMULATION_CALL_H

#include "base/arena.h"
#include "base/buf.h"
#include "quark/version/v1/version_tracker.aliases.h"
#include "qvt/rpc/unary.h"
#include "server/record/image.h"
#include "rules/position.h"
#include "tests/simulation/timeline.h"

struct world;
struct tracker;

/* The methods. The order matters to call_is_write, upgrade_request_handles and store_state_init. */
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
    CALL_GET_ROUTES,
    CALL_CHECK_STOP,
    CALL_LIST_VERSIONS,
    CALL_LIST_SERVICES,
    CALL_CHECK_READY
};

#define ACTOR_CALL_BUCKETS 10u

/* Counts of the actor calls that a silo has served, with a latency histogram as in the message CallCount. */
struct actor_calls {
    uint64_t ok;
    uint64_t failed;
    uint64_t buckets[ACTOR_CALL_BUCKETS];
};

/* An encoded BuildClaim, in which a silo remembers which builds are current or rejected. */
struct encoded_claim {
    uint8_t bytes[192];
    size_t len; /* 0 if the silo has no claim. */
};

/* The arguments of a call. Each method reads only the members that it needs. */
struct call_args {
    enum call_kind kind;
    char key[16];         /* The silo id, actor type or service that the call is about. */
    uint8_t instance[16]; /* The random id of the silo's process. */
    struct encoded_claim claim;
    uint64_t held; /* The incarnation that a registering silo had before, or 0. */
    char held_store_id[STORE_ID_LEN + 1u];
    uint64_t incarnation;
    uint32_t ttl_ms;     /* The length of the silo's lease. */
    unsigned types;      /* A bit mask of actor types: 1 is type A, and 2 is type B. */
    unsigned minor;      /* Selects the version 1.MINOR.0. If `service` is set, it is the number of a build instead. */
    const char *service; /* The name of the silo's service, or NULL. */
    uint32_t port;       /* The silo's port. CALL_SET_POLICY sends this value as min_ready. */
    char if_match[POSITION_TEXT_MAX]; /* The etag that the record must have, or "". */
    char request_id[24];              /* Empty if the request has no id. */
    struct position min_position;     /* The oldest state that a read accepts. Revision 0 accepts any. */
    bool linearizable;
    bool is_empty;   /* The silo has no actors left. */
    int scheduling;  /* The Scheduling value that an update sets, or 0 to leave it. */
    uint64_t report; /* The sequence number of the report in `calls`, or 0 if the heartbeat has no report. */
    struct actor_calls calls;

    /* A silo has these labels and this zone, or a caller asks for them. */
    unsigned labels; /* A bit mask of labels.h. */
    char zone[8];

    /* The next members are for homes. CALL_MOVE_ACTOR moves actor_id to the silo in `key`. If `key` is empty, it
     * cancels the move. */
    int homed;       /* The value of the enum Homed for all actor types of the silo. */
    bool has_lapsed; /* The silo reports that its last lease has run out. */
    int64_t late_us; /* An extra network delay for this request. */

    /* An encoded request that supplies the claims, moves or load. It must stay valid until call_new returns. */
    qvt_slice encoded;

    /* The next members are for the methods in upgrade_request.h. */
    bool is_careful; /* Makes a drain careful, or a rollback gradual. */
    bool is_forced;
    bool is_by_release; /* The drain comes from `qvtctl release`. */
    bool has_version;   /* The find asks for the version in `minor`. */
    bool is_strict;     /* The find accepts no later version. */
    int action;         /* A value of RolloutAction or BuildAction. */
    uint32_t step_ms;   /* The duration of each step of a rollout, or the timeout of a drain. */

    /* The share of each step, in basis points. With NULL, a rollout gets default shares, and a policy gets no steps. */
    const uint32_t *shares;

    bool rolls_back;    /* The tracker rolls a bad version back instead of freezing its rollout. */
    bool keeps_current; /* Sets keep_current in the rollout policy. */
    char caller[8];
    char asking_silo[8]; /* The id of the calling silo, if `caller` is not that id. */
    char actor_id[8];
};

/* The result of a call. It is valid only while on_end runs. */
struct reply {
    qvt_status status;  /* QVT_DEADLINE_EXCEEDED if no answer came in time. */
    const char *reason; /* The error's reason, or "". It is never NULL. */
    struct position position;
    uint64_t incarnation;
    uint32_t remaining_ms;        /* The time left on the silo's lease. */
    char etag[POSITION_TEXT_MAX]; /* The etag of the returned record, or "". */
    int64_t sent_us;              /* When the client sent the request. */
    bool stale;                   /* The tracker has marked the answer as possibly out of date. */
    int drain_phase;              /* The silo's drain phase, in the answer to a heartbeat. */
    qvt_slice answer;             /* The whole encoded response. */
    struct encoded_claim claim;
};

typedef void (*call_on_end)(void *data, const struct call_args *args, const struct reply *reply);

/* Copies *args and sends the request. Calls on_end exactly once, unless the client cancels or the story ends first. The
 * call frees itself, so do not use the returned pointer after on_end or call_cancel. */
struct call *call_new(struct world *world, struct tracker *tracker, const struct call_args *args, int64_t timeout_us,
                      call_on_end on_end, void *data);

/* Stops waiting, so that on_end is not called. The request may still reach the tracker. Does nothing if `call` is
 * NULL. */
void call_cancel(struct call *call);

/* Tells a tracker whether the client has stopped waiting. It is the callback has_caller_gone of struct api_options. */
bool call_has_caller_gone(const qvt_rpc_unary *unary);

/* Returns whether the method writes records. A heartbeat does not count as a write. */
bool call_is_write(const struct call_args *args);

/* Returns the id in an encoded CompatibleSilo. */
qvt_slice found_silo_id(qvt_slice found);

/* Writes the version "1.MINOR.0" to `out`. */
void format_version(char out[16], unsigned minor);

/* Returns the name of the first actor type in a bit mask such as call_args.types. */
static inline char first_type_name(unsigned types)
{
    return (types & 1u) != 0 ? 'A' : 'B';
}

#define BUILD_MINORS 5u

/* Returns the minor version that a build offers. From one build to the next, it may rise, fall or stay. */
static inline unsigned build_minor_of(unsigned number)
{
    return number * number % BUILD_MINORS;
}

/* Writes the id of the build with this number to `out`. The ids look like commit hashes, so trackers cannot order them.
 * The third character encodes the number. */
void format_build_id(char out[16], unsigned number);

/* Returns the number of a build whose id format_build_id has written. */
static inline unsigned build_number_of(const char *build_id)
{
    return (unsigned)(build_id[2] - 'a');
}

#endif
