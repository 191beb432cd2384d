#include "qvtctl/cli/question.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

#include "base/minmax.h"
#include "qvtctl/cli/output/output.h"
#include "qvtctl/cli/output/table.h"
#include "qvtctl/cli/session.h"

/* False: the time is over. */
static bool wait_for_input(int terminal, int limit_ms)
{
    struct pollfd input = {.fd = terminal, .events = POLLIN};
    int ready;
    do {
        ready = poll(&input, 1, limit_ms);
    } while (ready < 0 && errno == EINTR);
    return ready > 0;
}

/* ---- who has started the command ---- */

static bool has_waiting_input(int terminal)
{
    struct termios usual;
    if (wait_for_input(terminal, 0) || tcgetattr(terminal, &usual) != 0) {
        return true;
    }

    /* The last pasted line often has no line end. In its usual mode, a terminal holds such a line back. */
    struct termios by_bytes = usual;
    by_bytes.c_lflag &= ~(tcflag_t)ICANON;
    by_bytes.c_cc[VMIN] = 1;
    (void)tcsetattr(terminal, TCSANOW, &by_bytes);
    const bool has_begun_line = wait_for_input(terminal, 0);
    (void)tcsetattr(terminal, TCSANOW, &usual);
    return has_begun_line;
}

static bool prints_for_people(const struct settings *settings)
{
    return !settings->json && !table_has_names_only() && isatty(STDOUT_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
}

bool question_is_in_job(void)
{
    return getenv("CI") != NULL;
}

int question_open_terminal(const struct settings *settings)
{
    /* If stdin is at its end, the command has read its file from there, as in `apply -f - <FILE`. */
    const bool has_other_input = isatty(STDIN_FILENO) != 1 && feof(stdin) == 0;
    if (question_is_in_job() || !prints_for_people(settings) || has_other_input) {
        return -1;
    }

    /* A shell gives each typed command a process group of its own. The commands of a script stay in the script's group. */
    const int terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC);
    if (terminal >= 0 && (tcgetpgrp(terminal) != getpid() || has_waiting_input(terminal))) {
        (void)close(terminal);
        return -1;
    }
    return terminal;
}

/* ---- asking ---- */

/* Reads the whole line, so that the shell does not get the rest of a long one. */
static enum answer read_answer(int terminal, int limit_ms)
{
    const int64_t end_ms = session_now_ms() + limit_ms;
    char line[8] = "", letter = '\0';
    size_t len = 0;

    while (letter != '\n') {
        if (limit_ms != QUESTION_NO_LIMIT && !wait_for_input(terminal, (int)later_of(end_ms - session_now_ms(), 0))) {
            return ANSWER_NONE;
        }
        if (read(terminal, &letter, 1) != 1) {
            return ANSWER_NO;
        }
        if (len < sizeof line - 1) {
            line[len++] = letter;
        }
    }

    const bool is_yes = strcasecmp(line, "y\n") == 0 || strcasecmp(line, "yes\n") == 0;
    return is_yes ? ANSWER_YES : ANSWER_NO;
}

enum answer question_ask(int terminal, int limit_ms, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    char *question = output_make_text(format, arguments);
    va_end(arguments);

    (void)fflush(stdout);
    (void)fprintf(stderr, "%s [y/N] ", question);
    free(question);

    const enum answer answer = read_answer(terminal, limit_ms);
    if (answer == ANSWER_NONE) {
        (void)fputc('\n', stderr);
    }
    return answer;
}
