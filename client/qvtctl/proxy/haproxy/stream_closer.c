/* A session's id is its address in memory, which HAProxy gives to the next request as soon as the session ends. So qvtctl asks for the session's request number just before it closes the session.
 *
 * If HAProxy refuses a command, the next survey finds the stream again. */
#include "client/qvtctl/proxy/haproxy/stream_closer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/qvtctl/cli/session.h"

void closing_add_number(struct closing *closing, uint32_t number)
{
    if (buf_append(&closing->numbers, &number, sizeof number) != QVT_OK) {
        command_end_without_memory();
    }
}

void closing_add_session(struct closing *closing, struct closing_session session)
{
    if (buf_append(&closing->sessions, &session, sizeof session) != QVT_OK) {
        command_end_without_memory();
    }
}

void closing_clear(struct closing *closing)
{
    buf_deinit(&closing->numbers);
    buf_deinit(&closing->sessions);
    *closing = (struct closing){.done = 0};
}

/* For each command, HAProxy stops all its threads and searches its list from the beginning. In the order of that list, the searches are shortest. */
static int compare_sessions(const void *a, const void *b)
{
    const struct closing_session *first = a, *second = b;
    if (first->is_certain != second->is_certain) {
        return first->is_certain ? -1 : 1;
    }
    return (first->place > second->place) - (first->place < second->place);
}

/* `details` is the answer to `show sess ID`. */
static bool has_listed_number(const struct closing *closing, const char *details)
{
    static const char NAME[] = " id=";
    const char *text = strstr(details, NAME);
    if (text == NULL) {
        return false;
    }

    const uint32_t *numbers = (const void *)closing->numbers.data;
    const uint32_t number = (uint32_t)strtoul(text + strlen(NAME), NULL, 10);
    for (size_t i = 0; i < closing->numbers.len / sizeof *numbers; i++) {
        if (numbers[i] == number) {
            return true;
        }
    }
    return false;
}

qvt_status closing_take_turn(struct closing *closing, struct haproxy_socket *socket, int64_t end_ms, qvt_error *error)
{
    struct closing_session *sessions = (void *)closing->sessions.data;
    const size_t count = closing->sessions.len / sizeof *sessions;
    const bool is_first_turn = closing->done == 0;
    if (is_first_turn && count > 0) {
        qsort(sessions, count, sizeof *sessions, compare_sessions);
    }

    while (closing->done < count) {
        const struct closing_session *session = &sessions[closing->done++];
        bool ends = session->is_certain && is_first_turn;
        if (!session->is_certain) {
            QVT_TRY(haproxy_ask(socket, error, "show sess 0x%" PRIx64, session->id));
            ends = has_listed_number(closing, socket->answer);
        }
        if (ends) {
            QVT_TRY(haproxy_ask(socket, error, "shutdown session 0x%" PRIx64, session->id));
        }

        if (session_now_ms() >= end_ms) {
            return QVT_OK;
        }
    }

    closing_clear(closing);
    return QVT_OK;
}
