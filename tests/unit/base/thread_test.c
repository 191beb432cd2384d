#define _GNU_SOURCE /* pthread_setattr_default_np, pthread_getattr_np */
#include "base/thread.h"

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static void *measure_stack(void *bytes)
{
    pthread_attr_t attributes;
    pthread_getattr_np(pthread_self(), &attributes);
    pthread_attr_getstacksize(&attributes, bytes);
    pthread_attr_destroy(&attributes);
    return NULL;
}

static void thread_has_a_large_stack_where_the_default_is_small(void)
{
    pthread_attr_t small;
    pthread_t thread;
    size_t bytes = 0;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, 128 * 1024);
    EXPECT_EQUAL_FATAL(pthread_setattr_default_np(&small), 0);
    pthread_attr_destroy(&small);
    CU_ASSERT_FATAL(thread_start(&thread, measure_stack, &bytes));
    pthread_join(thread, NULL);
    EXPECT_COMPARE(bytes, >=, 2 * 1024 * 1024);
}

static void *read_mask(void *mask)
{
    pthread_sigmask(SIG_SETMASK, NULL, mask);
    return NULL;
}

static void thread_blocks_all_signals_but_its_faults(void)
{
    static const struct {
        int number;
        int is_blocked;
    } rows[] = {{SIGTERM, 1}, {SIGINT, 1}, {SIGHUP, 1}, {SIGPIPE, 1}, {SIGCHLD, 1}, {SIGPROF, 1},
                {SIGSEGV, 0}, {SIGBUS, 0}, {SIGFPE, 0}, {SIGILL, 0},  {SIGTRAP, 0}, {SIGSYS, 0}};
    sigset_t before, in_thread, after;
    pthread_t thread;
    sigemptyset(&before);
    sigaddset(&before, SIGSEGV);
    thread_set_mask(&before, NULL);

    CU_ASSERT_FATAL(thread_start(&thread, read_mask, &in_thread));
    pthread_join(thread, NULL);
    (void)read_mask(&after);

    FOR_EACH_ROW(i, rows) {
        EXPECT_EQUAL(sigismember(&in_thread, rows[i].number), rows[i].is_blocked);
        EXPECT_EQUAL(sigismember(&after, rows[i].number), rows[i].number == SIGSEGV);
    }
}

/* The test of the stack runs first, because glibc would give it the large stack of an earlier thread. */
SUITE_MAIN("base/thread", SUITE_CASE(thread_has_a_large_stack_where_the_default_is_small),
           SUITE_CASE(thread_blocks_all_signals_but_its_faults))
