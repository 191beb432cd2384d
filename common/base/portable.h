/* What glibc and musl do in different ways. CMake finds out which functions the C library has. */
#ifndef QVT_BASE_PORTABLE_H
#define QVT_BASE_PORTABLE_H

#include <semaphore.h>
#include <stdbool.h>
#include <sys/uio.h>
#include <time.h>

/* Marks a thread-local variable that a hot path reads. With glibc, such a read then calls no function. musl would
 * refuse to dlopen a library with such a variable. */
#ifdef __GLIBC__
#define PORTABLE_FAST_TLS __attribute__((tls_model("initial-exec")))
#else
#define PORTABLE_FAST_TLS
#endif

/* Takes the semaphore, and waits for it at most until this moment of CLOCK_MONOTONIC. Signals do not end the wait.
 * Returns false if the time ran out. */
bool portable_sem_wait_until(sem_t *semaphore, const struct timespec *until);

/* As writev(2) on a non-blocking descriptor, but leaves the descriptor's flags alone. Fails with EOPNOTSUPP if the C
 * library, the kernel or the kind of file does not offer that. */
ssize_t portable_write_without_waiting(int fd, const struct iovec *parts, int count);

/* The descriptor of the stream stderr. -1: the program has closed that stream, so descriptor 2 may be another file by
 * now. musl does not record the close, so there the result is always 2. Never waits for the lock of the stream. */
int portable_stderr_descriptor(void);

/* Gives the free memory of the heap back to the system. Does nothing with musl, whose free() does that. */
void portable_heap_trim(void);

/* Sets the heap up for a server with one loop and one busy helper thread. Call it before any thread starts. Does
 * nothing with musl, whose heap has no settings. */
void portable_heap_tune(void);

#endif
