/* The wait for the result of a rollout, as `rollout wait` and `release` share it. */
#ifndef QVT_CLIENT_QVTCTL_ROLLOUT_WAIT_H
#define QVT_CLIENT_QVTCTL_ROLLOUT_WAIT_H

#include "client/qvtctl/cli/session.h"
#include "client/qvtctl/rollout/show.h"
#include "rules/semver.h"

enum { WAITING_TEXT_MAX = 1024 };

struct waiting {
    struct session *session;
    /* Has the name of the type or service, and the awaited version or build. */
    Quark__Version__V1__GetRolloutRequest *request;
    struct semver version;
    const char *why_no_version; /* NULL: `version` is set */
    bool is_service;
    bool has_looked;
    bool is_unreachable;
    int64_t outage_ms; /* while is_unreachable: when the first call failed */
    int64_t warned_ms; /* while is_unreachable: when the last warning was printed */
    int64_t end_ms;
    int64_t give_up_ms;     /* the wait ends at this time if no tracker has ever answered */
    uint64_t ended_before;  /* the number of the rollout that had ended at the first look; 0: none */
    char progress_key[128]; /* tells whether the last line of progress is still true */
};

/* What a tracker has answered. */
struct sighting {
    const rollout_answer *answer;   /* NULL: there is no rollout to the version or build */
    const service_message *service; /* NULL: no service has the name */
    need_message **needs;           /* its needed builds; an older tracker lists none */
    size_t need_count;
    bool is_current;
    bool is_rejected;
    bool is_misnamed;    /* the name is that of an actor type, and a build is awaited */
    const char *why_not; /* why no rollout has begun */
};

/* Asks for a rollout, as ask_tracker does. An answer always has one. */
const rollout_answer *rollout_ask(struct session *session, Quark__Version__V1__GetRolloutRequest *request);

/* Prints the rollout as JSON, or for people. */
enum exit_code rollout_print(const struct session *session, const rollout_answer *answer, const char *actor_type);

bool rollout_is_version(const char *text, const struct semver *wanted);

/* time: how long the wait may take. NULL: it has no limit. The session may get new settings, which live in `memory`. */
void waiting_init(struct waiting *waiting, struct session *session, struct arena *memory,
                  Quark__Version__V1__GetRolloutRequest *request, const Google__Protobuf__Duration *time);

static inline bool waiting_is_over(const struct waiting *waiting)
{
    return session_now_ms() >= waiting->end_ms;
}

/* Frees the session's earlier answers, and asks the tracker. */
QVT_MUST_CHECK qvt_status waiting_look(struct waiting *waiting, struct sighting *out);

/* Sleeps until the next look is due. */
void waiting_pause(void);

/* Reports why the session's last call has failed. EXIT_DONE: the caller tries again. */
enum exit_code waiting_handle_failure(struct waiting *waiting);

/* EXIT_TIME_OVER: there is no result yet. */
enum exit_code waiting_judge(const struct sighting *sighting);

/* Prints a line if the step or the kind of wait has changed. */
void waiting_show_progress(struct waiting *waiting, const struct sighting *sighting);

/* Prints the rollout and its finding. */
void waiting_show_rollout(const struct waiting *waiting, const struct sighting *sighting);

/* Says in one sentence why the version or build is not current. */
void waiting_describe_failure(const struct waiting *waiting, const struct sighting *sighting,
                              char out[WAITING_TEXT_MAX]);

#endif
