/* A session's id is its address in memory, which HAProxy gives to the next request as soon as the session ends. So
 * qvtctl asks for the session's request number just before it closes the session.
 *
 * If HAProxy refuses a command, the next survey finds the stream again. */
#include "qvtctl/proxy/haproxy/stream_closer.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "qvtctl/cli/session.h"

void stream_closer_add_number(struct stream_closer *closer, uint32_t number)
{
    if (buf_append(&closer->numbers, &number, sizeof number) != QVT_OK) {
        command_end_without_memory();
    }
}

void stream_closer_add_session(struct stream_closer *closer, struct session_to_close session)
{
    if (buf_append(&closer->sessions, &session, sizeof session) != QVT_OK) {
        command_end_without_memory();
    }
}

void stream_closer_clear(struct stream_closer *closer)
{
    buf_deinit(&closer->numbers);
    buf_deinit(&closer->sessions);
    *closer = (struct stream_closer){.done = 0};
}

/* For each command, HAProxy stops all its threads and searches its list from the beginning. In the order of that
 * list, the searches are shortest. */
static int compare_sessions(const void *a, const void *b)
{
    const struct session_to_close *first = a, *second = b;
    if (first->is_certain != second->is_certain) {
        return first->is_certain ? -1 : 1;
    }
    return (first->place > second->place) - (first->place < second->place);
}

/* `details` is the answer to `show sess ID`. */
static bool has_listed_number(const struct stream_closer *closer, const char *details)
{
    static const char NAME[] = " id=";
    const char *text = strstr(details, NAME);
    if (text == NULL) {
        return false;
    }

    const uint32_t *numbers = (const void *)closer->numbers.data;
    const uint32_t number = (uint32_t)strtoul(text + strlen(NAME), NULL, 10);
    for (size_t i = 0; i < closer->numbers.len / sizeof *numbers; i++) {
        if (numbers[i] == number) {
            return true;
        }
    }
    return false;
}

qvt_status stream_closer_take_turn(struct stream_closer *closer, struct haproxy_socket *socket, int64_t end_ms,
                                   qvt_error *error)
{
    struct session_to_close *sessions = (void *)closer->sessions.data;
    const size_t count = closer->sessions.len / sizeof *sessions;
    const bool is_first_turn = closer->done == 0;
    if (is_first_turn && count > 0) {
        qsort(sessions, count, sizeof *sessions, compare_sessions);
    }

    while (closer->done < count) {
        const struct session_to_close *session = &sessions[closer->done++];
        bool ends = session->is_certain && is_first_turn;
        if (!session->is_certain) {
            QVT_TRY(haproxy_ask(socket, error, "show sess 0x%" PRIx64, session->id));
            ends = has_listed_number(closer, socket->answer);
        }
        if (ends) {
            QVT_TRY(haproxy_ask(socket, error, "shutdown session 0x%" PRIx64, session->id));
        }

        if (session_now_ms() >= end_ms) {
            return QVT_OK;
        }
    }

    stream_closer_clear(closer);
    return QVT_OK;
}
