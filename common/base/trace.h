/* The header `traceparent` of W3C Trace Context, by which a call can be followed through several programs. */
#ifndef QVT_BASE_TRACE_H
#define QVT_BASE_TRACE_H

#include "qvt/slice.h"

#define TRACE_HEADER "traceparent"

enum { TRACE_PARENT_LEN = 55 };

struct trace {
    char parent[TRACE_PARENT_LEN + 1]; /* "00-TRACE-SPAN-FLAGS"; "": none */
};

/* Reads the value of the header. A value that is not valid counts as none, because tracing must not make a call fail. A
 * later version of the header becomes version 00. */
struct trace trace_read(qvt_slice value);

#endif
