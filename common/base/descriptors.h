/* Asks what is behind a file descriptor, and checks that the process has the descriptors that it needs. */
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

/* How much of what was written to this pipe, socket or serial line still waits for its reader. The unit depends on the
 * kind of file, so only compare the results. 0: nothing waits, or the kernel does not tell. */
int descriptors_unread(int fd);

/* Opens /dev/null as descriptor 2 if that is closed. Otherwise messages would go into the next file that is opened. */
void descriptors_reserve_stderr(void);

/* Call this before a loop is made. It opens /dev/null for each of the descriptors 0, 1 and 2 that is closed.
 * Otherwise a socket could get one of them: printed text would go into it, and libuv would end the process when it
 * closes it. UNAVAILABLE: so few descriptors are free that libuv's first loop would end the process. */
QVT_MUST_CHECK qvt_status descriptors_prepare(void);

#endif
