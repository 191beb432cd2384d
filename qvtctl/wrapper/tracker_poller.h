/* Polls the tracker for what the wrapper cannot see itself: whether proxies still use its silo, and whether the other
 * silos are healthy. Only the wrapper's thread may use the poller. Times are those of session_now_ms. */
#ifndef QVT_QVTCTL_WRAPPER_TRACKER_POLLER_H
#define QVT_QVTCTL_WRAPPER_TRACKER_POLLER_H

#include "qvt/silo.h"
#include "qvtctl/cli/async_call.h"
#include "qvtctl/local/local_socket.h"
#include "qvtctl/wrapper/other_silos.h"
#include "rules/drains/drain.h"
#include "rules/homes/home.h"

/* The last complete answer about pinned users. The message PinnedUsers explains the members. */
struct pins_view {
    int64_t reported_ms; /* the proxies have reported all users before this moment */
    uint64_t proxies_digest;
    uint32_t check_bytes; /* keeps its value while no proxy reports */
    bool had_proxies;     /* this answer or an earlier one had a proxy; not set in the merged view */
    bool has_proxies, have_proxies_stopped, lacks_reports, is_taken, is_connected, is_rolled_back;
};

/* The last answer about the proxies of one actor type. */
struct proxies_view {
    int64_t asked_ms; /* when the wrapper asked; 0: there is no answer */
    bool is_complete; /* the tracker knows all proxies */
    bool has_proxies;
    struct pins_view pins;
    bool is_draining;                 /* the silo is DRAINING */
    bool is_routed;                   /* some proxy may send new requests to the silo */
    bool is_busy;                     /* some proxy may have an open request on the silo */
    uint64_t quiet_moves[HOME_SLOTS]; /* the term of the slot's move, if all proxies report it as quiet */
};

struct tracker_poller {
    struct async_call call;
    const qvt_silo_options *silo;
    struct local_socket *local_socket; /* gets the tolerated endpoints; may be NULL */
    struct proxies_view *views;        /* one for each of the silo's types */
    bool has_failed;                   /* the last urgent request about proxies got no answer */
    bool is_urgent;                    /* the last request was urgent */
    int64_t pinned_ms;                 /* when a proxy last saw a pinned user of the silo; 0: never */
    int64_t pins_answered_ms;          /* when the last complete answer about pinned users came */
    struct polled_drain {              /* the last answer about the silo's drain */
        int64_t asked_ms, due_ms;      /* due_ms is 0 unless an operator has fixed the time */
        enum proto_drain_pins pins;
    } drain;
    struct other_silos other_silos;
    enum others_health others; /* readiness.c resets this member after each check */
    size_t type;               /* the index of the type that the last request about proxies named */
    int64_t began_ms, asked_ms, others_asked_ms;
};

/* Call this before the invocation opens a session. The poller must not move. The silo is borrowed. */
void tracker_poller_init(struct tracker_poller *poller, const struct invocation *invocation,
                         const qvt_silo_options *silo);

/* Applies the tracker's answer, if one has come. */
void tracker_poller_apply_answer(struct tracker_poller *poller);

/* Each of these functions sends a request, unless one is under way or was sent a moment ago. If the request is not
 * urgent, the pause is up to 5 s. */
void tracker_poller_ask_proxies(struct tracker_poller *poller, uint64_t incarnation, bool is_urgent, int64_t now_ms);
void tracker_poller_ask_others(struct tracker_poller *poller, int64_t now_ms);

/* Tells the tracker what the drain does with pins, and how long the drain may still take. Sends once after each answer
 * that shows an earlier value of `pins`. */
void tracker_poller_send_pins(struct tracker_poller *poller, uint64_t incarnation, enum proto_drain_pins pins,
                              int64_t left_ms);

/* Merges the pins of all types. */
struct pins_view tracker_poller_merge_pins(const struct tracker_poller *poller);

/* The merged views of all types, without quiet_moves. A view counts only if it is complete, and was asked for at
 * since_ms or later. */
struct proxies_summary {
    bool is_known; /* the views of all types count */
    bool is_draining, is_routed, is_busy;
};

struct proxies_summary tracker_poller_merge_proxies(const struct tracker_poller *poller, int64_t since_ms);

#endif
