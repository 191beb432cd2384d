#include "server/app/start_wait.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "server/app/listening.h"

enum { PAUSE_NS = 50 * 1000 * 1000 };

static void list_stop_signals(sigset_t *out)
{
    sigemptyset(out);
    sigaddset(out, SIGTERM);
    sigaddset(out, SIGINT);
}

void start_wait_begin(struct start_wait *start_wait, const struct log *log, struct systemd_notifier *notifier,
                      uint32_t time_ms)
{
    sigset_t signals;
    *start_wait = (struct start_wait){
        .log = log,
        .notifier = notifier,
        .until_us = clock_monotonic_us(clock_system()) + (int64_t)time_ms * 1000,
        .time_ms = time_ms,
    };
    list_stop_signals(&signals);
    (void)pthread_sigmask(SIG_BLOCK, &signals, &start_wait->mask);
}

void start_wait_end(const struct start_wait *start_wait)
{
    (void)pthread_sigmask(SIG_SETMASK, &start_wait->mask, NULL);
}

bool start_wait_sleep(struct start_wait *start_wait, const char *why)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    sigset_t signals;
    if (start_wait->stopped || clock_monotonic_us(clock_system()) >= start_wait->until_us) {
        return false;
    }

    if (!start_wait->is_logged) {
        log_write(start_wait->log, LOG_WARN, "waiting to start", log_text("why", why),
                  log_uint("at_most_ms", start_wait->time_ms));
        systemd_notify(start_wait->notifier, SYSTEMD_STARTING, "waiting to start: %s", why);
        start_wait->is_logged = true;
    }
    systemd_send_unsent(start_wait->notifier);

    list_stop_signals(&signals);
    start_wait->stopped = sigtimedwait(&signals, NULL, &pause) > 0;
    return !start_wait->stopped;
}

static bool is_taken(const char *listen)
{
    char real[LISTENING_ADDRESS_MAX];
    int fd = listening_hold(real, listen);
    bool taken = fd < 0 && errno == EADDRINUSE;
    if (fd >= 0) {
        close(fd);
    }
    return taken;
}

void start_wait_for_port(struct start_wait *start_wait, const char *listen)
{
    char text[LISTENING_ADDRESS_MAX];
    char why[LISTENING_ADDRESS_MAX + 32];
    listening_address(text, listen);
    snprintf(why, sizeof(why), "another process listens on %s", text);
    start_wait->is_logged = false;
    while (is_taken(listen) && start_wait_sleep(start_wait, why)) {}
}
