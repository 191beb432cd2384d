/* Tracks Docker's containers for the agent, and decides which of them need a silo and which have crashed.
 *
 * containers_apply_event records each start, signal and end. An end is a crash if the exit code is not 0, and no
 * signal from Docker explains it. containers_apply_listing records one entry of a list. containers_end_list then
 * compares the whole list with what the events have said. The agent reads the results through container_needs_silo
 * and container_take_end.
 *
 * If an event is lost, the lists correct the container's state after CONTAINER_LAG_MS. An end that is found in this
 * way counts as a stop. If the table is full, further containers are ignored, and was_full is set. */
#include "qvtctl/agent/containers.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/minmax.h"

enum {
    CRASHES_MAX = 5,     /* enough to show a crash loop; more would only delay the silo of a container that recovers */
    EXIT_BY_SIGNAL = 128 /* Docker adds this to the signal that has killed a program */
};

static struct container *find_by_id(struct containers *containers, const char *id)
{
    for (size_t i = 0; i < CONTAINERS_MAX; i++) {
        if (strcmp(containers->items[i].id, id) == 0) {
            return &containers->items[i];
        }
    }
    return NULL;
}

/* NULL: there is no room. */
static struct container *add_container(struct containers *containers, const char *id)
{
    for (size_t i = 0; i < CONTAINERS_MAX; i++) {
        struct container *container = &containers->items[i];
        if (container->id[0] == '\0') {
            snprintf(container->id, sizeof container->id, "%s", id);
            return container;
        }
    }

    containers->was_full = true;
    return NULL;
}

/* ---- events ---- */

/* Only `docker inspect` tells a container's stop signal. These three mostly ask a program to reload. */
static bool is_stop_signal(int number)
{
    return number != SIGHUP && number != SIGUSR1 && number != SIGUSR2;
}

static bool is_crash(const struct container *container, int exit_code)
{
    const bool is_by_signal = container->signal != 0 && exit_code == EXIT_BY_SIGNAL + container->signal;
    return exit_code != 0 && container->stopped_ms == 0 && !is_by_signal;
}

static void forget_signals(struct container *container)
{
    container->signal = 0;
    container->stopped_ms = 0;
}

static void apply_life_event(struct container *container, struct container_event event, int64_t now_ms)
{
    container->is_running = event.action == CONTAINER_START;
    container->has_ended |= event.action == CONTAINER_DIE;
    container->changed_ms = now_ms;
    container->disputed_ms = 0;

    if (event.action == CONTAINER_DIE && is_crash(container, event.number)) {
        container->crashes = min_u32(container->crashes + 1, CRASHES_MAX);
        container->exit_code = event.number;
    }
}

void containers_apply_event(struct containers *containers, const char *id, struct container_event event, int64_t now_ms)
{
    struct container *container = find_by_id(containers, id);
    if (container == NULL && !event.is_replayed) {
        container = add_container(containers, id);
    }
    if (container == NULL) {
        return;
    }

    if (event.action == CONTAINER_KILL) {
        container->signal = event.number;
        if (is_stop_signal(event.number)) {
            container->stopped_ms = now_ms;
        }
        return;
    }

    if (!event.is_replayed) {
        apply_life_event(container, event, now_ms);
    }
    forget_signals(container);
}

/* ---- lists ---- */

void containers_apply_listing(struct containers *containers, const char *id, const struct container_listing *listing,
                              int64_t asked_ms)
{
    struct container *container = find_by_id(containers, id);
    if (container == NULL && listing->is_running) {
        container = add_container(containers, id);
    }
    if (container == NULL) {
        return;
    }

    if (container->listed_ms == 0 && container->changed_ms == 0) {
        container->is_running = listing->is_running;
    }
    container->listing = *listing;
    container->listed_ms = asked_ms;
}

/* If the event of an end was lost, nothing shows that it was a crash. */
static void compare_with_list(struct container *container, int64_t asked_ms)
{
    const bool is_listed_running = container->listed_ms == asked_ms && container->listing.is_running;
    if (is_listed_running == container->is_running) {
        container->disputed_ms = 0;
    } else if (container->disputed_ms == 0) {
        container->disputed_ms = asked_ms;
    } else if (asked_ms - container->disputed_ms >= CONTAINER_LAG_MS) {
        container->is_running = is_listed_running;
        container->has_ended |= !is_listed_running;
        container->changed_ms = container->disputed_ms;
        container->disputed_ms = 0;
        if (is_listed_running) {
            forget_signals(container);
        }
    }
}

void containers_end_list(struct containers *containers, int64_t asked_ms)
{
    containers->listed_ms = asked_ms;
    for (size_t i = 0; i < CONTAINERS_MAX; i++) {
        if (containers->items[i].id[0] != '\0' && asked_ms > containers->items[i].changed_ms) {
            compare_with_list(&containers->items[i], asked_ms);
        }
    }
}

/* ---- what follows for the silo ---- */

bool container_runs_wrapper(const struct container *container)
{
    return container->listing.runs_wrapper || container->has_wrapper_silo;
}

/* The tracker counts a crash for a build, and only a list names that. */
static bool can_report_crash(const struct container *container)
{
    return container->crashes > 0 && container->listed_ms != 0 && !container_runs_wrapper(container);
}

enum container_end container_take_end(struct container *container)
{
    const bool has_ended = container->has_ended;
    container->has_ended = false;
    if (can_report_crash(container)) {
        container->crashes--;
        return END_CRASH;
    }
    return has_ended ? END_STOP : END_NONE;
}

bool container_needs_silo(const struct container *container)
{
    return container->is_running && container->listing.is_running && container->listed_ms > container->changed_ms &&
           !container_runs_wrapper(container);
}

bool container_is_unfit(const struct container *container, int64_t now_ms)
{
    const bool is_stopping = container->stopped_ms != 0 && now_ms - container->stopped_ms < CONTAINER_STOP_MS;
    return is_stopping || container->listing.is_paused;
}

void containers_forget_if_over(const struct containers *containers, struct container *container)
{
    const int64_t event_ms = later_of(container->changed_ms, container->stopped_ms);
    const bool is_confirmed = container->disputed_ms == 0 && containers->listed_ms - event_ms > CONTAINER_LAG_MS;
    if (!container->is_running && is_confirmed && !can_report_crash(container)) {
        *container = (struct container){.id = ""};
    }
}

/* A part of a DNS name has at most 63 bytes, and proxies look names up in lower case. A name with dots or without
 * letters could be taken for an IP address. */
void container_choose_address(char out[CONTAINER_ADDRESS_SIZE], const char *name, const char *id)
{
    const size_t len = strlen(name);
    const bool is_plain = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") == len;
    if (is_plain && len < CONTAINER_ADDRESS_SIZE && strspn(name, "0123456789") < len) {
        memcpy(out, name, len + 1);
    } else {
        snprintf(out, CONTAINER_ADDRESS_SIZE, "%.12s", id);
    }
}
