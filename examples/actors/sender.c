/* Sends numbered messages to counters until its input ends, and repeats those that were not acknowledged.
 * At the end it prints "TYPE SENDER NUMBER ID" for the last message to each counter.
 * usage: actors_sender SENDER COUNTERS PAUSE-MS; QVT_ENDPOINTS is where the tracker is. */
#include <arpa/inet.h>
#include <poll.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>

#include "callers.h"
#include "qvt/qvt.h"

enum { BURST = 3, LINKS = 16, FIND_TIMEOUT_MS = 100, ANSWER_TIMEOUT_S = 1, LAST_ROUNDS = 600, LAST_PAUSE_MS = 100 };

struct outbox {
    char actor_id[32];
    long written;      /* the number of the last message */
    long acknowledged; /* all messages up to this number have counted */
};

struct link {
    uint64_t incarnation;
    FILE *answers; /* NULL: not connected */
};

static qvt_client *client;
static long sender;

static void close_link(struct link *link)
{
    if (link->answers != NULL) {
        fclose(link->answers);
        link->answers = NULL;
    }
}

static FILE *connect_to(const qvt_found_silo *silo)
{
    struct sockaddr_in there = {.sin_family = AF_INET, .sin_port = htons((uint16_t)silo->port)};
    int connection = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ANSWER_TIMEOUT_S, 0}, sizeof(struct timeval));

    if (inet_pton(AF_INET, silo->address, &there.sin_addr) != 1 ||
        connect(connection, (struct sockaddr *)&there, sizeof there) != 0) {
        close(connection);
        return NULL;
    }
    return fdopen(connection, "r");
}

/* The connection to the silo. A new one replaces the oldest. NULL: the silo cannot be reached. */
static struct link *link_to(const qvt_found_silo *silo)
{
    static struct link links[LINKS];
    static size_t made;
    for (size_t i = 0; i < LINKS; i++) {
        if (links[i].answers != NULL && links[i].incarnation == silo->incarnation) {
            return &links[i];
        }
    }

    FILE *answers = connect_to(silo);
    if (answers == NULL) {
        qvt_client_note_silence(client, silo->incarnation);
        return NULL;
    }

    struct link *link = &links[made++ % LINKS];
    close_link(link);
    *link = (struct link){silo->incarnation, answers};
    return link;
}

/* The library answers from its snapshot, so the sender asks each time and remembers no homes. */
static struct link *link_to_home(const char *actor_id)
{
    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    find.actor_type = "Counter";
    find.actor_id = actor_id;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    call.timeout_ms = FIND_TIMEOUT_MS;

    qvt_find_result *found;
    if (qvt_client_find(&found, client, &find, &call) != QVT_OK) {
        return NULL;
    }

    struct link *link = NULL;
    if (qvt_find_result_count(found) > 0) {
        link = link_to(qvt_find_result_silo(found, 0));
    }
    qvt_find_result_free(found);
    return link;
}

/* Sends all open messages in order, and reads as many answers. False if the connection is broken. */
static bool exchange_lines(const struct link *link, struct outbox *outbox)
{
    char text[BURST * 128];
    size_t length = 0;
    for (long number = outbox->acknowledged + 1; number <= outbox->written; number++) {
        length += (size_t)snprintf(text + length, sizeof text - length, "Counter %ld %ld %s\n", sender, number,
                                   outbox->actor_id);
    }
    if (send(fileno(link->answers), text, length, MSG_NOSIGNAL) != (ssize_t)length) {
        return false;
    }

    for (long open = outbox->written - outbox->acknowledged; open > 0; open--) {
        long number;
        if (fgets(text, sizeof text, link->answers) == NULL) {
            return false;
        }
        if (sscanf(text, "ok %*d Counter %*d %ld", &number) == 1) {
            outbox->acknowledged = number;
        }
    }
    return true;
}

/* Tries once. True if all messages are acknowledged. */
static bool flush_outbox(struct outbox *outbox)
{
    if (outbox->acknowledged < outbox->written) {
        struct link *link = link_to_home(outbox->actor_id);
        if (link != NULL && !exchange_lines(link, outbox)) {
            qvt_client_note_silence(client, link->incarnation); /* the status can then name a silo that hangs */
            close_link(link);
        }
    }
    return outbox->acknowledged == outbox->written;
}

static bool flush_all(struct outbox *outboxes, long count)
{
    long flushed = 0;
    for (int round = 0; round < LAST_ROUNDS; round++) {
        while (flush_outbox(&outboxes[flushed])) {
            if (++flushed == count) {
                return true;
            }
        }
        poll(NULL, 0, LAST_PAUSE_MS);
    }

    fprintf(stderr, "actors_sender: %s does not acknowledge its messages\n", outboxes[flushed].actor_id);
    return false;
}

static bool send_until_input_ends(struct outbox *outboxes, long count, int pause_ms)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    for (long i = 0; i < count; i++) {
        snprintf(outboxes[i].actor_id, sizeof outboxes[i].actor_id, "counter-%ld", i);
    }

    for (long i = 0; poll(&input, 1, pause_ms) <= 0 || getchar() != EOF; i = (i + 1) % count) {
        outboxes[i].written = outboxes[i].acknowledged + BURST;
        flush_outbox(&outboxes[i]);
    }

    bool is_flushed = flush_all(outboxes, count);
    for (long i = 0; i < count; i++) {
        printf("Counter %ld %ld %s\n", sender, outboxes[i].written, outboxes[i].actor_id);
    }
    return is_flushed;
}

static bool parse_number(long *out, const char *text, long min, long max)
{
    char *end;
    *out = strtol(text, &end, 10);
    return end != text && *end == '\0' && *out >= min && *out <= max;
}

int main(int argc, char **argv)
{
    long count, pause_ms;
    if (argc != 4 || !parse_number(&sender, argv[1], 0, SENDERS_MAX - 1) ||
        !parse_number(&count, argv[2], 1, INT_MAX) || !parse_number(&pause_ms, argv[3], 0, INT_MAX)) {
        fprintf(stderr, "usage: actors_sender SENDER COUNTERS PAUSE-MS; SENDER is 0 to %d\n", SENDERS_MAX - 1);
        return 2;
    }

    qvt_error error;
    if (qvt_client_new(&client, NULL, &error) != QVT_OK) {
        fprintf(stderr, "actors_sender: %s\n", error.message);
        return 1;
    }

    struct outbox *outboxes = calloc((size_t)count, sizeof *outboxes);
    bool is_done = false;
    if (outboxes != NULL) {
        is_done = send_until_input_ends(outboxes, count, (int)pause_ms);
    }

    free(outboxes);
    qvt_client_free(client);
    return is_done ? 0 : 1;
}
