/* Checks that the process has the file descriptors that an event loop needs. */
#ifndef QVT_BASE_DESCRIPTORS_H
#define QVT_BASE_DESCRIPTORS_H

#include <errno.h>
#include <stdbool.h>

#include "qvt/status.h"

#define DESCRIPTORS_ARE_OUT "too many open files, so this process has no free file descriptor"

/* Whether this errno says that the process or the system has used up its descriptors. */
static inline bool descriptors_are_out(int failure)
{
    return failure == EMFILE || failure == ENFILE;
}

/* Whether both descriptors refer to the same file, pipe, socket or terminal. */
bool descriptors_are_one_file(int one, int other);

/* Call this before a loop is made. It opens /dev/null for each of the descriptors 0, 1 and 2 that is closed.
 * Otherwise a socket could get one of them: printed text would go into it, and libuv would end the process when it
 * closes it. UNAVAILABLE: so few descriptors are free that libuv's first loop would end the process. */
QVT_MUST_CHECK qvt_status descriptors_prepare(void);

#endif
