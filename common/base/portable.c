#define _GNU_SOURCE /* sem_clockwait, pwritev2 */
#include "base/portable.h"

#include <errno.h>
#include <malloc.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

enum { SECOND_NS = 1000000000 };

#ifdef QVT_HAVE_SEM_CLOCKWAIT

bool portable_sem_wait_until(sem_t *semaphore, const struct timespec *until)
{
    int failed;
    do {
        failed = sem_clockwait(semaphore, CLOCK_MONOTONIC, until);
    } while (failed != 0 && errno == EINTR);
    return failed == 0;
}

#else

static int64_t ns_of(const struct timespec *moment)
{
    return (int64_t)moment->tv_sec * SECOND_NS + moment->tv_nsec;
}

/* sem_timedwait takes a moment of the wall clock. musl turns that moment into a duration at once, so a later step of
 * the clock does not lengthen the wait. If a step shortens the wait, the loop waits for the rest. */
bool portable_sem_wait_until(sem_t *semaphore, const struct timespec *until)
{
    for (;;) {
        struct timespec now;
        clock_gettime(CLOCK_MONOTONIC, &now);
        int64_t left_ns = ns_of(until) - ns_of(&now);
        if (left_ns <= 0) {
            return sem_trywait(semaphore) == 0;
        }

        clock_gettime(CLOCK_REALTIME, &now);
        int64_t end_ns = ns_of(&now) + left_ns;
        const struct timespec end = {(time_t)(end_ns / SECOND_NS), (long)(end_ns % SECOND_NS)};
        if (sem_timedwait(semaphore, &end) == 0) {
            return true;
        }
    }
}

#endif

ssize_t portable_write_without_waiting(int fd, const struct iovec *parts, int count)
{
#ifdef RWF_NOWAIT
    return pwritev2(fd, parts, count, -1, RWF_NOWAIT);
#else
    (void)fd;
    (void)parts;
    (void)count;
    errno = EOPNOTSUPP;
    return -1;
#endif
}

/* glibc keeps its standard streams in memory after fclose. musl's fileno would wait for a thread that prints. */
int portable_stderr_descriptor(void)
{
#ifdef __GLIBC__
    return fileno(stderr);
#else
    return STDERR_FILENO;
#endif
}

void portable_heap_trim(void)
{
#ifdef QVT_HAVE_MALLOC_TRIM
    (void)malloc_trim(0);
#endif
}

void portable_heap_tune(void)
{
#ifdef QVT_HAVE_MALLOPT
    /* Each arena keeps the most memory that it ever had. Two are enough: one for the loop, and one for the helper. */
    (void)mallopt(M_ARENA_MAX, 2);
    /* The heap would collect small blocks that were freed, and merge all of them at once while requests wait. */
    (void)mallopt(M_MXFAST, 0);
#endif
}
