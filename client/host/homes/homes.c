#include "client/host/homes/homes.h"

#include <stdlib.h>

#include "base/check.h"
#include "client/core/call.h"
#include "client/local/homes.h"
#include "client/local/transport.h"

static void on_timer(uv_timer_t *timer)
{
    struct homes *homes = timer->data;
    const int64_t next_us = host_advance(homes->host);
    homes_send_ends(homes);
    if (next_us != INT64_MAX) {
        const int64_t left_us = next_us - monotonic_us();
        uv_timer_start(timer, on_timer, left_us > 0 ? (uint64_t)(left_us + 999) / 1000 : 1, 0);
    }
}

static void on_wake(uv_async_t *handle)
{
    struct homes *homes = handle->data;
    on_timer(&homes->timer);
}

static void wake(void *data)
{
    struct homes *homes = data;
    uv_async_send(&homes->wake);
}

static void note_call(void *data, const char *actor_type, uint64_t latency_us, bool failed)
{
    const struct homes *homes = data;
    qvt_client_note_call(homes->client, actor_type, latency_us, failed);
}

bool homes_may_log(struct homes *homes)
{
    enum { LOG_PAUSE_US = 5000000 };
    const int64_t now_us = monotonic_us();
    const bool may_log = now_us - homes->logged_us > LOG_PAUSE_US;
    homes->logged_us = may_log ? now_us : homes->logged_us;
    return may_log;
}

/* --- start --- */

struct opening {
    struct job job;
    struct call call;
    struct homes *homes;
    const char *silo_address;
};

static void on_open(struct job *job)
{
    struct opening *opening = LIST_ENTRY(job, struct opening, job);
    struct homes *homes = opening->homes;
    qvt_client *client = homes->client;
    qvt_error error;
    qvt_error_clear(&error);
    QVT_ASSERT(uv_async_init(&client->loop.uv, &homes->wake, on_wake) == 0);
    QVT_ASSERT(uv_timer_init(&client->loop.uv, &homes->timer) == 0);
    homes->wake.data = homes->timer.data = homes;
    homes->open = 2;
    homes->hooks = homes_hooks;
    client->homes = &homes->hooks;
    if (local_cluster_of(&client->link) != NULL) {
        (void)!local_homes_take(local_cluster_of(&client->link), &homes->options, &error);
    } else if (identity_new(&homes->identity, &error) == QVT_OK) {
        (void)!chunks_listen(homes, opening->silo_address, &error);
    }
    call_end(&opening->call, &error, NULL);
}

static qvt_status open_homes(struct homes *homes, const char *silo_address, qvt_error *error)
{
    const struct host_driver driver = {clock_system(),  wake,      chunks_send, homes_end_move,
                                       peers_give_back, note_call, homes};
    struct opening opening = {.job.run = on_open, .homes = homes, .silo_address = silo_address};
    qvt_call_options options = QVT_CALL_OPTIONS_INIT;
    options.error = error;
    homes->ends = calloc(homes->options.type_count, sizeof *homes->ends);
    if (homes->ends == NULL || host_new(&homes->host, &homes->options, &driver) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the slots of the homed types");
    }
    QVT_TRY(call_begin(&opening.call, homes->client, &options, true));
    call_prepare(&opening.call);
    homes->is_running = true;
    loop_post(&homes->client->loop, &opening.job);
    return call_wait(&opening.call, QVT_OK);
}

qvt_status homes_start(struct homes **out, qvt_client *client, const qvt_homes_options *given,
                       const struct silo_copy *silo, qvt_error *error)
{
    struct homes *homes = calloc(1, sizeof *homes);
    *out = NULL;
    if (homes == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a silo");
    }
    homes->client = client;
    arena_init(&homes->arena, SIZE_MAX / 2);
    pthread_mutex_init(&homes->peers_lock, NULL);
    QVT_ASSERT(uv_sem_init(&homes->is_stopped, 0) == 0);
    const qvt_status status = homes_read_options(homes, given, silo->versions, error);
    if (status != QVT_OK || homes->options.type_count == 0) {
        homes_free(homes);
        return status;
    }
    *out = homes;
    return open_homes(homes, silo->options.address, error);
}

/* --- end --- */

void homes_on_closed(void *data)
{
    struct homes *homes = data;
    if (--homes->open == 0) {
        loop_post(&homes->client->loop, &homes->stopping);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    homes_on_closed(handle->data);
}

static void on_all_closed(struct job *job)
{
    struct homes *homes = LIST_ENTRY(job, struct homes, stopping);
    qvt_rpc_server_free(homes->server);
    uv_sem_post(&homes->is_stopped);
}

static void on_stop(struct job *job)
{
    struct homes *homes = LIST_ENTRY(job, struct homes, stopping);
    job->run = on_all_closed;
    qvt_watch_close(homes->watch);
    homes->watch = NULL;
    peers_unlist(homes);
    peers_sweep(homes);
    if (local_cluster_of(&homes->client->link) != NULL) {
        local_homes_give(local_cluster_of(&homes->client->link), &homes->options);
    }
    if (homes->server != NULL) {
        qvt_rpc_server_shutdown(homes->server, 0, homes_on_closed, homes);
    }
    uv_close((uv_handle_t *)&homes->wake, on_handle_closed);
    uv_close((uv_handle_t *)&homes->timer, on_handle_closed);
}

void homes_stop(struct homes *homes)
{
    if (homes != NULL && homes->is_running) {
        homes->is_running = false;
        host_end(homes->host);
        homes->stopping.run = on_stop;
        loop_post(&homes->client->loop, &homes->stopping);
        uv_sem_wait(&homes->is_stopped);
    }
}

void homes_free(struct homes *homes)
{
    if (homes == NULL) {
        return;
    }
    host_free(homes->host);
    identity_free(homes->identity);
    text_map_deinit(&homes->peers, NULL);
    version_pool_deinit(&homes->versions);
    free(homes->ends);
    arena_deinit(&homes->arena);
    uv_sem_destroy(&homes->is_stopped);
    pthread_mutex_destroy(&homes->peers_lock);
    free(homes);
}
