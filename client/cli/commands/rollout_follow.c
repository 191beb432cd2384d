/* qvtctl rollout status and rollout wait: the commands that follow a rollout.
 *
 * On a terminal or with --follow, `status` asks each second until the rollouts that it began with have ended. If the tracker
 * goes away meanwhile, it tries again for a minute.
 *
 * `wait` looks for the rollout by its type and target, so the rollout may begin later. Once a tracker has answered, `wait`
 * outlasts any outage until its own time is over. Its exit code is the result. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/utf8.h"
#include "client/cli/ask.h"
#include "client/cli/commands/rollout_show.h"
#include "client/cli/output/json.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "client/cli/request.h"
#include "qvt/quark/version/v1/version_tracker.json.h"
#include "rules/semver.h"

typedef Quark__Version__V1__GetRolloutRequest get_request;

static const struct question GET = {QUESTION(GET_ROLLOUT, get_rollout), NULL, NULL};

static qvt_status get(struct session *session, const get_request *request, const rollout_answer **answer,
                      qvt_error *error)
{
    QVT_TRY(session_call(session, GET.method, &request->base, GET.answer->descriptor,
                         (ProtobufCMessage **)(void *)answer, error));
    return (*answer)->rollout != NULL ? QVT_OK : qvt_error_set(error, QVT_NOT_FOUND, NULL, "there is no such rollout");
}

static enum exit_code show(const struct session *session, const rollout_answer *answer, const char *actor_type)
{
    return session->settings->json ? json_output(GET.answer, &answer->base) : rollout_show_status(answer, actor_type);
}

static bool is_version(const char *text, const struct semver *wanted)
{
    struct semver version;
    const char *why;
    return semver_parse(&version, qvt_slice_text(text), &why) == QVT_OK && semver_compare(&version, wanted) == 0;
}

/* ---- slots that a rollback has left behind ---- */

/* A later rollout may have given the version its slots again. */
static bool is_last_rollout(struct session *session, const rollout_message *rollout, char *actor_type)
{
    get_request request;
    const rollout_answer *last;
    qvt_error error;
    quark__version__v1__get_rollout_request__init(&request);
    request.cluster = session->settings->cluster;
    request.actor_type = actor_type;
    return get(session, &request, &last, &error) == QVT_OK && last->rollout->number == rollout->number;
}

/* Adds nothing if GetHomes fails, as it does for a type without homes. */
static void add_left_behind(struct table *table, struct session *session, const rollout_message *rollout,
                            const rollout_type_message *type)
{
    const char *version = rollout_target(rollout, type), *why;
    Quark__Version__V1__GetHomesRequest request;
    ProtobufCMessage *answer;
    struct semver target;
    qvt_error error;
    quark__version__v1__get_homes_request__init(&request);
    request.cluster = session->settings->cluster;
    request.actor_type = type->actor_type;
    if (semver_parse(&target, qvt_slice_text(version), &why) != QVT_OK ||
        session_call(session, METHOD(GET_HOMES), &request.base, &quark__version__v1__get_homes_response__descriptor,
                     &answer, &error) != QVT_OK) {
        return;
    }
    const Quark__Version__V1__GetHomesResponse *homes = (const Quark__Version__V1__GetHomesResponse *)answer;
    uint32_t slots = 0, unsaved = 0;
    for (size_t i = 0; i < homes->n_silos; i++) {
        if (!homes->silos[i]->ended && is_version(homes->silos[i]->version, &target)) {
            slots += homes->silos[i]->slots;
            unsaved += homes->silos[i]->unsaved;
        }
    }
    if (slots == 0 || !is_last_rollout(session, rollout, type->actor_type)) {
        return;
    }
    table_add(table, "left behind");
    table_add_styled(table, STYLE_WARNING, "%" PRIu32 " slots of %s still run %s; see `qvtctl homes %s`", slots,
                     type->actor_type, version, type->actor_type);
    if (unsaved > 0) {
        table_add(table, "saves fail");
        table_add_styled(table, STYLE_WARNING,
                         "in %" PRIu32 " of them; `qvtctl actor move %s --from-storage` moves them unsaved", unsaved,
                         type->actor_type);
    }
}

static void print_left_behind(struct session *session, const rollout_message *rollout)
{
    struct table table = TABLE_INIT(2);
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        add_left_behind(&table, session, rollout, rollout->actor_types[i]);
    }
    table_print(&table, output());
}

/* ---- status ---- */

struct status_options {
    protobuf_c_boolean follow;
};

/* The requests for the rollouts to show. */
struct followed {
    get_request *requests;
    size_t count;
};

/* Older trackers know rollouts only by their types, so the request names a type beside the number. */
static void add_followed(const struct invocation *invocation, struct followed *followed, const char *actor_type,
                         uint64_t number)
{
    get_request *request =
        request_append(invocation->memory, (void **)&followed->requests, &followed->count, sizeof *request);
    size_t size = strlen(actor_type) + 1;
    quark__version__v1__get_rollout_request__init(request);
    request->cluster = invocation->settings->cluster;
    request->actor_type = memcpy(command_alloc(invocation->memory, size), actor_type, size);
    request->number = number;
}

/* Finds the open rollouts. If there is none, it says so. */
static enum exit_code find_open(struct session *session, const struct invocation *invocation, struct followed *out)
{
    Quark__Version__V1__ListRolloutsRequest request;
    ProtobufCMessage *answer;
    qvt_error error;
    quark__version__v1__list_rollouts_request__init(&request);
    request.cluster = session->settings->cluster;
    request.open_only = true;
    if (ask_pages(session, &command_rollout_list.question, &request.base, &answer, &error) != QVT_OK) {
        return report_error(&error);
    }
    const Quark__Version__V1__ListRolloutsResponse *list = (const Quark__Version__V1__ListRolloutsResponse *)answer;
    if (list->n_rollouts == 0 && session->settings->json) {
        return json_output(command_rollout_list.question.answer, answer);
    }
    if (list->n_rollouts == 0) {
        puts("no rollout is open");
    }
    for (size_t i = 0; i < list->n_rollouts; i++) {
        add_followed(invocation, out, list->rollouts[i]->actor_types[0]->actor_type, list->rollouts[i]->number);
    }
    return EXIT_DONE;
}

/* 0: the text is no number. */
static uint64_t read_number(const char *text)
{
    errno = 0;
    uint64_t number = strtoull(text, NULL, 10);
    return errno == 0 && text[strspn(text, "0123456789")] == '\0' ? number : 0;
}

/* Gets the rollout, and lets the request stay with it. The name of a type may be a number too, so a type comes first. */
static qvt_status get_followed(struct session *session, get_request *request, const rollout_answer **answer,
                               qvt_error *error)
{
    qvt_status status = get(session, request, answer, error);
    if (status == QVT_NOT_FOUND && request->number == 0 && read_number(request->actor_type) != 0) {
        request->number = read_number(request->actor_type);
        request->actor_type = command_or_empty(NULL);
        request->timeline = true;
        status = get(session, request, answer, error);
    }
    if (status == QVT_OK) {
        request->number = (*answer)->rollout->number;
    }
    return status;
}

/* What one view of all followed rollouts showed. */
struct view {
    bool has_open;
    bool has_failed; /* of a rollout that was open before */
};

static enum exit_code show_followed(struct session *session, const struct followed *followed, struct view *view)
{
    enum exit_code code = EXIT_DONE;
    *view = (struct view){.has_open = false};
    for (size_t i = 0; i < followed->count && code == EXIT_DONE; i++) {
        get_request *request = &followed->requests[i];
        bool was_open = request->number != 0;
        const rollout_answer *answer;
        qvt_error error;
        if (get_followed(session, request, &answer, &error) != QVT_OK) {
            return report_error(&error);
        }
        view->has_open = view->has_open || rollout_is_open(answer->rollout);
        view->has_failed = view->has_failed || (was_open && rollout_has_failed(answer->rollout));
        code = show(session, answer, request->actor_type);
        if (answer->rollout->state == STATE(ROLLED_BACK) && !session->settings->json && !table_has_names_only()) {
            print_left_behind(session, answer->rollout);
        }
    }
    return code;
}

/* On a terminal, each view replaces the one before. The last one shows how the rollouts ended. */
static enum exit_code follow(struct session *session, const struct status_options *options,
                             const struct followed *followed)
{
    const struct timespec pause = {.tv_sec = 1};
    bool is_live = output_is_terminal() && !session->settings->json;
    for (;;) {
        struct view view;
        if (is_live) {
            output_clear();
        }
        enum exit_code code = show_followed(session, followed, &view);
        if (code != EXIT_DONE) {
            return code;
        }
        if (!view.has_open || !(is_live || options->follow) || fflush(stdout) != 0 || output_is_unread()) {
            return options->follow && view.has_failed ? EXIT_ROLLED_BACK : EXIT_DONE;
        }
        arena_reset(&session->memory);
        session->is_patient = true;
        (void)nanosleep(&pause, NULL);
    }
}

static enum exit_code status(const struct invocation *invocation)
{
    struct followed followed = {.count = 0};
    struct session session;
    enum exit_code code = session_open(&session, invocation->settings);
    if (code != EXIT_DONE) {
        return code;
    }
    if (invocation->argument != NULL) {
        add_followed(invocation, &followed, invocation->argument, 0);
    } else {
        code = find_open(&session, invocation, &followed);
    }
    if (code == EXIT_DONE && followed.count > 0) {
        code = follow(&session, invocation->options, &followed);
    }
    session_close(&session);
    return code;
}

static const struct flag status_flags[] = {
    {"--follow", NULL, "show it each second until the rollout has ended, also without a terminal",
     OPTION(BOOL, struct status_options, follow)},
    {.name = NULL},
};

const struct command command_rollout_status = {
    .words = "rollout status",
    .argument = "[TYPE or NUMBER]",
    .summary = "Show how far a rollout is and what it waits for",
    .details = "With TYPE, shows the type's last rollout. With NUMBER, shows that rollout and its timeline: steps, "
               "findings, and\nwho did what. Without either, shows every open rollout.\n"
               "A whole build has one row, and only types that need attention get more; `--output wide` shows all.\n"
               "On a terminal, the view is live until the rollout has ended; Ctrl-C ends it without a change to the "
               "rollout.\n"
               "With --follow, the exit code is 21 if the rollout is rolled back or replaced meanwhile. In a pipeline, "
               "use\n`rollout wait`, which also knows a result that came earlier.\n",
    .flags = status_flags,
    .options_size = sizeof(struct status_options),
    .question = {.list = NULL},
    .run = status,
};

/* ---- wait ---- */

#define LOOK_EVERY_NS 500000000

struct wait_options {
    Google__Protobuf__Duration *time;
};

struct waiting {
    struct session session;
    get_request *request;
    struct semver version;
    char news[128]; /* tells whether the last line of progress is still true */
};

/* What a tracker has answered. */
struct sighting {
    const rollout_answer *answer; /* NULL: the type has no rollout to the version */
    bool is_current;
    /* These two say why no rollout has begun. */
    bool has_current;
    bool is_offered; /* by a silo */
};

static bool is_awaited(const struct waiting *waiting, const char *text)
{
    return is_version(text, &waiting->version);
}

/* The awaited type in the rollout. NULL: it has another target, as in the answer of an older tracker. */
static const Quark__Version__V1__RolloutType *find_awaited(const struct waiting *waiting,
                                                           const rollout_message *rollout)
{
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const Quark__Version__V1__RolloutType *type = rollout->actor_types[i];
        if (strcmp(type->actor_type, waiting->request->actor_type) == 0) {
            return is_awaited(waiting, rollout_target(rollout, type)) ? type : NULL;
        }
    }
    return NULL;
}

static qvt_status look_for_current(struct waiting *waiting, struct sighting *out, qvt_error *error)
{
    Quark__Version__V1__ListVersionsRequest request;
    const Quark__Version__V1__ListVersionsResponse *list;
    quark__version__v1__list_versions_request__init(&request);
    request.cluster = waiting->request->cluster;
    request.actor_type = waiting->request->actor_type;
    QVT_TRY(ask_pages(&waiting->session, &command_versions.question, &request.base, (ProtobufCMessage **)(void *)&list,
                      error));
    for (size_t i = 0; i < list->n_versions; i++) {
        if (list->versions[i]->state == QUARK__VERSION__V1__VERSION_STATE__VERSION_STATE_CURRENT) {
            out->is_current = is_awaited(waiting, list->versions[i]->version);
            out->has_current = true;
        }
        out->is_offered |= list->versions[i]->silos > 0 && is_awaited(waiting, list->versions[i]->version);
    }
    return QVT_OK;
}

/* A version can be current without a rollout, for example after a first deployment. */
static qvt_status look(struct waiting *waiting, struct sighting *out, qvt_error *error)
{
    const rollout_answer *answer;
    *out = (struct sighting){.answer = NULL};
    qvt_status status = get(&waiting->session, waiting->request, &answer, error);
    if (status != QVT_OK && status != QVT_NOT_FOUND) {
        return status;
    }
    const Quark__Version__V1__RolloutType *type = status == QVT_OK ? find_awaited(waiting, answer->rollout) : NULL;
    out->answer = type != NULL ? answer : NULL;
    /* A new type has no other version, so its silos still serve it after its rollout has failed. */
    bool may_be_current = type == NULL || (rollout_has_failed(answer->rollout) && type->from_version[0] != '\0');
    return may_be_current ? look_for_current(waiting, out, error) : QVT_OK;
}

static const char *why_not_begun(const struct sighting *sighting)
{
    if (sighting->is_offered) {
        return "silos offer the version, but it is not higher than the current one, the policy has no steps, or "
               "another "
               "rollout is in the way";
    }
    return sighting->has_current ? "no silo offers the version" : "no silo of this cluster has the type";
}

/* Prints a line if the step or the kind of wait has changed. The kind is the text before the colon. */
static void show_progress(struct waiting *waiting, const struct sighting *sighting)
{
    const rollout_answer *answer = sighting->answer;
    const rollout_message *rollout = answer != NULL ? answer->rollout : NULL;
    const char *waits_for = answer != NULL && answer->progress != NULL ? answer->progress->waits_for : "the tracker";
    char news[sizeof waiting->news];
    struct table line = TABLE_INIT(1);
    if (rollout != NULL) {
        snprintf(news, sizeof news, "%" PRIu64 " %u %.*s", rollout->number, (unsigned)rollout->step,
                 (int)strcspn(waits_for, ":"), waits_for);
    } else {
        snprintf(news, sizeof news, "%.40s", why_not_begun(sighting));
    }
    if (waiting->session.settings->json || strcmp(news, waiting->news) == 0) {
        return;
    }
    memcpy(waiting->news, news, sizeof news);
    if (rollout != NULL) {
        table_add_format(&line, "rollout %" PRIu64 ", step %u/%zu: waits for %s", rollout->number,
                         (unsigned)rollout->step + 1, rollout->n_steps, waits_for);
    } else {
        table_add_format(&line, "the rollout of %s to %s has not begun: %s", waiting->request->actor_type,
                         waiting->request->version, why_not_begun(sighting));
    }
    table_print(&line, stdout);
    (void)fflush(stdout);
}

/* EXIT_TIME_OVER: there is no result yet. */
static enum exit_code judge(const struct sighting *sighting)
{
    const rollout_message *rollout = sighting->answer != NULL ? sighting->answer->rollout : NULL;
    if (sighting->is_current || rollout == NULL) {
        return sighting->is_current ? EXIT_DONE : EXIT_TIME_OVER;
    }
    return rollout->state == STATE(COMPLETED) ? EXIT_DONE
           : rollout->state == STATE(FROZEN)  ? EXIT_FROZEN
           : rollout_has_failed(rollout)      ? EXIT_ROLLED_BACK
                                              : EXIT_TIME_OVER;
}

static enum exit_code show_result(const struct waiting *waiting, const struct sighting *sighting)
{
    const rollout_answer none = QUARK__VERSION__V1__GET_ROLLOUT_RESPONSE__INIT;
    const get_request *request = waiting->request;
    enum exit_code result = judge(sighting);
    if (sighting->answer != NULL && !sighting->is_current) {
        (void)show(&waiting->session, sighting->answer, request->actor_type);
    } else if (waiting->session.settings->json) {
        (void)json_output(GET.answer, &none.base);
    } else if (sighting->is_current) {
        printf("version %s of %s is current\n", request->version, UTF8_SHORT_TEXT(request->actor_type));
    }
    if (result == EXIT_DONE) {
        return EXIT_DONE;
    }
    (void)fflush(stdout);
    return report(result, "the rollout of %s to %s %s", UTF8_SHORT_TEXT(request->actor_type), request->version,
                  sighting->answer == NULL                              ? "has not begun in time"
                  : result == EXIT_TIME_OVER                            ? "has not ended in time, and stays open"
                  : result == EXIT_FROZEN                               ? "is frozen"
                  : sighting->answer->rollout->state == STATE(REPLACED) ? "was replaced"
                                                                        : "was rolled back");
}

/* If no tracker has answered at all, the endpoint is probably wrong. The command then gives up after a minute. */
static enum exit_code wait_until(struct waiting *waiting, int64_t end_ms)
{
    const struct timespec pause = {.tv_nsec = LOOK_EVERY_NS};
    int64_t give_up_ms = session_now_ms() + SESSION_PATIENCE_S * 1000;
    bool has_answered = false, is_away = false;
    for (;; (void)nanosleep(&pause, NULL)) {
        struct sighting sighting;
        qvt_error error;
        arena_reset(&waiting->session.memory);
        qvt_status status = look(waiting, &sighting, &error);
        bool is_over = session_now_ms() >= end_ms;
        if (status == QVT_OK && (is_over || judge(&sighting) != EXIT_TIME_OVER)) {
            return show_result(waiting, &sighting);
        }
        if (status == QVT_OK) {
            show_progress(waiting, &sighting);
            has_answered = true;
        } else if (!session_is_away(status) || (!has_answered && (is_over || session_now_ms() >= give_up_ms))) {
            return report_error(&error);
        } else if (is_over) {
            return report(EXIT_TIME_OVER, "the time is over, and the tracker does not answer: %s", error.message);
        } else if (!is_away) {
            (void)report(EXIT_DONE, "warning: the tracker does not answer, so qvtctl tries again: %s", error.message);
        }
        is_away = status != QVT_OK;
    }
}

static enum exit_code wait_for_rollout(const struct invocation *invocation)
{
    const Google__Protobuf__Duration *time = ((const struct wait_options *)invocation->options)->time;
    struct waiting waiting = {.request = (get_request *)invocation->request};
    const char *why;
    if (invocation->argument_count != 2) {
        return report(EXIT_USAGE, "rollout wait: give one actor type and the version that it gets");
    }
    waiting.request->version = invocation->arguments[1];
    if (semver_parse(&waiting.version, qvt_slice_text(waiting.request->version), &why) != QVT_OK) {
        return report(EXIT_USAGE, "'%s' is no version: %s", UTF8_SHORT_TEXT(waiting.request->version), why);
    }
    /* A tracker that lags behind may still show an earlier try of the same version. */
    waiting.request->linearizable = true;
    enum exit_code code = session_open(&waiting.session, invocation->settings);
    if (code == EXIT_DONE) {
        code = wait_until(&waiting,
                          time == NULL ? INT64_MAX : session_now_ms() + time->seconds * 1000 + time->nanos / 1000000);
        session_close(&waiting.session);
    }
    return code;
}

static const struct flag wait_flags[] = {
    {"--for", "DURATION", "how long to wait at most; 0 looks only once (no limit)",
     OPTION(MESSAGE, struct wait_options, time), .takes_no_time = true},
    {.name = NULL},
};

const struct command command_rollout_wait = {
    .words = "rollout wait",
    .argument = "TYPE VERSION",
    .takes_more = true,
    .summary = "For pipelines: wait for the result of a rollout",
    .details = "Waits for the type's last rollout to VERSION, also if it has not begun yet, and while the tracker is "
               "away.\n"
               "  exit code 0   the rollout has completed, or the version is current\n"
               "  exit code 20  the rollout is frozen\n"
               "  exit code 21  the rollout was rolled back or replaced\n"
               "  exit code 22  the time of --for is over; the rollout is left as it is\n"
               "example: qvtctl rollout wait OrderActor 2.1.0 --for 1h\n",
    .flags = wait_flags,
    .options_size = sizeof(struct wait_options),
    .question = {QUESTION(GET_ROLLOUT, get_rollout), NULL, NULL},
    .argument_field = "actor_type",
    .run = wait_for_rollout,
};
