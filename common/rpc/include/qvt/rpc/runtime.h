/* The loop on which servers and channels run. Each loop has one runtime and one thread. There is no global state. */
#ifndef QVT_RPC_RUNTIME_H
#define QVT_RPC_RUNTIME_H

#include "qvt/slice.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct qvt_rpc_runtime qvt_rpc_runtime;

typedef enum qvt_rpc_log_level { QVT_RPC_DEBUG, QVT_RPC_INFO, QVT_RPC_WARN, QVT_RPC_ERROR } qvt_rpc_log_level;

typedef struct qvt_rpc_runtime_options {
    uint32_t size; /* sizeof this struct */
    /* A `uv_loop_t *` of the caller. The caller runs it, and closes it after qvt_rpc_runtime_free. NULL: the runtime
     * makes a loop of its own, and qvt_rpc_runtime_run runs it. */
    void *uv_loop;
    /* Gets one log line at a time, as key=value text. NULL: no log. */
    void (*on_log)(void *data, qvt_rpc_log_level level, qvt_slice line);
    void *data;
} qvt_rpc_runtime_options;

/* clang-format off */
#define QVT_RPC_RUNTIME_OPTIONS_INIT                   \
    {                                                  \
        /* size */    sizeof(qvt_rpc_runtime_options), \
        /* uv_loop */ NULL,                            \
        /* on_log */  NULL,                            \
        /* data */    NULL                             \
    }
/* clang-format on */

/* Makes a runtime. options may be NULL. NO_MEMORY, UNAVAILABLE if the loop cannot be made. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_runtime_new(qvt_rpc_runtime **out, const qvt_rpc_runtime_options *options);

/* Frees the runtime. Close all its servers and channels first. If the loop is yours, run it once more before
 * uv_loop_close, so that it lets go of the runtime's handles. NULL is fine. */
QVT_API void qvt_rpc_runtime_free(qvt_rpc_runtime *runtime);

/* The `uv_loop_t *`. Borrowed. */
QVT_API void *qvt_rpc_runtime_loop(qvt_rpc_runtime *runtime);

/* Runs the loop until qvt_rpc_runtime_stop, or until there is nothing left to do. Loop thread. */
QVT_API void qvt_rpc_runtime_run(qvt_rpc_runtime *runtime);

/* Makes qvt_rpc_runtime_run return. Loop thread. */
QVT_API void qvt_rpc_runtime_stop(qvt_rpc_runtime *runtime);

#ifdef __cplusplus
}
#endif

#endif
