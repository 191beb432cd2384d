/* Makes and frees a client.
 *
 * client_new checks the options, prepares the loop, opens the link, and starts the loop thread. If a step fails, it
 * undoes the earlier ones on the caller's thread.
 *
 * Freeing runs on the loop thread. It closes the watches, cancels the writes that wait, unregisters the silo (the
 * farewell), and closes the link. The caller waits for the thread. If the caller is a callback, the thread frees the
 * client by itself and then calls on_freed. If the tracker does not answer the farewell in time, the client ends all
 * the same. */
#include "client/lib/core/client.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/thread.h"
#include "client/lib/core/fork_log.h"
#include "client/lib/core/options.h"
#include "client/lib/core/remote_call.h"
#include "client/lib/core/watch.h"
#include "rules/validate.h"

static void on_begin(struct job *job)
{
    qvt_client *client = LIST_ENTRY(job, struct qvt_client, beginning);
    if (link_is_local(&client->link)) {
        log_local_tracker(client);
    }
    cache_start(&client->cache);
}

/* Tells the cache which types the options want from the start. */
static qvt_status want_types(qvt_client *client, qvt_error *error)
{
    const qvt_client_options *options = &client->options;
    for (size_t i = 0; i < options->cached_type_count; i++) {
        const char *type = options->cached_types[i];
        QVT_TRY(validate_actor_type(qvt_slice_text(type), "cached_types", error));
        if (cache_want(&client->cache, type) != QVT_OK) {
            return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
        }
    }

    client->beginning.run = on_begin;
    if (options->cached_type_count > 0 || link_is_local(&client->link)) {
        loop_post(&client->loop, &client->beginning);
    }
    return QVT_OK;
}

/* The last step on the loop. It closes all handles that the client still has. */
static void on_link_closed(void *data)
{
    qvt_client *client = data;
    registration_close(&client->registration);
    cache_close(&client->cache);
    loop_leave(&client->loop);
}

static void leave(qvt_client *client)
{
    if (client->link.transport != NULL) {
        client->link.transport->close(&client->link, on_link_closed, client);
    } else {
        on_link_closed(client);
    }
}

/* Runs after the loop thread has ended, or if it never started. */
static void destroy(qvt_client *client)
{
    /* A channel that closes without the thread still needs its loop to turn. */
    while (client->link.channel != NULL && !uv_is_closing((uv_handle_t *)&client->loop.wake)) {
        uv_run(&client->loop.uv, UV_RUN_ONCE);
    }

    qvt_rpc_runtime_free(client->runtime);
    loop_deinit(&client->loop);
    cache_deinit(&client->cache);
    registration_deinit(&client->registration);
    headers_deinit(&client->headers);
    facts_deinit(&client->facts);
    log_forget(client);
    free(client->cluster);
    free(client);
}

static qvt_status check_options(const qvt_client_options *options, qvt_error *error)
{
    if (options->default_timeout_ms == 0) {
        return qvt_error_field(error, "default_timeout_ms", "default_timeout_ms is 0; a call needs a deadline");
    }
    if (options->reconnect_max_ms == 0) {
        return qvt_error_field(error, "reconnect_max_ms", "reconnect_max_ms is 0; it is a pause of at least 1 ms");
    }
    if (options->connect_timeout_ms == 0) {
        return qvt_error_field(error, "connect_timeout_ms", "connect_timeout_ms is 0; an attempt needs time");
    }
    return QVT_OK;
}

qvt_status client_new(qvt_client **out, const qvt_client_options *given, link_opener *open_link, qvt_error *error)
{
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    QVT_TRY(options_read(&options, sizeof options, given, "qvt_client_options", error));
    QVT_TRY(check_options(&options, error));
    QVT_TRY(entropy_check_system(error));

    qvt_client *client = calloc(1, sizeof *client);
    if (client == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
    }
    client->cluster = strdup(options.cluster != NULL ? options.cluster : "");
    qvt_status status = QVT_NO_MEMORY;
    if (client->cluster != NULL) {
        status = loop_init(&client->loop);
    }
    if (status != QVT_OK) {
        free(client->cluster);
        free(client);
        return qvt_error_set(error, status, NULL, "no memory or no file descriptor for a client");
    }

    client->options = options;
    client->forks = fork_count();
    list_init(&client->watches);
    list_init(&client->repeated_finds);
    list_init(&client->paused_calls);
    facts_init(&client->facts);
    registration_init(&client->registration, client);
    cache_init(&client->cache, client, !options.without_cache);

    client->link.loop = &client->loop;
    status = open_link(client, error);
    client->options.token = NULL;
    if (status == QVT_OK) {
        status = want_types(client, error);
    }

    if (status == QVT_OK) {
        status = loop_start(&client->loop);
        if (status != QVT_OK) {
            qvt_error_set(error, status, NULL, "the system refuses a thread");
        }
    } else {
        loop_run_jobs(&client->loop); /* a warning of a misspelt variable may explain the failure */
    }
    if (status != QVT_OK) {
        leave(client);
        destroy(client);
        return status;
    }

    *out = client;
    return QVT_OK;
}

/* If the tracker did not get the farewell, the lease ends by itself. The answer may say that another process took the
 * silo id. Then the client first logs who took it, and client_on_notice repeats the farewell, which ends at
 * once. */
static void on_farewell(struct write *write, const qvt_error *error)
{
    qvt_client *client = LIST_ENTRY(write, struct qvt_client, farewell);
    (void)error;
    client->is_saying_farewell = false;
    if (!client->notice.is_asking) {
        leave(client);
    }
}

static void say_farewell(qvt_client *client)
{
    client->is_saying_farewell = true;
    client->farewell.kind = WRITE_UNREGISTER;
    client->farewell.deadline_us = 0;
    client->farewell.timeout_ms = client->farewell_ms;
    client->farewell.on_done = on_farewell;
    registration_write(&client->registration, &client->farewell);
}

void client_on_notice(qvt_client *client)
{
    if (client->is_leaving && !client->is_saying_farewell) {
        say_farewell(client);
    }
}

static void on_leave(struct job *job)
{
    qvt_client *client = LIST_ENTRY(job, struct qvt_client, leaving);
    client->is_leaving = true;
    watch_close_all(client);
    repeated_finds_end_all(client);
    registration_stop(&client->registration);
    remote_call_cancel_paused(client);

    if (!client->notice.is_asking) {
        say_farewell(client);
    }
}

static void on_orphan(struct loop *loop)
{
    qvt_client *client = LIST_ENTRY(loop, struct qvt_client, loop);
    qvt_client_options options = client->options;
    destroy(client);
    if (options.on_freed != NULL) {
        options.on_freed(options.data);
    }
}

/* In a forked process this does nothing: there is no thread to end, and the parent still uses the client's
 * descriptors. */
void qvt_client_free(qvt_client *client)
{
    if (client != NULL) {
        client_free_within(client, client->options.default_timeout_ms);
    }
}

void client_free_within(qvt_client *client, uint32_t farewell_ms)
{
    if (client_is_foreign(client)) {
        return;
    }

    fork_log_set_activity(client, NULL);
    client->leaving.run = on_leave;
    client->farewell_ms = farewell_ms;
    if (loop_is_current(&client->loop)) {
        loop_orphan(&client->loop, on_orphan);
        loop_post(&client->loop, &client->leaving);
        return;
    }

    const int cancel_state = thread_disable_cancel();
    loop_post(&client->loop, &client->leaving);
    uv_thread_join(&client->loop.thread);
    destroy(client);
    thread_restore_cancel(cancel_state);
}

bool qvt_client_is_local(const qvt_client *client)
{
    return link_is_local(&client->link);
}

void qvt_client_last_error(const qvt_client *client, qvt_error *out)
{
    if (client_is_foreign(client)) {
        (void)client_foreign_error(out);
    } else {
        facts_read_error(facts_of(client), out);
    }
}

qvt_status client_foreign_error(qvt_error *error)
{
    return qvt_error_set(error, QVT_FAILED_PRECONDITION, "FORKED",
                         "the client was made before this process was forked: make one in this process");
}

void client_record_error(qvt_client *client, const qvt_error *error)
{
    if (error->status != QVT_OK && !client_is_foreign(client)) {
        facts_set_error(&client->facts, error);
    }
}
