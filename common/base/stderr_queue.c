/* A line goes straight to stderr if the queue is empty, and if the kernel takes the line without waiting. An ordinary
 * process therefore never gets a further thread.
 *
 * Any other line goes into the queue. A writer thread then empties the queue with blocking writes, and ends. The
 * caller waits a moment for its line, because some files cannot be written without the risk of blocking. These are
 * terminals, named pipes, and all pipes before Linux 6.4. If that wait times out, no caller waits again until the
 * queue is empty.
 *
 * Each write asks anew for the descriptor of stderr, because the program may close or reopen that stream at any time.
 *
 * If stderr is closed or fails, for example because its reader has ended, the line is lost. If the system refuses a
 * thread, the caller writes the queue itself. A forked child begins with an empty queue, because its parent writes
 * those lines. */
#include "base/stderr_queue.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/descriptors.h"
#include "base/list.h"
#include "base/portable.h"
#include "base/thread.h"

enum {
    WAIT_FOR_READER_US = 20000,  /* stderr is full, but its reader may only be late */
    WAIT_FOR_WRITER_US = 200000, /* stderr has room, so the writer thread only needs a processor */
    FLUSH_CHECK_EVERY_US = 100000,
    FLUSH_IDLE_CHECKS_MAX = 20, /* 2 s without progress */
    LINE_PARTS = 3              /* the prefix, the text and the line end */
};

struct queued_line {
    struct list node;
    size_t len;
    size_t written; /* how many bytes stderr has already taken */
    char text[];
};

static struct {
    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t progress;
    struct list lines; /* a line stays here while the writer writes it */
    size_t bytes;
    uint64_t added, finished; /* how many lines have entered and left the queue */
    uint64_t dropped;         /* how many lines were dropped, and not yet reported */
    const struct log *dropped_log;
    bool has_writer;
    bool is_behind; /* a wait has timed out since the queue was last empty */
} queue;

static void reset_queue(void)
{
    memset(&queue, 0, sizeof queue);
    pthread_mutex_init(&queue.lock, NULL);
    thread_cond_init(&queue.progress);
    list_init(&queue.lines);
}

static void prepare_queue(void)
{
    reset_queue();
    (void)pthread_atfork(NULL, NULL, reset_queue);
    (void)atexit(stderr_queue_flush);
}

/* Returns the argument for unlock_queue. */
static int lock_queue(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const int cancel_state = thread_disable_cancel();
    (void)pthread_once(&once, prepare_queue);
    pthread_mutex_lock(&queue.lock);
    return cancel_state;
}

static void unlock_queue(int cancel_state)
{
    pthread_mutex_unlock(&queue.lock);
    thread_restore_cancel(cancel_state);
}

/* Waits at most timeout_ms, or without a limit if that is -1. */
static bool stderr_has_room(int timeout_ms)
{
    struct pollfd file = {.fd = portable_stderr_descriptor(), .events = POLLOUT};
    return file.fd >= 0 && poll(&file, 1, timeout_ms) == 1;
}

/* ---- the writer ---- */

/* Another program may have made stderr non-blocking. */
static void write_blocking(struct queued_line *line)
{
    while (line->written < line->len) {
        const int fd = portable_stderr_descriptor();
        const ssize_t len = write(fd, line->text + line->written, line->len - line->written);
        if (len > 0) {
            line->written += (size_t)len;
        } else if (len < 0 && (errno == EAGAIN || errno == EINTR)) {
            (void)stderr_has_room(-1);
        } else {
            return;
        }
    }
}

/* The writer holds the lock, and releases it meanwhile. */
static void write_first_line(void)
{
    struct queued_line *line = LIST_ENTRY(queue.lines.next, struct queued_line, node);
    pthread_mutex_unlock(&queue.lock);
    write_blocking(line);
    pthread_mutex_lock(&queue.lock);

    list_remove(&line->node);
    queue.bytes -= line->len;
    queue.finished++;
    pthread_cond_broadcast(&queue.progress);
    free(line);
}

/* The writer holds the lock, and releases it meanwhile. */
static void report_dropped_lines(void)
{
    const struct log *log = queue.dropped_log;
    const uint64_t count = queue.dropped;
    queue.dropped = 0;
    queue.is_behind = true; /* the report goes into the queue, and the writer must not wait for itself */

    pthread_mutex_unlock(&queue.lock);
    log_write(log, LOG_ERROR, "log lines dropped", log_uint("count", count),
              log_text("message", "the reader of stderr was too slow"));
    pthread_mutex_lock(&queue.lock);
}

static void *run_writer(void *unused)
{
    (void)unused;
    pthread_mutex_lock(&queue.lock);
    while (!list_is_empty(&queue.lines)) {
        write_first_line();
        if (queue.dropped > 0 && queue.bytes <= STDERR_QUEUE_BYTES_MAX / 2) {
            report_dropped_lines();
        }
    }

    queue.has_writer = false;
    queue.is_behind = false;
    pthread_cond_broadcast(&queue.progress);
    pthread_mutex_unlock(&queue.lock);
    return NULL;
}

/* ---- callers, who hold the lock ---- */

static void start_writer(void)
{
    pthread_t thread;
    queue.has_writer = true;
    if (thread_start(&thread, run_writer, NULL)) {
        pthread_detach(thread);
        return;
    }

    pthread_mutex_unlock(&queue.lock);
    (void)run_writer(NULL);
    pthread_mutex_lock(&queue.lock);
}

/* Returns how many bytes stderr has taken. poll() cannot promise that a write will not block: a terminal may have room
 * for only a part of the line, and another process may fill a pipe first. */
static size_t write_at_once(const struct iovec parts[LINE_PARTS])
{
    struct stat file;
    ssize_t len;
    if (fstat(portable_stderr_descriptor(), &file) == 0 && S_ISREG(file.st_mode)) {
        len = writev(portable_stderr_descriptor(), parts, LINE_PARTS);
    } else {
        len = portable_write_without_waiting(portable_stderr_descriptor(), parts, LINE_PARTS);
    }
    return len > 0 ? (size_t)len : 0;
}

/* Returns false if the queue is full, or if there is no memory. */
static bool add_line(const struct iovec parts[LINE_PARTS], size_t len, size_t written)
{
    if (len > STDERR_QUEUE_BYTES_MAX - queue.bytes) {
        return false;
    }
    struct queued_line *line = malloc(sizeof *line + len);
    if (line == NULL) {
        return false;
    }

    *line = (struct queued_line){.written = written};
    for (size_t i = 0; i < LINE_PARTS; i++) {
        memcpy(line->text + line->len, parts[i].iov_base, parts[i].iov_len);
        line->len += parts[i].iov_len;
    }

    list_push_back(&queue.lines, &line->node);
    queue.bytes += len;
    queue.added++;
    return true;
}

static void await_line(uint64_t number)
{
    const struct timespec until = thread_deadline(stderr_has_room(0) ? WAIT_FOR_WRITER_US : WAIT_FOR_READER_US);
    while (queue.finished < number && !queue.is_behind) {
        const bool is_late = pthread_cond_timedwait(&queue.progress, &queue.lock, &until) != 0;
        if (is_late && queue.finished < number) {
            queue.is_behind = true;
        }
    }
}

static void write_or_add_line(const struct log *log, const struct iovec parts[LINE_PARTS], size_t len)
{
    size_t written = 0;
    if (!queue.has_writer) {
        written = write_at_once(parts);
    }
    if (written == len) {
        return;
    }

    if (!add_line(parts, len, written)) {
        queue.dropped++;
        queue.dropped_log = log;
        return;
    }

    const uint64_t number = queue.added;
    if (!queue.has_writer) {
        start_writer();
    }
    await_line(number);
}

/* writev() does not change the bytes, although its type would allow that. */
static struct iovec part_of(qvt_slice bytes)
{
    static char nothing[1];
    return (struct iovec){bytes.len > 0 ? (void *)(uintptr_t)bytes.data : nothing, bytes.len};
}

void stderr_queue_write(const struct log *log, const char *prefix, qvt_slice text)
{
    if (portable_stderr_descriptor() < 0) {
        return;
    }

    const struct iovec parts[] = {part_of(qvt_slice_text(prefix)), part_of(text), part_of(qvt_slice_text("\n"))};

    const int cancel_state = lock_queue();
    write_or_add_line(log, parts, strlen(prefix) + text.len + 1);
    unlock_queue(cancel_state);
}

void stderr_queue_sink(void *data, enum log_level level, qvt_slice line)
{
    (void)level;
    stderr_queue_write(data, "", line);
}

/* Waits a moment, and returns whether stderr has taken a line, or its reader has read something. The first alone would
 * miss a slow reader: the kernel lets the writer go on only when a page of a pipe is free, or 3/4 of a Unix socket. */
static bool await_progress(void)
{
    const uint64_t finished = queue.finished;
    const int unread = descriptors_unread(portable_stderr_descriptor());
    const struct timespec until = thread_deadline(FLUSH_CHECK_EVERY_US);

    (void)pthread_cond_timedwait(&queue.progress, &queue.lock, &until);
    return queue.finished > finished || descriptors_unread(portable_stderr_descriptor()) < unread;
}

void stderr_queue_flush(void)
{
    const int cancel_state = lock_queue();
    int idle_checks = 0;
    while (queue.has_writer && idle_checks < FLUSH_IDLE_CHECKS_MAX) {
        idle_checks = await_progress() ? 0 : idle_checks + 1;
    }
    unlock_queue(cancel_state);
}
