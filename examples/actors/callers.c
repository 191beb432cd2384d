#include "callers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_BYTES = 2048 };

struct caller {
    int socket;
    atomic_uint users; /* its thread, and each message that has no answer yet */
};

static int listener;
static pthread_mutex_t served_lock = PTHREAD_MUTEX_INITIALIZER;
static qvt_silo *served;

static void release_caller(struct caller *caller)
{
    if (atomic_fetch_sub(&caller->users, 1) == 1) {
        close(caller->socket);
        free(caller);
    }
}

bool callers_parse(struct request *out, const char *line)
{
    int end = 0;
    int fields = sscanf(line, "%63s%*[ ]%9d %18" SCNd64 "%n", out->actor_type, &out->sender, &out->number, &end);
    out->actor_id = line + end + 1;
    return fields == 3 && line[end] == ' ' && out->sender >= 0 && out->sender < SENDERS_MAX && out->number > 0;
}

bool callers_parse_reminder(struct request *out, const char *line)
{
    int end = 0;
    int fields = sscanf(line, "%63s%*[ ]remind %9" SCNd64 "%n", out->actor_type, &out->number, &end);
    out->actor_id = line + end + 1;
    return fields == 2 && line[end] == ' ' && out->number >= 0;
}

void callers_answer(struct caller *caller, const char *verdict, const char *detail, const char *line)
{
    if (caller == NULL) {
        return;
    }

    char answer[2 * LINE_BYTES];
    int length = snprintf(answer, sizeof answer, "%s %s %.*s\n", verdict, detail, LINE_BYTES, line);
    if (send(caller->socket, answer, (size_t)length, MSG_NOSIGNAL | MSG_DONTWAIT) != length) {
        shutdown(caller->socket, SHUT_RDWR); /* a caller that does not read must not hold up an actor */
    }
    release_caller(caller);
}

void callers_return(void *data, const qvt_returned_message *message)
{
    (void)data;
    char line[LINE_BYTES];
    snprintf(line, sizeof line, "%.*s", (int)message->bytes.len, (const char *)message->bytes.data);
    if (message->holder != NULL) {
        callers_answer(message->context, "moved", message->holder->silo_id, line);
    } else {
        callers_answer(message->context, "again", "NO_HOME", line);
    }
}

static void post_line(struct caller *caller, const char *line)
{
    struct request request;
    atomic_fetch_add(&caller->users, 1);
    if (!callers_parse(&request, line) && !callers_parse_reminder(&request, line)) {
        callers_answer(caller, "bad", "FORMAT", line);
        return;
    }

    qvt_status status = QVT_UNAVAILABLE;
    pthread_mutex_lock(&served_lock);
    if (served != NULL) {
        status = qvt_silo_post(served, request.actor_type, request.actor_id, qvt_slice_text(line), caller);
    }
    pthread_mutex_unlock(&served_lock);

    if (status != QVT_OK) {
        bool is_bad = status == QVT_NOT_FOUND || status == QVT_INVALID_ARGUMENT;
        callers_answer(caller, is_bad ? "bad" : "again", qvt_status_name(status), line);
    }
}

/* A line that is too long ends the connection. This reads without stdio, because with a newer glibc, exit waits for
 * each thread that waits in fgets. */
static void *read_lines(void *data)
{
    struct caller *caller = data;
    char text[LINE_BYTES - 1];
    size_t len = 0;
    while (len < sizeof text) {
        ssize_t got = read(caller->socket, text + len, sizeof text - len);
        if (got == 0 || (got < 0 && errno != EINTR)) {
            break;
        }
        if (got > 0) {
            len += (size_t)got;
        }

        /* Post each whole line, and keep the rest for the next read. */
        char *line = text;
        for (char *end; (end = memchr(line, '\n', len)) != NULL; line = end + 1) {
            *end = '\0';
            post_line(caller, line);
            len -= (size_t)(end + 1 - line);
        }
        memmove(text, line, len);
    }

    release_caller(caller);
    return NULL;
}

static bool start_thread(void *(*body)(void *), void *data)
{
    pthread_t thread;
    return pthread_create(&thread, NULL, body, data) == 0 && pthread_detach(thread) == 0;
}

static void start_caller(int connection)
{
    struct caller *caller = malloc(sizeof *caller);
    if (caller == NULL) {
        close(connection);
        return;
    }

    setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    *caller = (struct caller){.socket = connection, .users = 1};
    if (!start_thread(read_lines, caller)) {
        release_caller(caller);
    }
}

static void *accept_callers(void *data)
{
    for (;;) {
        int connection = accept(listener, NULL, NULL);
        if (connection >= 0) {
            start_caller(connection);
        }
    }
    return data;
}

bool callers_listen(uint16_t *port)
{
    struct sockaddr_in here = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof here;
    listener = socket(AF_INET, SOCK_STREAM, 0);
    if (bind(listener, (struct sockaddr *)&here, size) != 0 || listen(listener, SOMAXCONN) != 0 ||
        getsockname(listener, (struct sockaddr *)&here, &size) != 0 || !start_thread(accept_callers, NULL)) {
        perror("cannot listen for callers");
        return false;
    }

    *port = ntohs(here.sin_port);
    return true;
}

void callers_serve(qvt_silo *silo)
{
    pthread_mutex_lock(&served_lock);
    served = silo;
    pthread_mutex_unlock(&served_lock);
}
