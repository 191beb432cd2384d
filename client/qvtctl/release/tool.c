/* A tool keeps qvtctl's terminal, so that it can ask for a password. What it starts in the background may outlive
 * qvtctl. */
#define _GNU_SOURCE /* memfd_create */
#include "client/qvtctl/release/tool.h"

#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "client/qvtctl/cli/output/output.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/cli/session.h"
#include "client/qvtctl/wrapper/process.h"

enum { TOO_LATE = -1, CANNOT_RUN = 127, KILL_AFTER_MS = 2000, LOG_TIMEOUT_MS = 10000, LOG_BYTES = 16384 };

static void add_word(struct tool *tool, char *word)
{
    *(char **)request_append(tool->memory, (void **)&tool->words, &tool->count, sizeof word) = word;
}

void tool_add(struct tool *tool, const char *const *words)
{
    for (; *words != NULL; words++) {
        add_word(tool, request_copy_text(tool->memory, *words));
    }
}

void tool_add_flag(struct tool *tool, const char *flag, const char *value)
{
    if (value != NULL) {
        tool_add(tool, WORDS(flag, value));
    }
}

static bool ends_within(pid_t pid, int64_t ms, int *status)
{
    const int64_t begin_ms = session_now_ms();
    while (waitpid(pid, status, WNOHANG) != pid) {
        if (session_now_ms() - begin_ms >= ms) {
            return false;
        }
        (void)nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
    }
    return true;
}

/* Returns the exit code, or TOO_LATE. */
static int execute(struct tool tool, const char *const *words, FILE *out, FILE *errors)
{
    int status;
    tool_add(&tool, words);
    add_word(&tool, NULL);

    (void)fflush(stdout);
    (void)signal(SIGCHLD, SIG_DFL);
    const pid_t pid = fork();
    if (pid == 0) {
        (void)signal(SIGPIPE, SIG_DFL);
        (void)dup2(fileno(out), STDOUT_FILENO);
        (void)dup2(fileno(errors), STDERR_FILENO);
        (void)execvp(tool.words[0], tool.words);
        _exit(CANNOT_RUN);
    }
    if (pid < 0) {
        return CANNOT_RUN;
    }

    if (ends_within(pid, tool.timeout_ms, &status)) {
        return process_exit_code(status);
    }

    if (kill(pid, SIGTERM) == 0 && !ends_within(pid, KILL_AFTER_MS, &status)) {
        (void)kill(pid, SIGKILL);
    }
    return TOO_LATE;
}

static enum exit_code judge_end(const struct tool *tool, int code)
{
    switch (code) {
    case 0: return EXIT_DONE;
    case TOO_LATE:
        return failure_add(tool->failure, EXIT_REFUSED, "%s has not ended within %s", tool->name, tool->timeout_name);
    case CANNOT_RUN:
        return failure_add(tool->failure, EXIT_REFUSED, "%s cannot run; is the program in $PATH?", tool->name);
    default: return failure_add(tool->failure, EXIT_REFUSED, "%s has failed with the exit code %d", tool->name, code);
    }
}

enum exit_code tool_run(const struct tool *tool, const char *const *words)
{
    return judge_end(tool, execute(*tool, words, stderr, stderr));
}

/* The file is in memory, because the output may have secrets. */
static FILE *new_file(void)
{
    FILE *file = fdopen(memfd_create("output", MFD_CLOEXEC), "r");
    if (file == NULL) {
        command_end_without_memory();
    }
    return file;
}

enum exit_code tool_read(const struct tool *tool, const char *const *words, const struct document_node **out)
{
    struct document_node *documents = NULL;
    struct document_error error;
    FILE *file = new_file();
    enum exit_code code = judge_end(tool, execute(*tool, words, file, stderr));

    (void)fseek(file, 0, SEEK_SET);
    if (code == EXIT_DONE && !document_read(file, tool->memory, &documents, &error)) {
        code = failure_add(tool->failure, EXIT_REFUSED, "cannot read the output of %s: line %zu: %s", tool->name,
                           error.line, error.message);
    }

    (void)fclose(file);
    *out = document_first(documents, "");
    return code;
}

char *tool_read_line(const struct tool *tool, const char *const *words)
{
    char *line = command_alloc(tool->memory, LINE_MAX);
    FILE *out = new_file(), *errors = new_file();
    const int code = execute(*tool, words, out, errors);

    (void)fseek(out, 0, SEEK_SET);
    const bool has_line = code == 0 && fgets(line, LINE_MAX, out) != NULL && line[0] != '\n';
    (void)fclose(out);
    (void)fclose(errors);
    if (!has_line) {
        return NULL;
    }

    line[strcspn(line, "\n")] = '\0';
    return line;
}

bool tool_succeeds(const struct tool *tool, const char *const *words)
{
    FILE *file = new_file();
    const int code = execute(*tool, words, file, file);
    (void)fclose(file);
    return code == 0;
}

static void print_last_lines(const char *text, size_t len)
{
    const char *end = text + len, *line = end;
    for (long left = strtol(LOG_LINES, NULL, 10); line > text && left > 0;) {
        line--;
        if (line > text && line[-1] == '\n') {
            left--;
        }
    }

    while (line < end) {
        const char *next = memchr(line, '\n', (size_t)(end - line));
        fputs("  | ", stderr);
        output_escaped(stderr, qvt_slice_make(line, (size_t)((next != NULL ? next : end) - line)));
        fputc('\n', stderr);
        line = next != NULL ? next + 1 : end;
    }
}

/* The time is short, because the user's command may follow the log for ever. */
void tool_show_log(const struct tool *tool, const char *const *words, const char *owner)
{
    char *text = command_alloc(tool->memory, LOG_BYTES);
    struct tool quick = *tool;
    FILE *file = new_file();

    quick.timeout_ms = LOG_TIMEOUT_MS;
    (void)execute(quick, words, file, file);

    if (fseek(file, -LOG_BYTES, SEEK_END) != 0) {
        (void)fseek(file, 0, SEEK_SET);
    }
    const size_t len = fread(text, 1, LOG_BYTES, file);
    (void)fclose(file);

    report_notice(len > 0 ? "the log of %s ends with:" : "the log of %s is empty", owner);
    print_last_lines(text, len);
}
