/* Built twice: with the functions that this C library has, and with the code for a library that has none of them. */
#define _GNU_SOURCE /* setitimer */
#include "base/portable.h"

#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <sys/time.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

static int64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static bool wait_until(sem_t *semaphore, int64_t until_us)
{
    const struct timespec until = {(time_t)(until_us / 1000000), (long)(until_us % 1000000) * 1000};
    return portable_sem_wait_until(semaphore, &until);
}

static void posted_semaphore_is_taken_even_after_the_moment(void)
{
    sem_t semaphore;
    sem_init(&semaphore, 0, 1);
    CU_ASSERT(wait_until(&semaphore, now_us() - 1000));
    CU_ASSERT_FALSE(wait_until(&semaphore, now_us() - 1000));
    sem_destroy(&semaphore);
}

static void ignore(int number)
{
    (void)number;
}

static void wait_lasts_until_the_moment_although_signals_come(void)
{
    sem_t semaphore;
    sem_init(&semaphore, 0, 0);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore}, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 2000}, {0, 2000}}, NULL);
    int64_t until_us = now_us() + 50000;
    CU_ASSERT_FALSE(wait_until(&semaphore, until_us));
    EXPECT_COMPARE(now_us(), >=, until_us);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {0, 0}}, NULL);
    sem_destroy(&semaphore);
}

static void *post(void *semaphore)
{
    sem_post(semaphore);
    return NULL;
}

static void post_of_another_thread_ends_the_wait(void)
{
    sem_t semaphore;
    pthread_t thread;
    sem_init(&semaphore, 0, 0);
    EXPECT_EQUAL_FATAL(pthread_create(&thread, NULL, post, &semaphore), 0);
    CU_ASSERT(wait_until(&semaphore, now_us() + INT64_C(3600) * 1000000));
    pthread_join(thread, NULL);
    sem_destroy(&semaphore);
}

SUITE_MAIN("base/portable", SUITE_CASE(posted_semaphore_is_taken_even_after_the_moment),
           SUITE_CASE(wait_lasts_until_the_moment_although_signals_come),
           SUITE_CASE(post_of_another_thread_ends_the_wait))
