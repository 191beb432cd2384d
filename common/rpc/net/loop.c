#include "rpc/net/loop.h"

#include <stdlib.h>

#include "base/check.h"
#include "rpc/net/conn.h"

static void on_flush(uv_prepare_t *handle)
{
    struct net_loop *loop = handle->data;
    loop->turn++;
    loop->turn_bytes = 0;
    while (!list_is_empty(&loop->unflushed)) {
        net_conn_flush(LIST_ENTRY(loop->unflushed.next, struct net_conn, unflushed));
    }
}

qvt_status net_loop_new(struct net_loop **out, uv_loop_t *uv)
{
    struct net_loop *loop = calloc(1, sizeof(*loop));
    if (loop == NULL) {
        return QVT_NO_MEMORY;
    }

    loop->uv = uv;
    list_init(&loop->unflushed);
    net_timers_init(&loop->timers, uv);
    http2_pool_init(&loop->pool);

    uv_prepare_init(uv, &loop->flush);
    loop->flush.data = loop;
    uv_prepare_start(&loop->flush, on_flush);
    uv_unref((uv_handle_t *)&loop->flush);
    loop->handles_open = 2;

    *out = loop;
    return QVT_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct net_loop *loop = handle->data;
    if (--loop->handles_open == 0) {
        http2_pool_deinit(&loop->pool);
        buf_deinit(&loop->tls_out);
        free(loop);
    }
}

void net_loop_close(struct net_loop *loop)
{
    QVT_ASSERT(list_is_empty(&loop->unflushed) && loop->timers.root == NULL);
    uv_close((uv_handle_t *)&loop->flush, on_handle_closed);
    loop->timers.handle.data = loop; /* nothing runs on it any more */
    uv_close((uv_handle_t *)&loop->timers.handle, on_handle_closed);
}
