/* One run of `qvtctl release`. phases.c has its course, and docs/reference/release.md has the rules.
 *
 * A release stores nothing. It reads what is left to do from the tracker and the platform, so it can run
 * again. A "poll" is one reading of the rollout, the service and its silos from the tracker. */
#ifndef QVT_QVTCTL_RELEASE_RELEASE_H
#define QVT_QVTCTL_RELEASE_RELEASE_H

#include "qvtctl/release/tool.h"
#include "qvtctl/rollout/waiter.h"
#include "quark/version/v1/version_tracker.fields.h"

enum { RELEASE_COMMAND_MAX = 512, RELEASE_LINE_MAX = 1024, HTTP_STATUS_END = 600 };

#define RELEASE_ENDPOINTS_HINT "check that its QVT_ENDPOINTS names this tracker"

struct release;

/* What a release knows of a build that lacks silos. */
struct start_watch {
    bool has_no_silo;             /* the build has no live silo and no open rollout */
    bool is_late;                 /* the build has lacked silos for longer than a usual start takes */
    bool has_warned;              /* of a build without a silo */
    char cause[RELEASE_LINE_MAX]; /* why silos may be missing, for the last line; "": unknown */
};

/* A platform starts and stops the silos. A function that fails adds its reason to the release's failure. Only `prepare`
 * and `show_log` are required. */
struct platform {
    /* Checks the input, and sets the release's service and build. */
    enum outcome (*prepare)(struct release *release);
    /* Runs after the first poll, and waits until the tracker knows what runs. It may take further polls. */
    enum outcome (*settle)(struct release *release);
    /* Runs just before `start`. If it fails, the release starts and stops nothing. */
    enum outcome (*before_start)(struct release *release);
    /* Starts those silos of the build that do not run yet. */
    enum outcome (*start)(struct release *release);
    /* Runs every few seconds while the build is current and does not serve. Its silos may have been ending during
     * `start`. */
    enum outcome (*restart_stopped)(struct release *release);
    /* Whether somebody has deployed another build since `prepare`. The release asks every few seconds. */
    bool (*is_replaced)(struct release *release);
    /* Runs every few seconds while the release waits. It fails if the wait has become useless. */
    enum outcome (*watch)(struct release *release);
    /* Runs every few seconds while the build lacks silos. Sets the cause, and warns of it. Returns false if no silo can
     * come any more. NULL: the release knows only what the tracker says. */
    bool (*watch_start)(struct release *release, struct start_watch *watch);
    void (*show_log)(struct release *release);
    /* Stops a build that has drained. NULL: the platform replaces builds by itself. */
    enum outcome (*stop)(struct release *release, const char *build);
    const char *stop_name; /* what warnings call `stop` */
    /* Does the rest of the work, after the build has become current, was rolled back, or was abandoned. */
    enum outcome (*finish)(struct release *release, bool is_current);
    /* After `finish`, writes how large the current build is, as in "5 containers". Only if it sets changes_size. */
    void (*describe_size)(const struct release *release, char out[RELEASE_LINE_MAX]);
    /* Adds further reasons to the last line of a release that has failed, even if `prepare` has failed. */
    void (*explain)(struct release *release, enum outcome outcome);
};

/* What the checks of the proxies say of a build. */
enum build_checks {
    BUILD_PASSES,
    BUILD_STARTS, /* one of its silos is starting */
    BUILD_FAILS   /* all its silos are taken out, so other servers have its visitors */
};

/* The options of each platform's command begin with this struct. */
struct release {
    const struct platform *platform;
    struct arena *memory;
    const struct invocation *invocation;
    char *service;
    char *build;
    Google__Protobuf__Duration *time; /* --for */
    Google__Protobuf__Duration *start_timeout;
    Google__Protobuf__Duration *drain_time;
    protobuf_c_boolean keep;
    protobuf_c_boolean force;
    protobuf_c_boolean yes;
    struct text_list urls; /* --try */
    char *test;

    struct trial *trial; /* NULL: the release has neither --try nor --test */
    struct failure *failure;
    char *begun_line;                  /* RELEASE_LINE_MAX bytes for release_begin_line; "": no line is begun */
    char command[RELEASE_COMMAND_MAX]; /* for advice; "..." stands for the flags, which may have secrets */
    struct session *session;           /* NULL: the release has not connected yet */
    struct rollout_waiter waiter;
    struct teardown *old_builds; /* the other builds that ran before the release started its own */
    struct lost_pins *lost_pins; /* NULL: the release has not inspected the service yet */
    enum build_checks checks;    /* for the release's own build */
    bool has_had_silo;           /* a poll has shown the release's own build */
    bool is_stranded;  /* the tracker refused to go back to the release's build, because that build finds no version */
    bool is_repeated;  /* an earlier release has made the build current, and has finished its work */
    bool changes_size; /* set by a platform that adds silos to the build, or removes some */
    bool waits_for_paused_rollout; /* the build is old, and its rollout would replace a paused one */
    uint64_t announced_need;       /* the key of the build that the release has said will stay; 0: none */
    bool has_hinted_at_trial;
    bool has_printed_check_status[HTTP_STATUS_END];
    int64_t poll_retried_ms; /* when an outage of the tracker last made release_poll try again; 0: never */

    /* These three are valid until the next poll. */
    struct rollout_observation observed;
    silo_info_message **silos; /* the service's live silos */
    size_t silo_count;
};

/* Sets the service to the first of these that is set: --service, the container's variable, and the platform's name. */
void release_name_service(struct release *release, char *variable, char *name);

/* The value of --start-timeout, or its default. */
int64_t release_start_timeout_ms(const struct release *release);

/* Returns a tool whose command line is still empty. */
struct tool release_tool(const struct release *release, const char *name);

/* How long a wait that began at since_ms has lasted. An outage of the tracker begins each wait anew, because silos
 * cannot register meanwhile. */
int64_t release_waited_ms(const struct release *release, int64_t since_ms);

/* Prints a line of progress. */
void release_print(const struct release *release, const char *format, ...) QVT_PRINTF(2, 3);

/* Keeps the text as the first part of the next line of progress. So an event shares a line with what follows from it.
 * Call release_end_line before the release waits or ends. */
void release_begin_line(const struct release *release, const char *format, ...) QVT_PRINTF(2, 3);

/* Prints the begun line, if nothing has completed it. */
void release_end_line(const struct release *release);

/* Whether the release only scales its build. It then prints the new size, and not the result of the earlier rollout.
 * Any other repeated release prints that result, because scripts search for it after a retry. */
bool release_only_scales(const struct release *release);

/* Warns once of a build that is late and has no silo. Returns true if it has warned now. The caller then shows a
 * log. */
bool release_warn_of_late_start(const struct release *release, struct start_watch *watch);

/* ---- asking the tracker ---- */

/* Asks for the rollout, the service and its silos, until a tracker answers or the time is over. */
enum outcome release_poll(struct release *release);

/* As release_poll, but asks only once. The session has the error. */
QVT_MUST_CHECK qvt_status release_poll_once(struct release *release);

/* Adds the silos to the last poll. A poll leaves them out while the release's rollout is open. */
QVT_MUST_CHECK qvt_status release_list_silos(struct release *release);

/* Sends a request that changes something. Returns OUTCOME_OK even if the tracker is unreachable or refuses to drain a
 * needed build, because the next poll shows that. */
enum outcome release_write(struct release *release, const struct rpc *rpc, ProtobufCMessage *request);

/* Call it after a call to the tracker has failed. True: the tracker is unreachable, and the release has time to wait
 * for it. The caller then repeats the call, or leaves that to the next poll. */
bool release_may_retry(struct release *release);

/* Call it if release_may_retry has returned false. Reports the error of the call, and adds it to the failure. */
enum outcome release_fail_by_call(struct release *release);

/* ---- reading the last poll ---- */

/* What the last poll has shown of the builds that match a name. */
struct build_state {
    const build_message *record; /* the most trusted of the matching builds; NULL: the tracker knows none */
    bool is_current;
    bool is_target;
    const build_need_message *need; /* why callers need one of the matching builds; NULL: callers need none */
    uint32_t slots;
    uint32_t eligible;         /* how many silos of the matching builds may get calls */
    silo_info_message **silos; /* the live silos */
    size_t silo_count;
};

struct build_state release_find_build(const struct release *release, const char *name);

/* The name by which a command means the release's build, even if other builds have its id. */
const char *release_own_name(const struct release *release);

/* The command that rolls back the rollout of the build with this name. The text says if that rejects a proven build. */
const char *release_advise_rollback(const struct release *release, const char *name);

/* Returns a state that has only this record and its silos. */
struct build_state release_find_silos(const struct release *release, const build_message *build);

/* Says what has become of a build that the release has not stopped, in words that follow "build NAME". Returns `running`,
 * such as "keeps running", only if the build has a silo. */
const char *release_describe_unstopped(struct release *release, const char *name, const char *running);

/* Whether the build's rollout waits for this. */
bool release_rollout_waits_for(const struct release *release, enum proto_rollout_wait wait);

/* Whether the build's rollout waits at 0 %, and the release itself will approve or reject it. */
bool release_waits_for_trial(const struct release *release);

/* Whether the build's rollout is frozen because it would cut callers off. */
bool release_cuts_off_callers(const struct release *release);

/* Adds to the failure why the build is not current, and returns the outcome. */
enum outcome release_fail_by_rollout(struct release *release, enum outcome outcome);

/* Adds to the failure that a later build has an open rollout, and returns OUTCOME_REPLACED. */
enum outcome release_fail_by_later_rollout(const struct release *release);

#endif
