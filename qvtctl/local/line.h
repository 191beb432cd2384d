/* Reads the lines that a package sends. README.md has their format. Pure. */
#ifndef QVT_QVTCTL_LOCAL_LINE_H
#define QVT_QVTCTL_LOCAL_LINE_H

#include "base/buf.h"
#include "rules/attempts.h"

enum { LINE_PROTOCOL = 1, LINE_BYTES_MAX = 16384 };

#define LINE_NO_LATENCY UINT64_MAX

/* Each slice below points into the line, and a NUL follows it. It may also contain NULs. */

struct line_hello {
    uint64_t protocol;
    qvt_slice secret;
};

enum { SERVICE_NAME, SERVICE_VERSION, SERVICE_MODE, SERVICE_LABELS, SERVICE_ZONE, SERVICE_FIELDS };

struct line_service {
    qvt_slice fields[SERVICE_FIELDS];
};

/* What the call has done last. */
enum line_progress { PROGRESS_NONE, PROGRESS_PAUSE, PROGRESS_ATTEMPT };

struct line_next {
    struct line_service service;
    qvt_slice actor;
    struct attempts_call call;
    enum line_progress progress;
    uint32_t timeout_ms;          /* with PROGRESS_NONE; 0: the caller has none */
    struct attempts attempts;     /* without PROGRESS_NONE */
    enum attempt_outcome outcome; /* with PROGRESS_ATTEMPT */
};

struct line_begin {
    uint64_t id;
    qvt_slice actor;
    qvt_slice method;
    qvt_slice path;
    qvt_slice user_agent;
    bool is_proxied;
};

enum line_result { RESULT_HTTP, RESULT_GRPC, RESULT_FAILED, RESULT_LEFT, RESULT_OPEN };

struct line_end {
    uint64_t id;
    enum line_result result;
    uint32_t code;       /* with RESULT_HTTP or RESULT_GRPC */
    uint64_t latency_us; /* or LINE_NO_LATENCY */
};

enum line_kind { LINE_HELLO, LINE_NEED, LINE_NEXT, LINE_BEGIN, LINE_END };

struct line {
    enum line_kind kind;
    union {
        struct line_hello hello;
        struct line_service need;
        struct line_next next;
        struct line_begin begin;
        struct line_end end;
    };
};

/* Reads the `len` bytes of a line, which its newline must follow. This changes the line and the newline. False: the
 * protocol has no such line. */
bool line_read(struct line *out, char *text, size_t len);

/* Appends the field STATE, which a later line brings back. NO_MEMORY. */
QVT_MUST_CHECK qvt_status line_write_state(struct buf *out, const struct attempts *attempts);

#endif
