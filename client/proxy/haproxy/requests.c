#include "client/proxy/haproxy/requests.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"

/* ANSWER_MS ends with the headers of the answer, and TOTAL_MS with its body. A stream has no TOTAL_MS. */
enum field { CHOSEN, SERVER, SLOT, STATUS, ANSWER_MS, TOTAL_MS, ENDING, GRPC_STATUS, FIELDS };

enum {
    HANG_MS = 1000, /* if a client gives up after this time, the silo has failed */
    READS_MAX = 64  /* requests_count stops after so many reads, so that the routes get their turn */
};

/* UNKNOWN, DEADLINE_EXCEEDED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE and DATA_LOSS. The other codes blame the caller. */
static bool is_grpc_failure(long code)
{
    return code == 2 || code == 4 || (code >= 12 && code <= 15);
}

/* -1: the field has no value. */
static long number_of(const char *field)
{
    return field[0] == '-' ? -1 : strtol(field, NULL, 10);
}

/* The first letter is S if the server broke the request off, and s if it took too long. A WebSocket may end in any way. */
static bool has_failed(char *const fields[FIELDS])
{
    const long status = number_of(fields[STATUS]);
    const bool is_broken = fields[ENDING][0] == 'S' || fields[ENDING][0] == 's';
    return status >= 500 || (is_broken && status != 101) || is_grpc_failure(number_of(fields[GRPC_STATUS]));
}

static void add_call(struct roster_entry *entry, bool is_failure, long took_ms)
{
    size_t bucket = 0;
    while (bucket + 1 < COMPARISON_BUCKETS && took_ms >= 1L << bucket) {
        bucket++;
    }
    entry->totals.ok += !is_failure;
    entry->totals.failed += is_failure;
    entry->totals.buckets[bucket] += took_ms >= 0;
}

/* If another server got the request, the chosen one has refused it. The next silo has a line of its own. If the client ended
 * the request, the silo is to blame only if it had the whole request (the second letter is H) and let the client wait. */
static void count_request(struct roster_entry *entry, char *const fields[FIELDS])
{
    const long answer_ms = number_of(fields[ANSWER_MS]), total_ms = number_of(fields[TOTAL_MS]);
    const char *ending = fields[ENDING];
    if (strcmp(fields[CHOSEN], fields[SERVER]) != 0) {
        if (haproxy_is_next_server(fields[SERVER])) {
            add_call(entry, true, -1);
        }
    } else if (answer_ms >= 0 || (ending[0] != 'C' && ending[0] != 'c')) {
        add_call(entry, has_failed(fields), answer_ms >= 0 && total_ms >= 0 ? total_ms : answer_ms);
    } else if (ending[1] == 'H' && total_ms >= HANG_MS) {
        add_call(entry, true, -1);
    }
}

static void count_line(struct roster *roster, char *line, int64_t now_ms)
{
    char *fields[FIELDS], *rest;
    for (int i = 0; i < FIELDS; i++) {
        if ((fields[i] = strtok_r(i == 0 ? line : NULL, " ", &rest)) == NULL) {
            return;
        }
    }
    struct roster_entry *entry = roster_find(roster, fields[CHOSEN]);
    const long slot = number_of(fields[SLOT]);
    if (entry != NULL && slot >= 0 && slot < (long)QVT_ROUTES_SLOTS) {
        entry->called_s[slot] = roster_seconds(now_ms);
        count_request(entry, fields);
    }
}

static void count_lines(struct requests *requests, struct roster *roster, int64_t now_ms)
{
    char *line = requests->text, *const end = requests->text + requests->len;
    for (char *line_end; (line_end = memchr(line, '\n', (size_t)(end - line))) != NULL; line = line_end + 1) {
        *line_end = '\0';
        count_line(roster, line, now_ms);
    }
    requests->len = (size_t)(end - line) < sizeof requests->text ? (size_t)(end - line) : 0;
    memmove(requests->text, line, requests->len);
}

bool requests_count(struct requests *requests, struct roster *roster, int64_t now_ms)
{
    int reads = 0;
    for (; requests->is_open && reads < READS_MAX; reads++) {
        const ssize_t len =
            recv(requests->socket.fd, requests->text + requests->len, sizeof requests->text - requests->len, 0);
        if (len <= 0) {
            if (len == 0 || (errno != EAGAIN && errno != EINTR)) {
                requests_close(requests);
            }
            break;
        }
        requests->len += (size_t)len;
        count_lines(requests, roster, now_ms);
    }
    return reads > 0;
}

static qvt_status follow_ring(struct haproxy_socket *socket, const struct haproxy_config *config, uint32_t timeout_ms,
                              qvt_error *error)
{
    char ring[HAPROXY_RING_NAME_MAX], command[sizeof ring + sizeof "show events  -w -n\n"];
    haproxy_ring_name(ring, config->backend);
    snprintf(command, sizeof command, "show events %s -w -n\n", ring);
    QVT_TRY(haproxy_open(socket, config->socket, timeout_ms, error));
    QVT_TRY(haproxy_ask(socket, error, "set timeout cli 24d"));
    return haproxy_tell(socket, command, error);
}

qvt_status requests_open(struct requests *requests, const struct haproxy_config *config, uint32_t timeout_ms,
                         qvt_error *error)
{
    if (requests->is_open) {
        return QVT_OK;
    }
    const qvt_status status = follow_ring(&requests->socket, config, timeout_ms, error);
    requests->is_open = true;
    requests->len = 0;
    if (status != QVT_OK) {
        requests_close(requests);
    }
    return status;
}

void requests_close(struct requests *requests)
{
    if (requests->is_open) {
        haproxy_close(&requests->socket);
        requests->is_open = false;
    }
}
