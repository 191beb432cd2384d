#include "server/app/systemd.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/descriptors.h"
#include "base/stderr_queue.h"
#include "base/utf8.h"

enum { STATUS_MAX = SYSTEMD_MESSAGE_MAX - sizeof "STOPPING=1\nSTATUS=", RETRY_MS = 50 };

/* A name that begins with "@" is one of the abstract socket namespace (unix(7)), which has no file: its first byte is
 * NUL. Returns the length of the address; 0: the text names no such socket. */
static socklen_t make_address(struct sockaddr_un *out, const char *name)
{
    size_t len = strlen(name);
    if ((name[0] != '/' && name[0] != '@') || len < 2 || len >= sizeof(out->sun_path)) {
        return 0;
    }

    *out = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(out->sun_path, name, len);
    if (name[0] == '@') {
        out->sun_path[0] = '\0';
    }
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
}

static bool is_temporary(int failure)
{
    return failure == EAGAIN || failure == ENOBUFS || failure == ENOMEM || descriptors_are_out(failure);
}

/* Returns false if the message is not sent, and a later attempt may succeed. */
static bool send_or_drop(const char *message)
{
    const char *name = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address;
    const socklen_t address_len = name == NULL ? 0 : make_address(&address, name);
    if (address_len == 0) {
        return true;
    }

    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) {
        return !is_temporary(errno);
    }

    const ssize_t sent =
        sendto(fd, message, strlen(message), MSG_NOSIGNAL, (const struct sockaddr *)&address, address_len);
    const bool is_done = sent >= 0 || !is_temporary(errno);
    close(fd);
    return is_done;
}

static void on_timer(uv_timer_t *timer)
{
    systemd_send_unsent(timer->data);
}

void systemd_send_unsent(struct systemd_notifier *notifier)
{
    for (size_t state = 0; state < SYSTEMD_STATE_COUNT; state++) {
        char *message = notifier->unsent[state];
        if (message[0] != '\0' && !send_or_drop(message)) {
            uv_timer_start(&notifier->timer, on_timer, RETRY_MS, 0);
            return;
        }
        message[0] = '\0';
    }
}

void systemd_notifier_init(struct systemd_notifier *notifier, uv_loop_t *loop)
{
    *notifier = (struct systemd_notifier){0};
    uv_timer_init(loop, &notifier->timer);
    notifier->timer.data = notifier;
    uv_unref((uv_handle_t *)&notifier->timer); /* a manager that hangs must not delay the exit */
}

void systemd_notifier_close(struct systemd_notifier *notifier)
{
    systemd_send_unsent(notifier);
    uv_close((uv_handle_t *)&notifier->timer, NULL);
}

void systemd_notify(struct systemd_notifier *notifier, enum systemd_state state, const char *status_format, ...)
{
    static const char *const STATE_LINES[SYSTEMD_STATE_COUNT] = {
        [SYSTEMD_STARTING] = "", [SYSTEMD_READY] = "READY=1\n", [SYSTEMD_STOPPING] = "STOPPING=1\n"};

    char status[STATUS_MAX] = "";
    va_list arguments;
    va_start(arguments, status_format);
    (void)utf8_vformat(status, sizeof(status), status_format, arguments);
    va_end(arguments);

    (void)snprintf(notifier->unsent[state], SYSTEMD_MESSAGE_MAX, "%sSTATUS=%s", STATE_LINES[state], status);
    systemd_send_unsent(notifier);
}

bool systemd_journal_reads(FILE *file)
{
    const char *stream = getenv("JOURNAL_STREAM");
    struct stat status;
    if (stream == NULL || fstat(fileno(file), &status) != 0) {
        return false;
    }

    /* "DEVICE:INODE". A file that was redirected since has another inode. */
    char *end;
    uintmax_t device = strtoumax(stream, &end, 10);
    return device == status.st_dev && *end == ':' && strtoumax(end + 1, &end, 10) == status.st_ino && *end == '\0';
}

void systemd_journal_sink(void *data, enum log_level level, qvt_slice line)
{
    /* syslog(3) */
    static const char *const PRIORITIES[] = {
        [LOG_DEBUG] = "<7>", [LOG_INFO] = "<6>", [LOG_WARN] = "<4>", [LOG_ERROR] = "<3>"};
    stderr_queue_write(data, PRIORITIES[level], line);
}
