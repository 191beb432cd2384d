/* Replaces clock_gettime, and the three waits with a time limit that libqvt and libuv use. Each such wait notes its deadline,
 * and then waits without a limit. A thread of this file reads in /proc whether all other threads sleep. If so, it sets the
 * time to the first deadline, and ends that wait. */
#define _GNU_SOURCE /* sem_clockwait, syscall */
#include "tests/unit/client/lib/virtual_time.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"

#define SEEN_BY_LIBRARIES __attribute__((visibility("default")))

struct wait {
    struct list node; /* in waits, until it is due */
    int64_t due_us;
    /* One of these three ends it: */
    sem_t *semaphore;
    pthread_cond_t *condition;
    int event;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards waits */
static struct list waits = {&waits, &waits};
static _Atomic(uint64_t) waits_begun;
static _Atomic(int64_t) now_us = INT64_C(1700000000000000); /* of all clocks, also the wall clock */

/* --- the waits --- */

static int64_t to_us(const struct timespec *moment)
{
    return (int64_t)moment->tv_sec * 1000000 + moment->tv_nsec / 1000;
}

static void begin_wait(struct wait *wait)
{
    pthread_mutex_lock(&lock);
    list_push_back(&waits, &wait->node);
    atomic_fetch_add(&waits_begun, 1);
    pthread_mutex_unlock(&lock);
}

/* Returns whether it ended because it was due. */
static bool end_wait(struct wait *wait)
{
    pthread_mutex_lock(&lock);
    const bool was_due = list_is_empty(&wait->node);
    list_remove(&wait->node);
    pthread_mutex_unlock(&lock);
    return was_due;
}

SEEN_BY_LIBRARIES int clock_gettime(clockid_t id, struct timespec *out)
{
    const int64_t us = atomic_load(&now_us);
    (void)id;
    *out = (struct timespec){us / 1000000, (long)(us % 1000000) * 1000};
    return 0;
}

int sem_clockwait(sem_t *semaphore, clockid_t id, const struct timespec *until)
{
    struct wait wait = {.due_us = to_us(until), .semaphore = semaphore};
    (void)id;
    begin_wait(&wait);
    while (sem_wait(semaphore) != 0) {}
    if (end_wait(&wait)) {
        errno = ETIMEDOUT;
        return -1;
    }
    return 0;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until)
{
    struct wait wait = {.due_us = to_us(until), .condition = condition};
    begin_wait(&wait);
    pthread_cond_wait(condition, mutex);
    return end_wait(&wait) ? ETIMEDOUT : 0;
}

/* Waits until the descriptor is readable, or the time is over. A negative descriptor is never readable. */
static void await_readable(int descriptor, int64_t ms)
{
    struct wait wait = {.due_us = atomic_load(&now_us) + ms * 1000, .event = eventfd(0, EFD_CLOEXEC)};
    struct pollfd either[] = {{descriptor, POLLIN, 0}, {wait.event, POLLIN, 0}};
    QVT_ASSERT(wait.event >= 0);
    begin_wait(&wait);
    while (poll(either, 2, -1) < 0) {}
    (void)end_wait(&wait);
    close(wait.event);
}

SEEN_BY_LIBRARIES int epoll_pwait(int epoll, struct epoll_event *events, int count, int timeout, const sigset_t *mask)
{
    if (timeout > 0) {
        await_readable(epoll, timeout);
        timeout = 0;
    }
    return (int)syscall(SYS_epoll_pwait, epoll, events, count, timeout, mask, (size_t)_NSIG / 8);
}

SEEN_BY_LIBRARIES int epoll_wait(int epoll, struct epoll_event *events, int count, int timeout)
{
    return epoll_pwait(epoll, events, count, timeout, NULL);
}

void virtual_time_sleep(uint32_t ms)
{
    await_readable(-1, ms);
}

/* --- the passing of time --- */

/* How often the thread has gone to sleep. 0: it is awake, or gone.
 * The system calls are direct, because ThreadSanitizer does not see libuv close a descriptor, and reports its reuse. */
static uint64_t count_sleeps(DIR *threads, const char *id)
{
    static const char label[] = "\nvoluntary_ctxt_switches:";
    char text[8192];
    snprintf(text, sizeof text, "%s/status", id);
    const long file = syscall(SYS_openat, dirfd(threads), text, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return 0;
    }
    const long len = syscall(SYS_read, file, text, sizeof text - 1);
    syscall(SYS_close, file);
    text[len > 0 ? len : 0] = '\0';
    const char *count = strstr(text, label);
    return count == NULL || strstr(text, "\nState:\tS") == NULL ? 0 : strtoull(count + sizeof label - 1, NULL, 10);
}

/* A number that changes whenever another thread has run. 0: one of them is awake. */
static uint64_t look_at_threads(DIR *threads)
{
    const long own = syscall(SYS_gettid);
    uint64_t sum = 0;
    rewinddir(threads);
    for (const struct dirent *entry; (entry = readdir(threads)) != NULL;) {
        const long id = strtol(entry->d_name, NULL, 10);
        if (id != 0 && id != own) {
            const uint64_t sleeps = count_sleeps(threads, entry->d_name);
            if (sleeps == 0) {
                return 0;
            }
            sum = sum * 1000003 + sleeps + ((uint64_t)id << 32);
        }
    }
    return sum;
}

/* `begun` is waits_begun from before the looks. If it has changed, no time passes: something outside the process, such as
 * the end of a child, has woken a thread since then. */
static void end_first_wait(uint64_t begun)
{
    struct wait *first = NULL;
    pthread_mutex_lock(&lock);
    for (struct list *node = waits.next; node != &waits; node = node->next) {
        struct wait *wait = LIST_ENTRY(node, struct wait, node);
        first = first == NULL || wait->due_us < first->due_us ? wait : first;
    }
    if (first != NULL && atomic_load(&waits_begun) == begun) {
        list_remove(&first->node);
        if (first->due_us > atomic_load(&now_us)) {
            atomic_store(&now_us, first->due_us);
        }
        if (first->semaphore != NULL) {
            sem_post(first->semaphore);
        } else if (first->condition != NULL) {
            pthread_cond_broadcast(first->condition);
        } else {
            QVT_ASSERT(eventfd_write(first->event, 1) == 0);
        }
    }
    pthread_mutex_unlock(&lock);
}

/* One look is not enough, because a thread that it saw late may have woken one that it saw early. */
static void *pass_time(void *threads)
{
    static const struct timespec pause = {0, 200000};
    for (;;) {
        const uint64_t begun = atomic_load(&waits_begun);
        const uint64_t seen = look_at_threads(threads);
        if (seen != 0 && look_at_threads(threads) == seen) {
            end_first_wait(begun);
        }
        nanosleep(&pause, NULL);
    }
    return NULL;
}

/* The waits of the parent's threads do not exist in the child, and one of these threads may have held the lock. */
static void on_child(void)
{
    pthread_mutex_init(&lock, NULL);
    list_init(&waits);
}

/* The thread blocks all signals, because they are meant for the test. */
__attribute__((constructor)) static void start(void)
{
    sigset_t all, before;
    pthread_t thread;
    DIR *threads = opendir("/proc/self/task");
    QVT_ASSERT(threads != NULL && pthread_atfork(NULL, NULL, on_child) == 0);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    QVT_ASSERT(pthread_create(&thread, NULL, pass_time, threads) == 0 && pthread_detach(thread) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
