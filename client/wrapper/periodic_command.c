#define _GNU_SOURCE /* pipe2 */
#include "client/wrapper/periodic_command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/trim.h"
#include "client/cli/output/report.h"

/* Returns 0 or an errno. */
static int start_shell(struct chore *chore, int output)
{
    const char *const argv[] = {"/bin/sh",           "-c", chore->command, "/bin/sh", chore->arguments[0],
                                chore->arguments[1], NULL};
    char *words[sizeof argv / sizeof argv[0]];
    memcpy(words, argv, sizeof words); /* exec changes no word, although its parameter is not const */
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (nothing < 0) {
        return errno;
    }
    const int streams[3] = {chore->input != 0 ? chore->input : nothing, chore->result != 0 ? chore->result : output,
                            chore->shows_errors ? STDERR_FILENO : output};
    const int failure = process_start(&chore->process, words, streams);
    (void)close(nothing);
    return failure;
}

/* Returns 0 or an errno. */
static int start_run(struct chore *chore)
{
    int ends[2];
    chore->has_exited = false;
    chore->output[0] = '\0';
    chore->output_len = 0;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return errno;
    }
    const int failure = fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0 ? start_shell(chore, ends[1]) : errno;
    (void)close(ends[1]);
    if (failure != 0) {
        (void)close(ends[0]);
    }
    chore->pipe = ends[0];
    return failure;
}

static void close_pipe(struct chore *chore)
{
    if (chore_descriptor(chore) >= 0) {
        (void)close(chore->pipe);
        chore->pipe = -1;
    }
}

/* What does not fit is read too, so that the command never waits for room in the pipe. */
static void read_output(struct chore *chore)
{
    char bytes[4096];
    const ssize_t count = chore->pipe < 0 ? -1 : read(chore->pipe, bytes, sizeof bytes);
    if (count == 0) {
        close_pipe(chore);
    }
    for (ssize_t i = 0; i < count && chore->output_len < CHORE_OUTPUT_MAX; i++) {
        chore->output[chore->output_len++] = bytes[i];
    }
    chore->output[chore->output_len] = '\0';
}

static enum chore_result end_run(struct chore *chore, enum chore_result result, int64_t now_ms)
{
    close_pipe(chore);
    process_end(&chore->process);
    chore->due_ms = now_ms + chore->pause_ms;
    return result;
}

static enum chore_result follow_run(struct chore *chore, int64_t now_ms)
{
    read_output(chore);
    if (chore->has_exited) {
        snprintf(chore->fault, sizeof chore->fault, "ended with exit code %d", chore->exit_code);
        return end_run(chore, chore->exit_code == 0 ? CHORE_PASSED : CHORE_FAILED, now_ms);
    }
    if (now_ms >= chore->due_ms) {
        snprintf(chore->fault, sizeof chore->fault, "did not end within %u ms", (unsigned)chore->timeout_ms);
        return end_run(chore, CHORE_FAILED, now_ms);
    }
    return CHORE_NO_NEWS;
}

enum chore_result chore_advance(struct chore *chore, bool is_wanted, int64_t now_ms)
{
    chore->is_wanted = is_wanted && chore->command != NULL;
    if (chore->process.pid != 0) {
        return is_wanted ? follow_run(chore, now_ms) : end_run(chore, CHORE_NO_NEWS, now_ms);
    }
    if (now_ms < chore_due_ms(chore)) {
        return CHORE_NO_NEWS;
    }
    const int failure = start_run(chore);
    if (failure != 0) {
        snprintf(chore->fault, sizeof chore->fault, "cannot run in /bin/sh: %s", strerror(failure));
        return end_run(chore, CHORE_FAILED, now_ms);
    }
    chore->due_ms = now_ms + chore->timeout_ms;
    return CHORE_NO_NEWS;
}

void chore_note_exit(struct chore *chore, pid_t pid, int exit_code)
{
    if (pid == chore->process.pid) {
        chore->has_exited = true;
        chore->exit_code = exit_code;
    }
}

int chore_descriptor(const struct chore *chore)
{
    return chore->process.pid != 0 ? chore->pipe : -1;
}

int64_t chore_due_ms(const struct chore *chore)
{
    return chore->is_wanted ? chore->due_ms : INT64_MAX;
}

void chore_complain(struct chore *chore, const char *fault)
{
    const qvt_slice output = trim_blanks(qvt_slice_text(chore->output));
    if (!chore->has_complained) {
        (void)report(EXIT_DONE, "%s %s%s%.*s", chore->flag, fault, output.len > 0 ? "; it printed: " : "",
                     (int)output.len, (const char *)output.data);
    }
    chore->has_complained = true;
}
