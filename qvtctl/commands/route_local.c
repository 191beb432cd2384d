/* qvtctl route local: serves the local socket to a program that has no wrapper. The packages start it as a child. */
#define _GNU_SOURCE /* F_SETSIG, O_ASYNC */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/utf8.h"
#include "qvtctl/cli/library.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/local/local_socket.h"

/* A stopped process cannot see that its stdin has ended. So Linux shall continue this one when the other end closes. A
 * terminal is left alone, because the shell shares its flags. */
static void continue_at_end_of_stdin(void)
{
    if (!isatty(STDIN_FILENO) && fcntl(STDIN_FILENO, F_SETOWN, getpid()) == 0 &&
        fcntl(STDIN_FILENO, F_SETSIG, SIGCONT) == 0) {
        (void)fcntl(STDIN_FILENO, F_SETFL, fcntl(STDIN_FILENO, F_GETFL) | O_ASYNC);
    }
}

/* The descriptor may be non-blocking. */
static void await_end_of_stdin(void)
{
    char ignored[256];
    ssize_t len;
    do {
        (void)poll(&(struct pollfd){STDIN_FILENO, POLLIN, 0}, 1, -1);
        len = read(STDIN_FILENO, ignored, sizeof ignored);
    } while (len > 0 || (len < 0 && (errno == EINTR || errno == EAGAIN)));
}

/* Stdout then ends, so that a reader need not look for the end of the line. */
static bool print_address(const struct local_socket *socket)
{
    return printf("%s\n", local_socket_address(socket)) > 0 && fflush(stdout) == 0 &&
           freopen("/dev/null", "w", stdout) != NULL;
}

static enum exit_code serve(struct local_socket *socket)
{
    qvt_error error;
    if (local_socket_start(socket, &error) != QVT_OK) {
        return report(EXIT_REFUSED, "%s", error.message);
    }

    continue_at_end_of_stdin();
    if (!print_address(socket)) {
        return report(EXIT_REFUSED, "cannot print the socket's address: %s", strerror(errno));
    }
    await_end_of_stdin();
    return EXIT_DONE;
}

static enum exit_code run(const struct invocation *invocation)
{
    qvt_client_options client;
    const struct local_socket_options options = {.client = &client, .caller = invocation->argument};
    if (options.caller != NULL && !utf8_is_valid(qvt_slice_text(options.caller))) {
        return report(EXIT_USAGE, "CALLER is not UTF-8");
    }
    EXIT_TRY(library_options(&client, invocation));

    struct local_socket *socket;
    qvt_error error;
    if (library_check_options(&client, &error) != QVT_OK || local_socket_open(&socket, &options, &error) != QVT_OK) {
        return report_error(&error);
    }

    report_begin_daemon();
    const enum exit_code code = serve(socket);
    local_socket_free(socket);
    return code;
}

const struct command command_route_local = {
    .words = "route local",
    .argument = "[CALLER]",
    .summary = "Pick silos for one program in Python or Node",
    .details = "The packages start this command themselves, unless their program runs under `qvtctl silo run`.\n"
               "It prints the value for $QVT_SOCKET, which has secrets, and then runs until its stdin ends.\n"
               "The tracker lists the program under the name CALLER.\n"
               "example: qvtctl route local nightly-report\n",
    .run = run,
};
