#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/environment.h"
#include "base/log.h"
#include "base/mistyped_variables.h"
#include "client/lib/core/client.h"
#include "client/lib/core/error_log.h"
#include "rules/validate.h"

/* A line on its way to the loop thread. */
struct log_line {
    struct job job;
    qvt_client *client;
    qvt_log_level level;
    char text[];
};

/* Whether this line was printed already. Repeated attempts write lines that differ only in retry_ms, so that field is
 * ignored. */
static bool was_printed(struct printed_lines *printed, const char *text)
{
    const char *pause = strstr(text, " retry_ms=");
    size_t len = pause != NULL ? (size_t)(pause - text) : strlen(text);
    for (size_t i = 0; i < printed->count; i++) {
        if (strlen(printed->lines[i]) == len && memcmp(printed->lines[i], text, len) == 0) {
            return true;
        }
    }

    if (printed->count == PRINTED_LINES_MAX) {
        free(printed->lines[0]);
        memmove(printed->lines, printed->lines + 1, --printed->count * sizeof printed->lines[0]);
    }

    char *line = strndup(text, len);
    if (line != NULL) {
        printed->lines[printed->count++] = line;
    }
    return false;
}

void log_forget(qvt_client *client)
{
    struct printed_lines *printed = &client->printed;
    while (printed->count > 0) {
        free(printed->lines[--printed->count]);
    }
}

void log_line(qvt_client *client, qvt_log_level level, const char *text)
{
    if (client->options.on_log != NULL) {
        client->options.on_log(client->options.data, level, text);
    } else if (level >= QVT_LOG_INFO && !was_printed(&client->printed, text)) {
        log_to_stderr(text);
    }
}

static void on_line(struct job *job)
{
    struct log_line *line = LIST_ENTRY(job, struct log_line, job);
    log_line(line->client, line->level, line->text);
    free(line);
}

static void post_line(void *data, enum log_level level, qvt_slice text)
{
    qvt_client *client = data;
    struct log_line *line = malloc(sizeof *line + text.len + 1);
    if (line == NULL) {
        return;
    }

    *line = (struct log_line){{.run = on_line}, client, (qvt_log_level)level};
    memcpy(line->text, text.data, text.len);
    line->text[text.len] = '\0';

    if (loop_is_current(&client->loop)) {
        on_line(&line->job);
    } else {
        loop_post(&client->loop, &line->job);
    }
}

struct log log_of(qvt_client *client)
{
    return (struct log){.level = LOG_DEBUG, .format = LOG_TEXT, .sink = post_line, .data = client};
}

void log_misspelt_variables(qvt_client *client)
{
    const struct log log = log_of(client);
    qvt_slice name;

    for (size_t cursor = 0; mistyped_variables_next(&cursor, &name);) {
        log_write(&log, LOG_WARN, "unknown variable is ignored", log_slice("name", name),
                  log_text("message", "libqvt reads QVT_ENDPOINTS, QVT_CLUSTER, QVT_TOKEN, QVT_TOKEN_FILE and "
                                      "QVT_CLIENT_TLS*"));
    }
}

void log_odd_service(qvt_client *client, const char *service)
{
    const struct log log = log_of(client);
    qvt_error doubt;
    if (validate_doubts_service(qvt_slice_text(service), &doubt)) {
        log_write(&log, LOG_WARN, "odd service name", log_text("message", doubt.message));
    }
}

void log_local_tracker(qvt_client *client)
{
    static atomic_flag was_logged = ATOMIC_FLAG_INIT;
    const struct log log = log_of(client);
    if (client->options.on_log == NULL && atomic_flag_test_and_set(&was_logged)) {
        return; /* tests make many clients: one line on stderr is enough */
    }

    if (client->has_named_tracker) {
        log_write(&log, LOG_INFO, "local_tracker", log_text("reason", "named"),
                  log_text("message", "other processes cannot see this one, because its endpoint is local"));
    } else {
        log_write(&log, LOG_INFO, "local_tracker", log_text("reason", "no_endpoints"),
                  log_text("message", "other processes cannot see this one, because QVT_ENDPOINTS names no tracker"));
    }
}

void log_registered(qvt_client *client, const char *silo_id)
{
    const struct log log = log_of(client);
    const bool is_local = link_is_local(&client->link);
    log_forget(client);
    if (!is_local || client->options.on_log != NULL) {
        log_write(&log, LOG_INFO, "silo registered", log_text("silo_id", silo_id),
                  log_text("tracker", is_local ? "local" : qvt_rpc_channel_endpoint(client->link.channel)));
    }
}

void log_lease_lost(qvt_client *client, const char *silo_id)
{
    const struct log log = log_of(client);
    log_forget(client);
    log_write(&log, LOG_WARN, "lease lost", log_text("silo_id", silo_id),
              log_text("message", "no tracker confirms that this silo lives, so others may take it for dead"));
}

void log_excused_actor(qvt_client *client, const char *actor_type)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "one actor keeps failing", log_text("actor_type", actor_type),
              log_text("message", "other actors of the type work, so the open rollout does not count these failures"));
}

void log_silo_taken(qvt_client *client, const char *silo_id, const char *address, const char *taken_by)
{
    const struct log log = log_of(client);
    log_write(&log, LOG_WARN, "silo id taken", log_text("silo_id", silo_id), log_text("address", address),
              log_text("taken_by", taken_by[0] == '\0' ? "unknown" : taken_by),
              log_text("message", "another process registered this silo id, so this silo ends; give each process an id "
                                  "of its own, and start a successor only after its predecessor has left"));
}

void log_attempt(qvt_client *client, const char *event, const qvt_error *error, uint32_t retry_ms)
{
    const struct log log = log_of(client);
    log_write_error(&log, event, error, retry_ms);
}
