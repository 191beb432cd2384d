#include "base/stderr_queue.h"
#include "base/utf8.h"
#include "server/app/systemd.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { STATUS_MAX = 512, STATE_MAX = 32 };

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

static void send_state(const struct sockaddr_un *address, socklen_t address_len, const char *state)
{
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0) {
        (void)sendto(fd, state, strlen(state), MSG_NOSIGNAL, (const struct sockaddr *)address, address_len);
        close(fd);
    }
}

void systemd_notify(const char *state, const char *status_format, ...)
{
    const char *name = getenv("NOTIFY_SOCKET");
    if (name == NULL) {
        return;
    }

    struct sockaddr_un address;
    socklen_t address_len = make_address(&address, name);
    if (address_len == 0) {
        return;
    }

    char status[STATUS_MAX] = "";
    va_list arguments;
    va_start(arguments, status_format);
    (void)utf8_vformat(status, sizeof(status), status_format, arguments);
    va_end(arguments);

    char text[STATUS_MAX + STATE_MAX];
    (void)snprintf(text, sizeof(text), "%s%sSTATUS=%s", state, state[0] == '\0' ? "" : "\n", status);
    send_state(&address, address_len, text);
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
