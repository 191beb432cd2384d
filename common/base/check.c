#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/stderr_queue.h"

_Noreturn void check_failed(const char *file, int line, const char *expression)
{
    char text[1024];
    (void)snprintf(text, sizeof text, "%s:%d: assertion failed: %s", file, line, expression);
    stderr_queue_write(NULL, "", qvt_slice_text(text));

    stderr_queue_flush();
    abort();
}
