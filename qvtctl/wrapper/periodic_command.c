#define _GNU_SOURCE /* pipe2 */
#include "qvtctl/wrapper/periodic_command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/trim.h"
#include "qvtctl/cli/output/report.h"

/* Returns 0 or an errno. */
static int start_shell(struct periodic_command *command, int output)
{
    const char *const argv[] = {"/bin/sh", "-c", command->text, "/bin/sh", command->arguments[0], command->arguments[1],
                                NULL};
    char *words[sizeof argv / sizeof argv[0]];
    memcpy(words, argv, sizeof words); /* exec changes no word, although its parameter is not const */

    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (nothing < 0) {
        return errno;
    }

    const int streams[3] = {command->input != 0 ? command->input : nothing,
                            command->result != 0 ? command->result : output,
                            command->shows_errors ? STDERR_FILENO : output};
    const int failure = process_start(&command->process, words, streams);
    (void)close(nothing);
    return failure;
}

/* Returns 0 or an errno. After 0, the call owns `output`. */
static int start_call(struct periodic_command *command, int output)
{
    command->call = (struct http_call){.method = command->method != NULL ? command->method : "GET",
                                       .headers = command->headers,
                                       .input = command->input,
                                       .result = command->result,
                                       .output = output};
    if (url_read(&command->call.url, command->text, command->arguments[0], command->arguments[1]) != NULL) {
        return EINVAL;
    }
    return http_call_start(&command->call);
}

/* Returns 0 or an errno. */
static int start_run(struct periodic_command *command)
{
    int ends[2];
    command->has_exited = false;
    command->output[0] = '\0';
    command->output_len = 0;

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return errno;
    }

    const bool is_url = url_has_scheme(command->text);
    int failure;
    if (fcntl(ends[0], F_SETFL, O_NONBLOCK) != 0) {
        failure = errno;
    } else if (is_url) {
        failure = start_call(command, ends[1]);
    } else {
        failure = start_shell(command, ends[1]);
    }

    if (failure != 0 || !is_url) {
        (void)close(ends[1]);
    }
    if (failure != 0) {
        (void)close(ends[0]);
    }

    command->pipe = ends[0];
    command->is_running = failure == 0;
    return failure;
}

static void close_pipe(struct periodic_command *command)
{
    if (periodic_command_descriptor(command) >= 0) {
        (void)close(command->pipe);
        command->pipe = -1;
    }
}

/* What does not fit is read too, so that the command never waits for room in the pipe. */
static void read_output(struct periodic_command *command)
{
    char bytes[4096];
    ssize_t count = -1;
    if (command->pipe >= 0) {
        count = read(command->pipe, bytes, sizeof bytes);
    }
    if (count == 0) {
        close_pipe(command);
    }

    for (ssize_t i = 0; i < count && command->output_len < PERIODIC_OUTPUT_MAX; i++) {
        command->output[command->output_len++] = bytes[i];
    }
    command->output[command->output_len] = '\0';
}

static enum periodic_result end_run(struct periodic_command *command, enum periodic_result result, int64_t now_ms)
{
    close_pipe(command);
    if (command->is_running && url_has_scheme(command->text)) {
        (void)pthread_join(command->call.thread, NULL);
    }

    command->is_running = false;
    process_end(&command->process);
    command->due_ms = now_ms + command->pause_ms;
    return result;
}

static enum periodic_result advance_run(struct periodic_command *command, int64_t now_ms)
{
    read_output(command);
    if (command->pipe < 0 && url_has_scheme(command->text)) {
        (void)end_run(command, PERIODIC_NO_RESULT, now_ms);
        command->has_exited = true;
        /* A refused connection at the start must not hide a later 404. */
        command->has_logged_fault &= command->call.fault[0] == '\0' || strcmp(command->fault, command->call.fault) == 0;
        snprintf(command->fault, sizeof command->fault, "%s", command->call.fault);
        return command->fault[0] == '\0' ? PERIODIC_PASSED : PERIODIC_FAILED;
    }

    if (command->has_exited) {
        snprintf(command->fault, sizeof command->fault, "ended with exit code %d", command->exit_code);
        return end_run(command, command->exit_code == 0 ? PERIODIC_PASSED : PERIODIC_FAILED, now_ms);
    }

    if (now_ms >= command->due_ms) {
        snprintf(command->fault, sizeof command->fault, "did not end within %u ms", (unsigned)command->timeout_ms);
        return end_run(command, PERIODIC_FAILED, now_ms);
    }
    return PERIODIC_NO_RESULT;
}

enum periodic_result periodic_command_advance(struct periodic_command *command, bool is_wanted, int64_t now_ms)
{
    command->is_wanted = is_wanted && command->text != NULL;
    if (command->is_running) {
        if (!is_wanted) {
            return end_run(command, PERIODIC_NO_RESULT, now_ms);
        }
        return advance_run(command, now_ms);
    }
    if (now_ms < periodic_command_due_ms(command)) {
        return PERIODIC_NO_RESULT;
    }

    const int failure = start_run(command);
    if (failure != 0) {
        snprintf(command->fault, sizeof command->fault, "cannot start: %s", strerror(failure));
        return end_run(command, PERIODIC_FAILED, now_ms);
    }

    command->due_ms = now_ms + command->timeout_ms;
    return PERIODIC_NO_RESULT;
}

void periodic_command_on_exit(struct periodic_command *command, pid_t pid, int exit_code)
{
    if (pid == command->process.pid) {
        command->has_exited = true;
        command->exit_code = exit_code;
    }
}

int periodic_command_descriptor(const struct periodic_command *command)
{
    return command->is_running ? command->pipe : -1;
}

int64_t periodic_command_due_ms(const struct periodic_command *command)
{
    return command->is_wanted ? command->due_ms : INT64_MAX;
}

void periodic_command_log_fault(struct periodic_command *command, const char *fault)
{
    const qvt_slice output = trim_blanks(qvt_slice_text(command->output));
    if (!command->has_logged_fault) {
        report_notice("%s %s%s%.*s", command->flag, fault, output.len > 0 ? "; it printed: " : "", (int)output.len,
                      (const char *)output.data);
    }
    command->has_logged_fault = true;
}
