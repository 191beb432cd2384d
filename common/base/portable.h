/* What glibc and musl do in different ways. CMake finds out which functions the C library has. */
#ifndef QVT_BASE_PORTABLE_H
#define QVT_BASE_PORTABLE_H

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <time.h>

/* Takes the semaphore, and waits for it at most until this moment of CLOCK_MONOTONIC. Signals do not end the wait.
 * Returns false if the time ran out. */
bool portable_sem_wait_until(sem_t *semaphore, const struct timespec *until);

/* Starts a thread with a stack of at least 2 MiB. The application's callbacks run on such threads, and musl would give
 * them only 128 KiB. Returns false if the system starts no thread. */
bool portable_thread_start(pthread_t *thread, void *(*run)(void *data), void *data);

/* Gives the free memory of the heap back to the system. Does nothing with musl, whose free() does that. */
void portable_heap_trim(void);

/* Sets the heap up for a server with one loop and one busy helper thread. Call it before any thread starts. Does
 * nothing with musl, whose heap has no settings. */
void portable_heap_tune(void);

#endif
