#define _GNU_SOURCE /* pipe2 */
#include "qvtctl/proxy/haproxy/log_relay.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/thread.h"
#include "qvtctl/cli/output/report.h"

enum { LINE_BYTES_MAX = 16 * 1024 /* a longer line is divided */ };

static int ends[2];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards reading from the pipe, and what follows */
static char line[LINE_BYTES_MAX];
static size_t line_len;

static void end_line(void)
{
    report_relayed_line(qvt_slice_make(line, line_len));
    line_len = 0;
}

static void add_byte(char byte)
{
    if (byte == '\n') {
        end_line();
        return;
    }

    if (line_len == sizeof line) {
        end_line();
    }
    line[line_len++] = byte;
}

/* One read empties a pipe of the usual size. So a flood of messages cannot keep the caller here. */
void log_relay_catch_up(void)
{
    char bytes[64 * 1024];
    pthread_mutex_lock(&lock);

    const ssize_t len = read(ends[0], bytes, sizeof bytes);
    for (ssize_t i = 0; i < len; i++) {
        add_byte(bytes[i]);
    }
    pthread_mutex_unlock(&lock);
}

static void *relay_lines(void *unused)
{
    struct pollfd pipe_end = {.fd = ends[0], .events = POLLIN};
    while (poll(&pipe_end, 1, -1) >= 0 || errno == EINTR) {
        log_relay_catch_up();
    }
    return unused;
}

bool log_relay_start(void)
{
    if (pipe2(ends, O_CLOEXEC) != 0 || fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0) {
        report_notice("--run: cannot make a pipe for HAProxy's messages: %s", strerror(errno));
        return false;
    }

    pthread_t thread;
    if (!thread_start(&thread, relay_lines, NULL)) {
        report_notice("--run: the system refuses a thread for HAProxy's messages");
        return false;
    }
    pthread_detach(thread);
    return true;
}

int log_relay_descriptor(void)
{
    return ends[1];
}
