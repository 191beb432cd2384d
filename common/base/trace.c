#include "base/trace.h"

#include <string.h>

#include "base/hex.h"
#include "base/trim.h"

static const char SHAPE[TRACE_PARENT_LEN + 1] = "00-00000000000000000000000000000000-0000000000000000-00";

enum { VERSION_LEN = 2, TRACE_AT = 3, TRACE_LEN = 32, SPAN_AT = 36, SPAN_LEN = 16 };

static bool has_shape(qvt_slice value)
{
    bool matches = value.len >= TRACE_PARENT_LEN;
    for (size_t i = 0; matches && i < TRACE_PARENT_LEN; i++) {
        if (SHAPE[i] == '-') {
            matches = value.data[i] == '-';
        } else {
            matches = hex_value(value.data[i]) >= 0;
        }
    }
    return matches;
}

static bool is_zero(qvt_slice value, size_t at, size_t len)
{
    return memcmp(value.data + at, &SHAPE[at], len) == 0;
}

static bool is_valid(qvt_slice value)
{
    if (!has_shape(value) || memcmp(value.data, "ff", VERSION_LEN) == 0 || is_zero(value, TRACE_AT, TRACE_LEN) ||
        is_zero(value, SPAN_AT, SPAN_LEN)) {
        return false;
    }
    /* Only later versions may have more fields. */
    return value.len == TRACE_PARENT_LEN || (!is_zero(value, 0, VERSION_LEN) && value.data[TRACE_PARENT_LEN] == '-');
}

struct trace trace_read(qvt_slice value)
{
    struct trace trace = {""};
    value = trim_blanks(value);
    if (is_valid(value)) {
        memcpy(trace.parent, value.data, TRACE_PARENT_LEN);
        memset(trace.parent, '0', VERSION_LEN);
    }
    return trace;
}
