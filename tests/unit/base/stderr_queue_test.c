/* Each case runs its writes in a child process, whose stderr is a pipe, a socket or a terminal. */
#define _GNU_SOURCE /* posix_openpt, cfmakeraw */
#include "base/stderr_queue.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "base/check.h"
#include "tests/support/suite.h"

enum kind { KIND_PIPE, KIND_NONBLOCKING_PIPE, KIND_SOCKET, KIND_TERMINAL };
static const enum kind KINDS[] = {KIND_PIPE, KIND_NONBLOCKING_PIPE, KIND_SOCKET, KIND_TERMINAL};

enum {
    LINE_BYTES = 1000,
    SOME_LINES = 1000, /* more than any kind of file holds */
    TOO_MANY_LINES = STDERR_QUEUE_BYTES_MAX / LINE_BYTES + SOME_LINES
};

struct child {
    pid_t pid;
    FILE *lines;     /* the other end of its stderr */
    int stderr_copy; /* shares its flags with the child's stderr */
};

static const struct log LOG = {.sink = stderr_queue_sink};
static int progress[2]; /* the child writes a byte here when it has logged all its lines */

static void open_terminal(int ends[2])
{
    struct termios settings;
    ends[0] = posix_openpt(O_RDWR | O_NOCTTY);
    CU_ASSERT_FATAL(ends[0] >= 0 && unlockpt(ends[0]) == 0);
    ends[1] = open(ptsname(ends[0]), O_RDWR | O_NOCTTY);
    CU_ASSERT_FATAL(ends[1] >= 0 && tcgetattr(ends[1], &settings) == 0);

    cfmakeraw(&settings);
    EXPECT_EQUAL_FATAL(tcsetattr(ends[1], TCSANOW, &settings), 0);
}

static void open_ends(int ends[2], enum kind kind)
{
    if (kind == KIND_TERMINAL) {
        open_terminal(ends);
    } else if (kind == KIND_SOCKET) {
        EXPECT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    } else {
        EXPECT_EQUAL_FATAL(pipe(ends), 0);
    }

    if (kind == KIND_NONBLOCKING_PIPE) {
        EXPECT_EQUAL_FATAL(fcntl(ends[1], F_SETFL, O_NONBLOCK), 0);
    }
}

static struct child start_child(enum kind kind, void (*run)(void))
{
    int ends[2];
    open_ends(ends, kind);
    EXPECT_EQUAL_FATAL(pipe(progress), 0);
    (void)fflush(NULL);

    const pid_t pid = fork();
    if (pid == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)signal(SIGABRT, SIG_DFL);
        (void)dup2(ends[1], STDERR_FILENO);
        run();
        exit(0);
    }

    (void)close(progress[1]);
    return (struct child){pid, fdopen(ends[0], "r"), ends[1]};
}

static void await_progress(void)
{
    char byte;
    EXPECT_EQUAL_FATAL(read(progress[0], &byte, 1), 1);
}

/* Returns the child's status. */
static int await_end(const struct child *child)
{
    int status = -1;
    EXPECT_EQUAL(waitpid(child->pid, &status, 0), child->pid);
    return status;
}

static void close_child(const struct child *child)
{
    (void)fclose(child->lines);
    (void)close(child->stderr_copy);
    (void)close(progress[0]);
}

static void log_numbered_lines(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        char text[LINE_BYTES];
        (void)snprintf(text, sizeof text, "%0*u", LINE_BYTES - 1, i);
        stderr_queue_write(&LOG, "", qvt_slice_text(text));
    }
    (void)!write(progress[1], "", 1);
}

/* Reads lines while they are whole and in order. Returns how many there were; `last` has the next line. */
static unsigned read_numbered_lines(const struct child *child, char last[LINE_BYTES + 1])
{
    unsigned count = 0;
    while (fgets(last, LINE_BYTES + 1, child->lines) != NULL && strlen(last) == LINE_BYTES &&
           strtoul(last, NULL, 10) == count) {
        count++;
    }
    return count;
}

/* ---- a reader that stalls ---- */

static void log_too_many_lines(void)
{
    log_numbered_lines(TOO_MANY_LINES);
}

static void each_line_arrives_in_order_or_is_counted(void)
{
    FOR_EACH_ROW(i, KINDS) {
        const struct child child = start_child(KINDS[i], log_too_many_lines);
        await_progress();
        const int flags = fcntl(child.stderr_copy, F_GETFL);
        EXPECT_EQUAL((flags & O_NONBLOCK) != 0, KINDS[i] == KIND_NONBLOCKING_PIPE);

        char last[LINE_BYTES + 1];
        unsigned dropped = 0;
        const unsigned kept = read_numbered_lines(&child, last);
        EXPECT_EQUAL(sscanf(last, "level=error event=\"log lines dropped\" count=%u", &dropped), 1);
        EXPECT_COMPARE(kept, >=, STDERR_QUEUE_BYTES_MAX / LINE_BYTES);
        EXPECT_EQUAL(kept + dropped, TOO_MANY_LINES);

        EXPECT_EQUAL(await_end(&child), 0);
        close_child(&child);
    }
}

static void log_some_lines(void)
{
    log_numbered_lines(SOME_LINES);
}

static void exit_gives_up_if_nobody_reads(void)
{
    static const enum kind kinds[] = {KIND_PIPE, KIND_SOCKET};
    FOR_EACH_ROW(i, kinds) {
        const struct child child = start_child(kinds[i], log_some_lines);
        EXPECT_EQUAL(await_end(&child), 0);
        close_child(&child);
    }
}

/* For 3 s, the reader takes so little that the kernel does not let the writer go on. */
static void exit_waits_for_a_slow_reader(void)
{
    enum { SLOW_READS = 12, PAUSE_MS = 250 };
    static const struct {
        enum kind kind;
        size_t piece_bytes;
    } rows[] = {{KIND_PIPE, LINE_BYTES / 4}, {KIND_SOCKET, LINE_BYTES}};

    FOR_EACH_ROW(i, rows) {
        const struct child child = start_child(rows[i].kind, log_some_lines);
        (void)close(child.stderr_copy);
        await_progress();

        char piece[LINE_BYTES];
        ssize_t len, received = 0;
        for (int reads = 0; (len = read(fileno(child.lines), piece, rows[i].piece_bytes)) > 0; reads++) {
            received += len;
            (void)poll(NULL, 0, reads < SLOW_READS ? PAUSE_MS : 0);
        }

        EXPECT_EQUAL(received, SOME_LINES * LINE_BYTES);
        EXPECT_EQUAL(await_end(&child), 0);
        (void)fclose(child.lines);
        (void)close(progress[0]);
    }
}

static void log_and_fail_an_assertion(void)
{
    log_some_lines();
    QVT_ASSERT(1 + 1 == 3);
}

static void assertion_writes_the_queue_and_its_own_line(void)
{
    const struct child child = start_child(KIND_PIPE, log_and_fail_an_assertion);
    await_progress();

    char last[LINE_BYTES + 1];
    EXPECT_EQUAL(read_numbered_lines(&child, last), SOME_LINES);
    CU_ASSERT_PTR_NOT_NULL(strstr(last, "assertion failed: 1 + 1 == 3"));
    EXPECT_EQUAL(WTERMSIG(await_end(&child)), SIGABRT);
    close_child(&child);
}

/* The new process logs into a file, which then shows whether it has written its parent's lines. */
static void log_and_fork(void)
{
    FILE *file = tmpfile();
    log_some_lines();

    const pid_t pid = fork();
    if (pid == 0) {
        (void)dup2(fileno(file), STDERR_FILENO);
        stderr_queue_write(&LOG, "new: ", qvt_slice_text("line"));
        stderr_queue_flush();
        _exit(0);
    }

    (void)waitpid(pid, NULL, 0);
    _exit(lseek(fileno(file), 0, SEEK_END) == sizeof "new: line" ? 0 : 1);
}

static void forked_child_begins_with_an_empty_queue(void)
{
    const struct child child = start_child(KIND_PIPE, log_and_fork);
    EXPECT_EQUAL(await_end(&child), 0);
    close_child(&child);
}

/* ---- a reader that keeps up, or has ended ---- */

static void log_and_crash(void)
{
    stderr_queue_write(&LOG, "last: ", qvt_slice_text("words"));
    _exit(0);
}

static void last_line_survives_a_crash(void)
{
    FOR_EACH_ROW(i, KINDS) {
        const struct child child = start_child(KINDS[i], log_and_crash);
        EXPECT_EQUAL(await_end(&child), 0);

        /* This line ends the read if the child's line is missing. */
        char line[64] = "";
        EXPECT_EQUAL(write(child.stderr_copy, "lost\n", 5), 5);
        CU_ASSERT_PTR_NOT_NULL(fgets(line, sizeof line, child.lines));
        EXPECT_TEXT(line, "last: words\n");
        close_child(&child);
    }
}

static void log_without_stderr(void)
{
    (void)close(STDERR_FILENO);
    log_some_lines();
}

static void failing_stderr_holds_nobody_up(void)
{
    const struct child child = start_child(KIND_PIPE, log_without_stderr);
    EXPECT_EQUAL(await_end(&child), 0);
    close_child(&child);
}

/* ---- a program that closes or replaces stderr ---- */

/* Logs a line, and ends the child. The exit code is 0 if descriptor 2 is then a file of this size. */
static void log_and_expect_size(off_t size)
{
    stderr_queue_write(&LOG, "", qvt_slice_text("line"));
    stderr_queue_flush();
    _exit(lseek(STDERR_FILENO, 0, SEEK_END) == size ? 0 : 1);
}

static void close_stream_and_open_a_file(void)
{
    const int data = fileno(tmpfile());
    (void)fclose(stderr);
    (void)dup2(data, STDERR_FILENO);
}

static void log_after_fclose(void)
{
    close_stream_and_open_a_file();
    log_and_expect_size(0);
}

static void log_after_freopen(void)
{
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(tmpfile()));
    (void)!freopen(path, "w", stderr);
    log_and_expect_size(sizeof "line");
}

static void log_after_dup2(void)
{
    (void)dup2(fileno(tmpfile()), STDERR_FILENO);
    log_and_expect_size(sizeof "line");
}

static void lines_follow_stderr_but_not_into_the_next_file_after_fclose(void)
{
    static void (*const programs[])(void) = {log_after_fclose, log_after_freopen, log_after_dup2};
    FOR_EACH_ROW(i, programs) {
        const struct child child = start_child(KIND_PIPE, programs[i]);
        EXPECT_EQUAL(await_end(&child), 0);
        close_child(&child);
    }
}

static void fclose_while_lines_wait(void)
{
    log_some_lines();
    close_stream_and_open_a_file();
    (void)!write(progress[1], "", 1);
    log_and_expect_size(0);
}

static void waiting_lines_do_not_go_into_the_next_file(void)
{
    const struct child child = start_child(KIND_PIPE, fclose_while_lines_wait);
    await_progress();
    await_progress();

    /* The room lets the writer go on. */
    char lines[16 * LINE_BYTES];
    EXPECT_EQUAL(fread(lines, sizeof lines, 1, child.lines), 1);
    EXPECT_EQUAL(await_end(&child), 0);
    close_child(&child);
}

SUITE_MAIN("base/stderr_queue", SUITE_CASE(each_line_arrives_in_order_or_is_counted),
           SUITE_CASE(exit_gives_up_if_nobody_reads), SUITE_CASE(exit_waits_for_a_slow_reader),
           SUITE_CASE(assertion_writes_the_queue_and_its_own_line), SUITE_CASE(forked_child_begins_with_an_empty_queue),
           SUITE_CASE(last_line_survives_a_crash), SUITE_CASE(failing_stderr_holds_nobody_up),
           SUITE_CASE(lines_follow_stderr_but_not_into_the_next_file_after_fclose),
           SUITE_CASE(waiting_lines_do_not_go_into_the_next_file))
