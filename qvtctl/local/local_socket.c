/* Accepts the connections of the local socket, and carries their bytes to and from worker.c.
 *
 * A connection that does not read its answers is not read either, until it has caught up. If all places are in use, the
 * oldest connection that has not shown the secret makes room. So other users of the machine cannot lock the program
 * out. The places always leave descriptors for the rest of qvtctl. */
#define _GNU_SOURCE /* SOCK_CLOEXEC */
#include "qvtctl/local/local_socket.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <uv.h>

#include "base/backoff.h"
#include "base/descriptors.h"
#include "base/entropy.h"
#include "base/hex.h"
#include "base/minmax.h"
#include "base/thread.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/local/worker.h"

enum {
    CONNECTIONS_MAX = 8192,
    OTHER_DESCRIPTORS = 256, /* for the trackers, the hooks and the handover of slots */
    ACCEPT_PAUSE_MS = 100,
    REST_LONGEST_MS = 32,
    BUSY_READ_BYTES = 2048, /* about 60 lines; the kernel keeps about 270 small writes for a connection */
    NAME_DIGITS = 16,
    READ_BYTES = 16384
};

struct local_socket {
    struct worker_context context;
    char address[128];
    int descriptor; /* listens; -1: the thread owns it, or it is closed */
    bool has_thread;
    pthread_t thread;
    /* Only the thread uses the members below, except that others may send to `stop`. */
    uv_loop_t loop;
    uv_pipe_t listener;
    uv_timer_t accept_retry;
    uv_timer_t second;
    uv_timer_t rest;
    uv_async_t stop;
    struct list workers;   /* the connections that have shown the secret */
    struct list strangers; /* the other connections, the oldest one first */
    struct list resting;   /* the workers that are not read until `rest` ends */
    uint32_t rest_ms;      /* the length of the last rest */
    size_t connection_count;
    size_t connections_max;
    bool has_logged_limit;
    char input[READ_BYTES];
};

struct connection {
    uv_pipe_t pipe;
    uv_write_t write;
    struct list node;
    struct list rest_node;
    struct local_socket *socket;
    struct worker worker;
    struct buf answers;
};

/* ---- one connection ---- */

static uv_stream_t *stream_of(struct connection *connection)
{
    return (uv_stream_t *)&connection->pipe;
}

static void free_connection(uv_handle_t *pipe)
{
    struct connection *connection = pipe->data;
    buf_deinit(&connection->answers);
    free(connection);
}

static void close_connection(struct connection *connection)
{
    list_remove(&connection->node);
    list_remove(&connection->rest_node);
    connection->socket->connection_count--;
    worker_deinit(&connection->worker, &connection->socket->context);
    uv_close((uv_handle_t *)&connection->pipe, free_connection);
}

static void lend_input(uv_handle_t *pipe, size_t suggested, uv_buf_t *out)
{
    const struct connection *connection = pipe->data;
    (void)suggested;
    *out = uv_buf_init(connection->socket->input, READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *input);

static void resume_reading(struct connection *connection)
{
    if (uv_read_start(stream_of(connection), lend_input, on_read) != 0) {
        close_connection(connection);
    }
}

static void on_written(uv_write_t *write, int status)
{
    struct connection *connection = write->handle->data;
    if (uv_is_closing((uv_handle_t *)&connection->pipe)) {
        return;
    }

    buf_deinit(&connection->answers);
    if (status == 0) {
        resume_reading(connection);
    } else {
        close_connection(connection);
    }
}

/* False: the connection is broken. */
static bool send_answers(struct connection *connection)
{
    struct buf *answers = &connection->answers;
    if (answers->len == 0) {
        return true;
    }

    const uv_buf_t all = uv_buf_init((char *)answers->data, (unsigned)answers->len);
    const int result = uv_try_write(stream_of(connection), &all, 1);
    const unsigned sent = (unsigned)max_int(result, 0);
    if (sent == all.len) {
        buf_clear(answers);
        return true;
    }

    const uv_buf_t rest = uv_buf_init(all.base + sent, (unsigned)all.len - sent);
    return uv_read_stop(stream_of(connection)) == 0 &&
           uv_write(&connection->write, stream_of(connection), &rest, 1, on_written) == 0;
}

static void on_rest_over(uv_timer_t *timer)
{
    struct list *resting = &((struct local_socket *)timer->data)->resting;
    while (!list_is_empty(resting)) {
        struct connection *connection = LIST_ENTRY(resting->next, struct connection, rest_node);
        list_remove(&connection->rest_node);
        resume_reading(connection);
    }
}

/* To wake this thread costs a worker more than the rest of its counting. So if a connection only counts, its next lines
 * wait in the kernel for a moment, and are then read together. They outlast a crash of the worker there. The rests grow, until
 * a read shows that the kernel's buffer may fill up. */
static void let_rest(struct connection *connection, size_t read_bytes)
{
    struct local_socket *socket = connection->socket;
    if (read_bytes >= BUSY_READ_BYTES) {
        socket->rest_ms = 0;
        (void)uv_timer_stop(&socket->rest);
    }

    (void)uv_read_stop(stream_of(connection));
    list_push_back(&socket->resting, &connection->rest_node);
    if (!uv_is_active((uv_handle_t *)&socket->rest)) {
        socket->rest_ms = backoff_next_ms(socket->rest_ms, 1, REST_LONGEST_MS);
        (void)uv_timer_start(&socket->rest, on_rest_over, socket->rest_ms, 0);
    }
}

static void on_second(uv_timer_t *timer)
{
    struct served *served = &((struct local_socket *)timer->data)->context.served;
    served_pass_second(served);
    if (!served_has_unanswered(served)) {
        (void)uv_timer_stop(timer);
    }
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *input)
{
    struct connection *connection = stream->data;
    struct local_socket *socket = connection->socket;
    if (len < 0) {
        close_connection(connection);
        return;
    }

    const qvt_slice bytes = qvt_slice_make(input->base, (size_t)len);
    const bool is_sound = worker_receive(&connection->worker, &socket->context, bytes, &connection->answers);
    if (!send_answers(connection) || !is_sound) {
        close_connection(connection);
        return;
    }

    if (connection->worker.has_secret) {
        list_remove(&connection->node);
        list_push_back(&socket->workers, &connection->node);
    }
    if (worker_only_counts(&connection->worker) && connection->answers.len == 0 && len > 0 && len < READ_BYTES) {
        let_rest(connection, (size_t)len);
    }
    if (served_has_unanswered(&socket->context.served) && !uv_is_active((uv_handle_t *)&socket->second)) {
        (void)uv_timer_start(&socket->second, on_second, 1000, 1000);
    }
}

/* ---- all connections ---- */

static struct connection *first_of(const struct list *connections)
{
    return LIST_ENTRY(connections->next, struct connection, node);
}

/* The new connection is a stranger too. So it is the one that goes if all others have shown the secret. */
static void keep_limit(struct local_socket *socket)
{
    if (socket->connection_count <= socket->connections_max) {
        return;
    }

    close_connection(first_of(&socket->strangers));
    if (!socket->has_logged_limit) {
        socket->has_logged_limit = true;
        report_notice("warning: the local socket has reached its limit of %zu connections, and closes further ones",
                      socket->connections_max);
    }
}

static void on_connection(uv_stream_t *listener, int status);

static void on_accept_due(uv_timer_t *timer)
{
    on_connection((uv_stream_t *)&((struct local_socket *)timer->data)->listener, 0);
}

/* libuv announces no later connection until this one is accepted. So without memory, a timer tries again. */
static void on_connection(uv_stream_t *listener, int status)
{
    struct local_socket *socket = listener->data;
    if (status != 0) {
        return; /* libuv has closed the connections for which there is no descriptor */
    }

    struct connection *connection = calloc(1, sizeof *connection);
    if (connection == NULL) {
        (void)uv_timer_start(&socket->accept_retry, on_accept_due, ACCEPT_PAUSE_MS, 0);
        return;
    }

    QVT_ASSERT(uv_pipe_init(&socket->loop, &connection->pipe, 0) == 0);
    connection->pipe.data = connection;
    connection->socket = socket;
    list_init(&connection->rest_node);
    list_push_back(&socket->strangers, &connection->node);
    socket->connection_count++;

    if (uv_accept(listener, stream_of(connection)) != 0 ||
        uv_read_start(stream_of(connection), lend_input, on_read) != 0) {
        close_connection(connection);
    }
    keep_limit(socket);
}

static void close_handles(struct local_socket *socket)
{
    while (!list_is_empty(&socket->workers)) {
        close_connection(first_of(&socket->workers));
    }
    while (!list_is_empty(&socket->strangers)) {
        close_connection(first_of(&socket->strangers));
    }

    uv_close((uv_handle_t *)&socket->listener, NULL);
    uv_close((uv_handle_t *)&socket->accept_retry, NULL);
    uv_close((uv_handle_t *)&socket->second, NULL);
    uv_close((uv_handle_t *)&socket->rest, NULL);
    uv_close((uv_handle_t *)&socket->stop, NULL);
}

static void on_stop(uv_async_t *stop)
{
    close_handles(stop->data);
}

static void *run_loop(void *data)
{
    struct local_socket *socket = data;
    (void)uv_run(&socket->loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&socket->loop);
    return NULL;
}

/* ---- beginning and end ---- */

/* Raises the limit of open files if it may. The wrapper's program has started already, so it keeps its own limit. */
static size_t make_room_for_connections(void)
{
    const rlim_t wanted = CONNECTIONS_MAX + OTHER_DESCRIPTORS;
    struct rlimit limit = {.rlim_cur = wanted};
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < wanted) {
        const struct rlimit raised = {min_u64(wanted, limit.rlim_max), limit.rlim_max};
        if (setrlimit(RLIMIT_NOFILE, &raised) == 0) {
            limit = raised;
        }
    }

    const size_t all = (size_t)min_u64(limit.rlim_cur, wanted);
    return all - min_size(OTHER_DESCRIPTORS, all / 2);
}

static void init_timer(struct local_socket *socket, uv_timer_t *timer)
{
    QVT_ASSERT(uv_timer_init(&socket->loop, timer) == 0);
    timer->data = socket;
}

static bool open_loop(struct local_socket *socket)
{
    if (descriptors_prepare() != QVT_OK || uv_loop_init(&socket->loop) != 0) {
        return false;
    }

    /* These fail only for wrong arguments, because the loop has its descriptors. */
    QVT_ASSERT(uv_async_init(&socket->loop, &socket->stop, on_stop) == 0);
    QVT_ASSERT(uv_pipe_init(&socket->loop, &socket->listener, 0) == 0);
    QVT_ASSERT(uv_pipe_open(&socket->listener, socket->descriptor) == 0);
    socket->stop.data = socket->listener.data = socket;

    init_timer(socket, &socket->accept_retry);
    init_timer(socket, &socket->second);
    init_timer(socket, &socket->rest);
    return true;
}

qvt_status local_socket_start(struct local_socket *socket, qvt_error *error)
{
    socket->connections_max = make_room_for_connections();
    const bool has_loop = open_loop(socket);
    if (!has_loop) {
        (void)close(socket->descriptor);
    }
    socket->descriptor = -1;
    if (!has_loop) {
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot serve the local socket: " DESCRIPTORS_ARE_OUT);
    }

    socket->has_thread = uv_listen((uv_stream_t *)&socket->listener, SOMAXCONN, on_connection) == 0 &&
                         thread_start(&socket->thread, run_loop, socket);
    if (!socket->has_thread) {
        close_handles(socket);
        (void)run_loop(socket);
        return qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot serve the local socket: no thread can start");
    }
    return QVT_OK;
}

static void write_random_digits(char *out, size_t count)
{
    uint8_t bytes[WORKER_SECRET_LEN / 2];
    entropy_fill(entropy_system(), bytes, count / 2);
    *hex_write(out, bytes, count / 2) = '\0';
}

/* The name is abstract, so it needs no folder, and ends with the process. Returns -1 after a failure, and sets
 * errno. */
static int listen_at(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const size_t len = offsetof(struct sockaddr_un, sun_path) + 1 + strlen(name);
    memcpy(address.sun_path + 1, name, strlen(name));

    const int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor >= 0 &&
        (bind(descriptor, (struct sockaddr *)&address, (socklen_t)len) != 0 || listen(descriptor, SOMAXCONN) != 0)) {
        const int failure = errno;
        (void)close(descriptor);
        errno = failure;
        return -1;
    }
    return descriptor;
}

qvt_status local_socket_open(struct local_socket **out, const struct local_socket_options *options, qvt_error *error)
{
    char name[sizeof "qvt-" + NAME_DIGITS] = "qvt-";
    write_random_digits(name + strlen(name), NAME_DIGITS);

    struct local_socket *socket = calloc(1, sizeof *socket);
    const int descriptor = socket != NULL ? listen_at(name) : -1;
    if (descriptor < 0) {
        qvt_error_set(error, QVT_UNAVAILABLE, NULL, "cannot open the local socket: %s", strerror(errno));
        free(socket);
        return QVT_UNAVAILABLE;
    }

    struct worker_context *context = &socket->context;
    context->needs = (struct needs){.options = options->client, .caller = options->caller};
    context->served = (struct served){.silo = options->silo, .why_not = options->why_not_counted};
    served_init(&context->served);
    write_random_digits(context->secret, WORKER_SECRET_LEN);
    write_random_digits(context->proof, WORKER_SECRET_LEN);

    snprintf(socket->address, sizeof socket->address, "%s:%s:%s", name, context->secret, context->proof);
    socket->descriptor = descriptor;
    list_init(&socket->workers);
    list_init(&socket->strangers);
    list_init(&socket->resting);
    *out = socket;
    return QVT_OK;
}

const char *local_socket_address(const struct local_socket *socket)
{
    return socket->address;
}

int local_socket_descriptor(const struct local_socket *socket)
{
    return socket != NULL ? socket->descriptor : -1;
}

bool local_socket_is_served(const struct local_socket *socket)
{
    return socket != NULL && socket->has_thread;
}

void local_socket_count_with(struct local_socket *socket, qvt_client *client)
{
    if (socket != NULL) {
        served_count_with(&socket->context.served, client);
    }
}

void local_socket_tolerate(struct local_socket *socket, struct endpoint_list endpoints)
{
    if (socket != NULL) {
        served_tolerate(&socket->context.served, endpoints);
    }
}

void local_socket_free(struct local_socket *socket)
{
    if (socket == NULL) {
        return;
    }

    if (socket->has_thread) {
        (void)uv_async_send(&socket->stop);
        (void)pthread_join(socket->thread, NULL);
    }
    if (socket->descriptor >= 0) {
        (void)close(socket->descriptor);
    }

    needs_deinit(&socket->context.needs);
    served_deinit(&socket->context.served);
    free(socket);
}
