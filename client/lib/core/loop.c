#include "client/lib/core/loop.h"

#include "base/check.h"
#include "base/descriptors.h"
#include "base/thread.h"

static bool pop_job(struct loop *loop, struct job **out)
{
    bool found;
    uv_mutex_lock(&loop->lock);
    found = !list_is_empty(&loop->inbox);
    if (found) {
        *out = LIST_ENTRY(loop->inbox.next, struct job, node);
        list_remove(&(*out)->node);
    }
    uv_mutex_unlock(&loop->lock);
    return found;
}

void loop_run_jobs(struct loop *loop)
{
    struct job *job;
    while (pop_job(loop, &job)) {
        job->run(job);
    }
}

static void on_wake(uv_async_t *wake)
{
    loop_run_jobs(wake->data);
}

qvt_status loop_init(struct loop *loop)
{
    list_init(&loop->inbox);
    loop->on_orphan = NULL;

    QVT_TRY(descriptors_prepare());
    if (uv_loop_init(&loop->uv) != 0) {
        return QVT_UNAVAILABLE;
    }
    if (uv_async_init(&loop->uv, &loop->wake, on_wake) != 0) {
        uv_loop_close(&loop->uv);
        return QVT_UNAVAILABLE;
    }

    QVT_ASSERT(uv_mutex_init(&loop->lock) == 0);
    loop->wake.data = loop;
    return QVT_OK;
}

static void run(void *data)
{
    struct loop *loop = data;
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    if (loop->on_orphan != NULL) {
        loop->on_orphan(loop);
    }
}

/* Signals are meant for the application's threads. The thread also blocks SIGPIPE, which its own writes raise. */
qvt_status loop_start(struct loop *loop)
{
    sigset_t before;
    thread_block_signals(&before);
    int failed = uv_thread_create(&loop->thread, run, loop);
    thread_set_mask(&before, NULL);
    return failed == 0 ? QVT_OK : QVT_UNAVAILABLE;
}

/* uv_async_send writes to a descriptor. If the thread were cancelled there, the loop would wait for it for ever. */
void loop_wake(uv_async_t *wake)
{
    const int cancel_state = thread_disable_cancel();
    uv_async_send(wake);
    thread_restore_cancel(cancel_state);
}

void loop_post(struct loop *loop, struct job *job)
{
    uv_mutex_lock(&loop->lock);
    list_push_back(&loop->inbox, &job->node);
    uv_mutex_unlock(&loop->lock);
    loop_wake(&loop->wake);
}

bool loop_is_current(const struct loop *loop)
{
    uv_thread_t self = uv_thread_self();
    return uv_thread_equal(&self, &loop->thread) != 0;
}

void loop_orphan(struct loop *loop, void (*on_end)(struct loop *loop))
{
    loop->on_orphan = on_end;
    pthread_detach(loop->thread);
}

void loop_leave(struct loop *loop)
{
    uv_close((uv_handle_t *)&loop->wake, NULL);
    uv_stop(&loop->uv);
}

void loop_deinit(struct loop *loop)
{
    /* uv_run returns early, once, for the uv_stop of loop_leave. */
    while (uv_run(&loop->uv, UV_RUN_DEFAULT) != 0) {}
    QVT_ASSERT(uv_loop_close(&loop->uv) == 0);
    uv_mutex_destroy(&loop->lock);
}
