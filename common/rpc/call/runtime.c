/* The event loop and the log that servers and channels share, and how they take options and metadata. */
#include "rpc/call/runtime.h"

#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/defaults.h"
#include "base/descriptors.h"
#include "base/minmax.h"
#include "qvt/rpc/init.h"

static void write_line(void *data, enum log_level level, qvt_slice line)
{
    qvt_rpc_runtime *runtime = data;
    runtime->options.on_log(runtime->options.data, (qvt_rpc_log_level)level, line);
}

static void init(qvt_rpc_runtime *runtime, const qvt_rpc_runtime_options *options)
{
    runtime->options = (qvt_rpc_runtime_options)QVT_RPC_RUNTIME_OPTIONS_INIT;
    runtime_read_options(&runtime->options, sizeof(runtime->options), options);
    runtime->log = (struct log){.level = LOG_DEBUG, .format = LOG_TEXT, .data = runtime};
    if (runtime->options.on_log != NULL) {
        runtime->log.sink = write_line;
    }
    runtime->uv = runtime->options.uv_loop;
}

qvt_status qvt_rpc_runtime_new(qvt_rpc_runtime **out, const qvt_rpc_runtime_options *options)
{
    qvt_rpc_runtime *runtime = calloc(1, sizeof(*runtime));
    if (runtime == NULL) {
        return QVT_NO_MEMORY;
    }
    init(runtime, options);

    qvt_status status = QVT_UNAVAILABLE;
    if (runtime->uv == NULL) {
        if (descriptors_prepare() != QVT_OK || uv_loop_init(&runtime->own_loop) != 0) {
            goto fail_loop;
        }
        runtime->uv = &runtime->own_loop;
    }

    status = net_loop_new(&runtime->loop, runtime->uv);
    if (status != QVT_OK) {
        goto fail_net;
    }

    *out = runtime;
    return QVT_OK;

fail_net:
    if (runtime->uv == &runtime->own_loop) {
        uv_loop_close(&runtime->own_loop);
    }
fail_loop:
    free(runtime);
    return status;
}

void qvt_rpc_runtime_free(qvt_rpc_runtime *runtime)
{
    if (runtime == NULL) {
        return;
    }

    net_loop_close(runtime->loop);
    if (runtime->uv == &runtime->own_loop) {
        uv_run(runtime->uv, UV_RUN_DEFAULT);
        int result = uv_loop_close(runtime->uv);
        QVT_ASSERT(result == 0);
    }
    free(runtime);
}

void runtime_use_log(qvt_rpc_runtime *runtime, const struct log *log)
{
    runtime->log = *log;
}

void *qvt_rpc_runtime_loop(qvt_rpc_runtime *runtime)
{
    return runtime->uv;
}

void qvt_rpc_runtime_run(qvt_rpc_runtime *runtime)
{
    uv_run(runtime->uv, UV_RUN_DEFAULT);
}

void qvt_rpc_runtime_stop(qvt_rpc_runtime *runtime)
{
    uv_stop(runtime->uv);
}

void runtime_read_options(void *out, uint32_t out_size, const void *given)
{
    uint32_t given_size = 0;
    if (given != NULL) {
        memcpy(&given_size, given, sizeof(given_size));
        memcpy(out, given, min_u32(given_size, out_size));
        memcpy(out, &out_size, sizeof(out_size));
    }
}

qvt_status runtime_add_metadata(struct metadata_list *out, const qvt_rpc_metadata_entry *entry)
{
    struct buf encoded = BUF_INIT;
    QVT_TRY(qvt_rpc_metadata_check(entry));
    if (!metadata_is_binary(entry->name)) {
        return metadata_list_add(out, entry->name, metadata_trim(entry->value));
    }

    qvt_status status = base64_encode(&encoded, entry->value);
    if (status == QVT_OK) {
        status = metadata_list_add(out, entry->name, buf_slice(&encoded));
    }
    buf_deinit(&encoded);
    return status;
}

DEFINE_INIT(qvt_rpc_channel_options, QVT_RPC_CHANNEL_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_call_options, QVT_RPC_CALL_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_runtime_options, QVT_RPC_RUNTIME_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_server_options, QVT_RPC_SERVER_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_tls_server_options, QVT_RPC_TLS_SERVER_OPTIONS_INIT)
DEFINE_INIT(qvt_rpc_tls_client_options, QVT_RPC_TLS_CLIENT_OPTIONS_INIT)
