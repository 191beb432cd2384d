/* A silo in C with its own event loop. One thread owns all sockets and all actors, and waits only in epoll_wait.
 * The library's callbacks run on other threads, so they only send a message to the loop, through a pipe.
 * After SIGTERM, the loop serves on until the silo has saved its actors and ended. docs/actors/event-loop.md says why.
 *
 * usage: silo SILO-ID PORT; QVT_ENDPOINTS is where the trackers are.
 *
 * A client connects to 127.0.0.1:PORT, sends one line, and gets one line back:
 *   add ORDER     adds an item to the order. The answer is the number of its items, or "refused"
 *   pick ORDER    the answer is the silo that should serve the order, or why there is none */
#define _GNU_SOURCE /* accept4, pipe2 */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"

QVT_ACTOR_TYPE(OrderActor);

enum { DESCRIPTORS_MAX = 512, LINE_BYTES = 256 };

struct order {
    unsigned items;
};

struct connection {
    int fd;
    size_t length;
    char line[LINE_BYTES];
};

/* What a callback tells the loop. Its kind says which members are set. */
struct message {
    enum { PICKED, DEACTIVATE, ENDED } kind;
    qvt_status status;              /* PICKED */
    qvt_find_result *picked;        /* PICKED */
    struct connection *connection;  /* PICKED */
    const char *order_id;           /* DEACTIVATE */
    qvt_deactivation *deactivation; /* DEACTIVATE */
    bool is_superseded;             /* ENDED */
};

static int message_pipe[2];

/* Only the loop uses these. */
static int epoll_fd;
static struct connection connections[DESCRIPTORS_MAX]; /* the index is the descriptor */
static qvt_silo *silo;
static qvt_activity *activity; /* finds an order by its id, and tells the library which actors to deactivate */
static bool has_ended, is_end_expected;

/* Ends the program if a system call has failed. Otherwise returns its result. */
static int must(int result, const char *what)
{
    if (result < 0) {
        err(1, "%s", what);
    }
    return result;
}

/* ---- callbacks, on the library's threads ---- */

/* A pipe never splits so small a write. Its 64 KiB have room for a message of each connection. */
static void tell_loop(struct message message)
{
    must((int)write(message_pipe[1], &message, sizeof message), "write to the loop");
}

static void on_picked(void *connection, qvt_find_result *picked, const qvt_error *error)
{
    tell_loop((struct message){PICKED, .status = error->status, .picked = picked, .connection = connection});
}

static void on_deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data;
    tell_loop((struct message){DEACTIVATE, .order_id = actor->actor_id, .deactivation = deactivation});
}

static void on_end(void *data, const qvt_silo_report *report)
{
    (void)data;
    tell_loop((struct message){ENDED, .is_superseded = report->is_superseded});
}

/* ---- actors ---- */

static uint64_t now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* Returns the actor's order, and activates it if needed. NULL: refuse the call, so that the caller picks again. */
static struct order *order_for_call(qvt_actor *actor)
{
    if (qvt_actor_data(actor) != NULL) {
        return qvt_silo_may_deliver(silo) ? qvt_actor_data(actor) : NULL;
    }

    /* The activity has the actor already, so a stop that begins after this check does not miss it. */
    struct order *order = NULL;
    if (qvt_silo_may_activate(silo)) {
        order = calloc(1, sizeof *order);
    }

    qvt_actor_set_data(actor, order);
    if (order == NULL) {
        qvt_actor_end(actor);
    }
    return order;
}

/* Runs a call, and reports it, because a rollout judges a build by its calls. Returns the items, or 0 if refused. */
static unsigned add_item(const char *order_id)
{
    qvt_actor *actor;
    if (qvt_activity_actor(&actor, activity, "OrderActor", order_id) != QVT_OK) {
        return 0;
    }

    unsigned items = 0;
    struct order *order = order_for_call(actor);
    if (order != NULL) {
        const uint64_t began_us = now_us();
        qvt_actor_call_began(actor);
        items = ++order->items; /* your actor works here */
        qvt_actor_call_ended(actor);
        qvt_actor_note_call(actor, now_us() - began_us, false);
    }

    qvt_actor_release(actor);
    return items;
}

/* printf stands for your storage. A real silo begins a write here, and calls qvt_deactivation_done when it is done. */
static void save_order(const char *order_id, qvt_deactivation *deactivation)
{
    qvt_actor *actor;
    const qvt_status status = qvt_activity_actor(&actor, activity, "OrderActor", order_id);
    if (status == QVT_OK) {
        struct order *order = qvt_actor_data(actor);
        if (order != NULL) { /* NULL: its first call was refused */
            printf("saved %s: %u\n", order_id, order->items);
        }
        qvt_actor_end(actor);
        qvt_actor_release(actor);
        free(order);
    }

    qvt_deactivation_done(deactivation, status);
}

/* ---- connections ---- */

static int watch(int fd)
{
    return epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN, .data.fd = fd});
}

/* One line always fits into the buffer of a new socket. If the client has gone, the send fails and does no harm. */
static void answer_and_close(struct connection *connection, const char *answer)
{
    char line[LINE_BYTES];
    const int length = snprintf(line, sizeof line, "%.*s\n", LINE_BYTES - 2, answer);
    (void)send(connection->fd, line, (size_t)length, MSG_NOSIGNAL);
    close(connection->fd);
}

/* Until finish_pick, the loop neither reads nor closes the connection, even if the client goes. So no new client can
 * get its descriptor, and with it the wrong answer. */
static void begin_pick(struct connection *connection, const char *order_id)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "OrderActor";
    request.version = QVT_ASSEMBLY_VERSION;
    request.actor_id = order_id;

    epoll_ctl(epoll_fd, EPOLL_CTL_DEL, connection->fd, NULL);
    const qvt_status status = qvt_client_pick_async(qvt_silo_client(silo), &request, NULL, on_picked, connection);
    if (status != QVT_OK) {
        answer_and_close(connection, qvt_status_name(status));
    }
}

/* A real silo calls the picked silo here, and frees the result after that call. */
static void finish_pick(struct connection *connection, qvt_status status, qvt_find_result *picked)
{
    if (status != QVT_OK) {
        answer_and_close(connection, qvt_status_name(status));
    } else if (qvt_find_result_count(picked) == 0) {
        answer_and_close(connection, qvt_empty_reason_name(qvt_find_result_empty_reason(picked)));
    } else {
        answer_and_close(connection, qvt_find_result_silo(picked, 0)->silo_id);
    }
    qvt_find_result_free(picked);
}

static void serve_line(struct connection *connection)
{
    char order_id[LINE_BYTES];
    if (sscanf(connection->line, "pick %s", order_id) == 1) {
        begin_pick(connection, order_id);
    } else if (sscanf(connection->line, "add %s", order_id) == 1) {
        const unsigned items = add_item(order_id);
        char number[16];
        snprintf(number, sizeof number, "%u", items);
        answer_and_close(connection, items > 0 ? number : "refused");
    } else {
        answer_and_close(connection, "unknown command");
    }
}

/* Takes what has arrived, and never waits for the rest of the line. */
static void read_connection(struct connection *connection)
{
    const size_t room = LINE_BYTES - 1 - connection->length;
    const ssize_t got = recv(connection->fd, connection->line + connection->length, room, 0);
    if (got < 0 && errno == EAGAIN) {
        return;
    }
    if (got <= 0) {
        close(connection->fd);
        return;
    }

    connection->length += (size_t)got;
    if (strchr(connection->line, '\n') != NULL) {
        serve_line(connection);
    } else if ((size_t)got == room) {
        answer_and_close(connection, "line too long");
    }
}

static void accept_connection(int listener)
{
    const int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (fd >= DESCRIPTORS_MAX || watch(fd) != 0) {
        close(fd);
        return;
    }
    connections[fd] = (struct connection){.fd = fd};
}

/* ---- the loop ---- */

static void read_messages(void)
{
    struct message message;
    while (read(message_pipe[0], &message, sizeof message) == sizeof message) {
        if (message.kind == PICKED) {
            finish_pick(message.connection, message.status, message.picked);
        } else if (message.kind == DEACTIVATE) {
            save_order(message.order_id, message.deactivation);
        } else {
            has_ended = true;
            is_end_expected |= message.is_superseded;
        }
    }
}

static void read_signal(int signals)
{
    struct signalfd_siginfo info;
    if (read(signals, &info, sizeof info) == sizeof info) {
        is_end_expected = true;
        qvt_silo_stop(silo); /* it does not wait, and a second call changes nothing */
    }
}

static void run_loop(int signals, int listener)
{
    epoll_fd = must(epoll_create1(EPOLL_CLOEXEC), "epoll_create1");
    must(watch(signals), "epoll_ctl");
    must(watch(listener), "epoll_ctl");
    must(watch(message_pipe[0]), "epoll_ctl");

    while (!has_ended) {
        struct epoll_event event;
        if (epoll_wait(epoll_fd, &event, 1, -1) != 1) {
            continue; /* EINTR */
        }

        if (event.data.fd == signals) {
            read_signal(signals);
        } else if (event.data.fd == listener) {
            accept_connection(listener);
        } else if (event.data.fd == message_pipe[0]) {
            read_messages();
        } else {
            read_connection(&connections[event.data.fd]);
        }
    }
}

/* ---- start and end ---- */

static int block_stop_signals(void)
{
    sigset_t stops;
    sigemptyset(&stops);
    sigaddset(&stops, SIGTERM);
    sigaddset(&stops, SIGINT);
    must(sigprocmask(SIG_BLOCK, &stops, NULL), "sigprocmask");
    return must(signalfd(-1, &stops, SFD_NONBLOCK | SFD_CLOEXEC), "signalfd");
}

static int listen_on(uint16_t port)
{
    const struct sockaddr_in here = {AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int listener = must(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), "socket");
    must(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), "setsockopt");
    must(bind(listener, (const struct sockaddr *)&here, sizeof here), "bind");
    must(listen(listener, SOMAXCONN), "listen");
    return listener;
}

static void start_silo(const char *silo_id, uint16_t port)
{
    if (qvt_activity_new(&activity, NULL) != QVT_OK) {
        errx(1, "out of memory");
    }

    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = silo_id;
    who.address = "127.0.0.1";
    who.port = port;

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.activity = activity;
    life.ignores_signals = true; /* the loop reads them */
    life.start_timeout_ms = 0;   /* do not wait for a tracker; the silo registers in the background */
    life.deactivate = on_deactivate;
    life.on_end = on_end;

    qvt_error error;
    if (qvt_silo_start(&silo, &life, &error) != QVT_OK) {
        errx(1, "%s", error.message);
    }
}

int main(int argc, char **argv)
{
    const unsigned long port = argc == 3 ? strtoul(argv[2], NULL, 10) : 0;
    if (port == 0 || port > UINT16_MAX) {
        errx(2, "usage: silo SILO-ID PORT");
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    const int signals = block_stop_signals(); /* before the library starts its threads */
    const int listener = listen_on((uint16_t)port);
    must(pipe2(message_pipe, O_CLOEXEC), "pipe2");
    must(fcntl(message_pipe[0], F_SETFL, O_NONBLOCK), "fcntl");

    start_silo(argv[1], (uint16_t)port);
    run_loop(signals, listener);

    close(listener);
    qvt_silo_free(silo); /* it cancels the picks that are still under way */
    read_messages();     /* their clients get an answer, and their results are freed */
    qvt_activity_free(activity);
    return is_end_expected ? 0 : 1; /* 1: the tracker has refused the silo, and the log says why */
}
