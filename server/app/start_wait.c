#include "server/app/start_wait.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "server/app/listening.h"
#include "server/app/systemd.h"

enum { PAUSE_NS = 50 * 1000 * 1000 };

static void list_stop_signals(sigset_t *out)
{
    sigemptyset(out);
    sigaddset(out, SIGTERM);
    sigaddset(out, SIGINT);
}

void patience_begin(struct patience *patience, const struct log *log, uint32_t time_ms)
{
    sigset_t signals;
    *patience = (struct patience){
        .log = log,
        .until_us = clock_monotonic_us(clock_system()) + (int64_t)time_ms * 1000,
        .time_ms = time_ms,
    };
    list_stop_signals(&signals);
    (void)pthread_sigmask(SIG_BLOCK, &signals, &patience->mask);
}

void patience_end(const struct patience *patience)
{
    (void)pthread_sigmask(SIG_SETMASK, &patience->mask, NULL);
}

bool patience_wait(struct patience *patience, const char *why)
{
    const struct timespec pause = {.tv_nsec = PAUSE_NS};
    sigset_t signals;
    if (patience->stopped || clock_monotonic_us(clock_system()) >= patience->until_us) {
        return false;
    }
    if (!patience->told) {
        log_write(patience->log, LOG_WARN, "waiting to start", log_text("why", why),
                  log_uint("at_most_ms", patience->time_ms));
        service_manager_tell("", "waiting to start: %s", why);
        patience->told = true;
    }
    list_stop_signals(&signals);
    patience->stopped = sigtimedwait(&signals, NULL, &pause) > 0;
    return !patience->stopped;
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

void patience_wait_for_port(struct patience *patience, const char *listen)
{
    char text[LISTENING_ADDRESS_MAX];
    char why[LISTENING_ADDRESS_MAX + 32];
    listening_address(text, listen);
    snprintf(why, sizeof(why), "another process listens on %s", text);
    patience->told = false;
    while (is_taken(listen) && patience_wait(patience, why)) {}
}
