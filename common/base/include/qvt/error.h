/* An error: a code, a reason for programs, a message for people, and facts. gRPC sends it as google.rpc.Status with
 * ErrorInfo, BadRequest and RetryInfo. */
#ifndef QVT_ERROR_H
#define QVT_ERROR_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define QVT_ERROR_DOMAIN "quark.version.v1"
#define QVT_ERROR_MESSAGE_MAX 512
#define QVT_ERROR_FIELD_MAX 128
#define QVT_ERROR_FACT_MAX 4

/* A plain value that belongs to the caller. Nothing in it needs freeing. */
typedef struct qvt_error {
    qvt_status status;
    uint32_t retry_delay_ms;             /* how long to wait before the next try; 0: not known */
    const char *reason;                  /* ErrorInfo.reason, static, such as "ETAG_MISMATCH"; NULL: no ErrorInfo */
    char field[QVT_ERROR_FIELD_MAX];     /* BadRequest field path, such as "silo.port"; "": none */
    char message[QVT_ERROR_MESSAGE_MAX]; /* UTF-8 with a NUL; a text that is too long is cut and ends with "…" */
    struct {
        const char *name; /* static */
        char value[160];
    } facts[QVT_ERROR_FACT_MAX]; /* ErrorInfo.metadata, such as etag */
    size_t fact_count;
} qvt_error;

/* Makes the error OK and empty. */
QVT_API void qvt_error_clear(qvt_error *error);

/* Sets the status, the reason (static or NULL) and the formatted message, and clears the rest. Returns the status, so
 * that you can write `return qvt_error_set(error, …)`. error may be NULL. Bytes that are not printable UTF-8 become
 * \xNN. Any thread, but only one at a time for the same error. */
QVT_API qvt_status qvt_error_set(qvt_error *error, qvt_status status, const char *reason, const char *format, ...)
    QVT_PRINTF(4, 5);

/* As qvt_error_set with INVALID_ARGUMENT, and names the field at fault. The message should have the value and the
 * rule. */
QVT_API qvt_status qvt_error_field(qvt_error *error, const char *field, const char *format, ...) QVT_PRINTF(3, 4);

/* Adds a fact to ErrorInfo.metadata. name is static. An error has at most four facts; a fifth one is ignored. error may
 * be NULL. */
QVT_API void qvt_error_fact(qvt_error *error, const char *name, const char *format, ...) QVT_PRINTF(3, 4);

#ifdef __cplusplus
}
#endif

#endif
