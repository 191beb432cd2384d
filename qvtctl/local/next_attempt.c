#include "qvtctl/local/next_attempt.h"

#include <string.h>

#include "base/check.h"
#include "base/secrets.h"
#include "base/utf8.h"
#include "client/lib/cache/relay.h"
#include "qvtctl/cli/session.h"
#include "rules/empty_reason.h"

enum {
    REASON_BYTES_MAX = 1024,
    DOUBT_PAUSE_MS = 80 /* if a call has paused this long, a working tracker would have sent any new routes */
};

/* ---- answers ---- */

/* A reason may repeat what the program has sent, so its control characters are shown as \xNN. */
static qvt_status write_reason(struct buf *out, const char *verb, const char *reason)
{
    char shown[REASON_BYTES_MAX];
    utf8_show(qvt_slice_text(reason), UTF8_ONE_LINE, shown, sizeof shown);
    secrets_mask(shown);
    return buf_printf(out, "%s\t%s\n", verb, shown);
}

/* Only wrong arguments are an error of the setup. After any other failure, the caller may try the call again. */
static qvt_status write_failure(struct buf *out, const qvt_error *error)
{
    const bool is_of_setup = error->status == QVT_INVALID_ARGUMENT || error->status == QVT_RESOURCE_EXHAUSTED;
    return write_reason(out, is_of_setup ? "error" : "stop", error->message);
}

static qvt_status write_call(struct buf *out, const struct attempts *attempts, const qvt_found_silo *silo)
{
    const bool needs_brackets = strchr(silo->address, ':') != NULL && silo->address[0] != '[';
    QVT_TRY(buf_append_text(out, "call\t"));
    QVT_TRY(line_write_state(out, attempts));
    return buf_printf(out, needs_brackets ? "\t[%s]:%u\n" : "\t%s:%u\n", silo->address, (unsigned)silo->port);
}

static qvt_status write_pause(struct buf *out, const struct attempts *attempts, uint32_t pause_ms)
{
    QVT_TRY(buf_append_text(out, "wait\t"));
    QVT_TRY(line_write_state(out, attempts));
    return buf_printf(out, "\t%u\n", (unsigned)pause_ms);
}

static qvt_status write_lack_of_routes(struct buf *out, const struct needs *needs)
{
    char reason[REASON_BYTES_MAX];
    qvt_error error;
    qvt_client_last_error(needs->client, &error);

    if (error.status == QVT_OK) {
        (void)utf8_format(reason, sizeof reason, "the tracker at %s has not answered yet",
                          needs->options->endpoints[0]);
    } else {
        (void)utf8_format(reason, sizeof reason, "no tracker has sent the routes yet: %s", error.message);
    }
    return write_reason(out, "stop", reason);
}

/* `result` is NULL if the routes are not known. */
static qvt_status write_end(struct buf *out, const struct needs *needs, const qvt_find_result *result)
{
    if (result == NULL) {
        return write_lack_of_routes(out, needs);
    }
    if (qvt_find_result_count(result) > 0) {
        return write_reason(out, "stop", "no silo has taken the call");
    }

    const qvt_empty_reason reason = qvt_find_result_empty_reason(result);
    return buf_printf(out, "stop\t%s (%s)\n", empty_reason_describe((enum proto_empty_reason)reason),
                      qvt_empty_reason_name(reason));
}

/* ---- deciding ---- */

static struct attempts_pick describe_pick(const qvt_find_result *result, const qvt_found_silo *silo)
{
    const qvt_home *home = result != NULL ? qvt_find_result_home(result) : NULL;
    return (struct attempts_pick){.incarnation = silo != NULL ? silo->incarnation : 0,
                                  .has_home = home != NULL,
                                  .is_moving = home != NULL && home->is_moving};
}

static qvt_status decide(struct buf *out, struct needs *needs, struct need *need, struct line_next *line,
                         int64_t now_ms)
{
    struct attempts *attempts = &line->attempts;
    const struct relay_tried tried = {attempts->tried, attempts->tried_count};
    qvt_find_request request = need->request;
    request.actor_id = (const char *)line->actor.data;

    qvt_find_result *result;
    const qvt_found_silo *silo;
    qvt_error error;
    qvt_status status = relay_pick(&result, &silo, needs->client, &request, tried, &error);
    if (status != QVT_OK && status != QVT_UNAVAILABLE) {
        return write_failure(out, &error);
    }
    if (status == QVT_UNAVAILABLE || attempts->pause_ms >= DOUBT_PAUSE_MS) {
        needs_inquire(needs, need);
    }

    uint32_t pause_ms;
    switch (attempts_decide(attempts, &need->history, describe_pick(result, silo), now_ms, &pause_ms)) {
    case ATTEMPTS_CALL: status = write_call(out, attempts, silo); break;
    case ATTEMPTS_PAUSE: status = write_pause(out, attempts, pause_ms); break;
    case ATTEMPTS_GIVE_UP: status = write_end(out, needs, result); break;
    }
    qvt_find_result_free(result);
    return status;
}

qvt_status next_attempt_prepare(struct buf *out, struct needs *needs, const struct line_service *service)
{
    qvt_error error;
    if (needs_get(needs, service, &error) == NULL) {
        return write_reason(out, "error", error.message);
    }
    return buf_append_text(out, "ok\n");
}

qvt_status next_attempt_answer(struct buf *out, struct needs *needs, struct line_next *line)
{
    qvt_error error;
    struct need *need = needs_get(needs, &line->service, &error);
    if (need == NULL) {
        return write_failure(out, &error);
    }
    if (memchr(line->actor.data, '\0', line->actor.len) != NULL) {
        return write_reason(out, "error", "qvt-actor has a zero byte");
    }

    const int64_t now_ms = session_now_ms();
    if (line->progress == PROGRESS_NONE) {
        line->attempts = attempts_begin(&need->history, line->timeout_ms, now_ms);
    } else if (line->progress == PROGRESS_ATTEMPT) {
        qvt_client_note_silence(needs->client, attempts_find_silent(&line->attempts, line->outcome));
        const char *reason = attempts_record(&line->attempts, &need->history, line->call, line->outcome);
        if (reason != NULL) {
            return write_reason(out, "stop", reason);
        }
    }
    return decide(out, needs, need, line, now_ms);
}
