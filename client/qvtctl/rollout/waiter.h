/* The wait for the result of a rollout, as `rollout wait` and `release` share it. */
#ifndef QVT_CLIENT_QVTCTL_ROLLOUT_WAITER_H
#define QVT_CLIENT_QVTCTL_ROLLOUT_WAITER_H

#include "client/qvtctl/cli/session.h"
#include "client/qvtctl/rollout/show.h"
#include "rules/semver.h"

enum { ROLLOUT_FAILURE_TEXT_MAX = 1024 };

struct rollout_waiter {
    struct session *session;
    /* Has the name of the type or service, and the awaited version or build. */
    Quark__Version__V1__GetRolloutRequest *request;
    struct semver version;
    const char *why_no_version; /* NULL: `version` is set */
    bool is_service;
    bool has_polled;
    bool is_unreachable;
    int64_t outage_ms; /* while is_unreachable: when the first call failed */
    int64_t warned_ms; /* while is_unreachable: when the last warning was printed */
    int64_t end_ms;
    int64_t give_up_ms;     /* the wait ends at this time if no tracker has ever answered */
    uint64_t ended_before;  /* the number of the rollout that had ended at the first poll; 0: none */
    char progress_key[128]; /* tells whether the last line of progress is still true */
};

/* What a tracker has answered. */
struct rollout_observation {
    const rollout_answer *answer;   /* NULL: there is no rollout to the version or build */
    const service_message *service; /* NULL: no service has the name */
    need_message **needs;           /* its needed builds; an older tracker lists none */
    size_t need_count;
    bool is_current;
    bool is_rejected;
    bool is_misnamed;          /* the name is that of an actor type, and a build is awaited */
    const char *why_not_begun; /* why no rollout has begun */
};

/* Asks for a rollout, as ask_tracker does. An answer always has one. */
const rollout_answer *rollout_ask(struct session *session, Quark__Version__V1__GetRolloutRequest *request);

/* Prints the rollout as JSON, or for people. */
enum exit_code rollout_print(const struct session *session, const rollout_answer *answer, const char *actor_type);

bool rollout_is_version(const char *text, const struct semver *wanted);

/* time: how long the wait may take. NULL: it has no limit. The session may get new settings, which live in `memory`. */
void rollout_waiter_init(struct rollout_waiter *waiter, struct session *session, struct arena *memory,
                         Quark__Version__V1__GetRolloutRequest *request, const Google__Protobuf__Duration *time);

static inline bool rollout_waiter_is_time_over(const struct rollout_waiter *waiter)
{
    return session_now_ms() >= waiter->end_ms;
}

/* Frees the session's earlier answers, and asks the tracker. */
QVT_MUST_CHECK qvt_status rollout_waiter_poll(struct rollout_waiter *waiter, struct rollout_observation *out);

/* Sleeps until the next poll is due. */
void rollout_waiter_sleep(void);

/* Reports why the session's last call has failed. EXIT_DONE: the caller tries again. */
enum exit_code rollout_waiter_handle_failure(struct rollout_waiter *waiter);

/* EXIT_TIME_OVER: there is no result yet. */
enum exit_code rollout_judge(const struct rollout_observation *observed);

/* Prints a line if the step or the kind of wait has changed. */
void rollout_waiter_show_progress(struct rollout_waiter *waiter, const struct rollout_observation *observed);

/* Prints the rollout and its finding. */
void rollout_waiter_show_rollout(const struct rollout_waiter *waiter, const struct rollout_observation *observed);

/* Says in one sentence why the version or build is not current. */
void rollout_waiter_describe_failure(const struct rollout_waiter *waiter, const struct rollout_observation *observed,
                                     char out[ROLLOUT_FAILURE_TEXT_MAX]);

#endif
