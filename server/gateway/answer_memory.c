/* Counts the memory of HTTP answers, closes the connections of clients that do not read, and lets requests wait for
 * room.
 *
 * The kernel knows when it last sent bytes to a client. The gateway asks for that time only if it lacks room, so an
 * ordinary answer costs no system call. */
#include "server/gateway/answer_memory.h"

#include <sys/socket.h>

#include "rpc/net/socket.h"
#include "server/gateway/request.h"

enum {
    WRITING_BYTES_MAX = 16 * 1024 * 1024,
    /* A client that has read nothing for so long makes no progress. A slow client seems to pause too, because its
     * kernel asks for more bytes only in steps. These grow with its receive buffer, and can have 500 kB or more
     * (docs/reference/limits.md). */
    STALL_MS = 3000,
    FULL_MAX_MS = STALL_MS + 1000, /* by then, each client has either stalled or made progress */
    CLOCK_TICK_MS = 20,            /* the kernel's times are less exact than ours */
    CHECK_EVERY_MS = 100,
    RETRY_DELAY_MS = 1000
};

static struct request *request_at(struct list *link)
{
    return LIST_ENTRY(link, struct request, share.link);
}

static uint64_t now_ms(const struct gateway *gateway)
{
    return uv_now(gateway->options.loop);
}

/* ---- counting ---- */

static void uncount_share(struct answer_memory *memory, struct answer_share *share)
{
    if (share->state == SHARE_WRITING || share->state == SHARE_SENDING) {
        memory->bytes -= share->bytes;
    }
    if (share->state == SHARE_WRITING) {
        memory->writing_bytes -= share->bytes;
    }

    list_remove(&share->link);
    share->state = SHARE_NONE;
    share->bytes = 0;
}

static void count_as_writing(struct answer_memory *memory, struct answer_share *share, size_t bytes)
{
    uncount_share(memory, share);
    share->state = SHARE_WRITING;
    share->bytes = bytes;
    memory->bytes += bytes;
    memory->writing_bytes += bytes;
}

static void sort_into_sending(struct answer_memory *memory, struct answer_share *share)
{
    list_remove(&share->link);

    struct list *later = &memory->sending;
    while (later->prev != &memory->sending && request_at(later->prev)->share.read_ms > share->read_ms) {
        later = later->prev;
    }
    list_insert_before(later, &share->link);
}

/* ---- making room ---- */

/* The request whose client has read nothing for the longest time. NULL: all clients make progress. */
static struct request *find_stalled_request(struct gateway *gateway)
{
    struct answer_memory *memory = &gateway->answers;
    while (!list_is_empty(&memory->sending)) {
        struct request *request = request_at(memory->sending.next);
        const uint64_t known_ms = now_ms(gateway) - request->share.read_ms;
        if (known_ms < STALL_MS) {
            return NULL;
        }

        const uint64_t unsent_ms = net_socket_peer(request_client_socket(request)).unsent_ms;
        if (unsent_ms + CLOCK_TICK_MS >= known_ms) {
            return request;
        }
        request->share.read_ms = now_ms(gateway) - unsent_ms;
        sort_into_sending(memory, &request->share);
    }
    return NULL;
}

/* The daemon frees the answer in its next run. The close then resets the connection, so the kernel frees its part
 * too. */
static void close_stalled_request(struct request *request)
{
    struct gateway *gateway = request->gateway;
    const struct linger reset = {.l_onoff = 1, .l_linger = 0};
    const int fd = request_client_socket(request);
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    (void)shutdown(fd, SHUT_RDWR);

    uncount_share(&gateway->answers, &request->share);
    request->share.state = SHARE_CLOSED;

    const struct sockaddr_storage peer = request_peer_address(request);
    gateway_complain(gateway, &gateway->answers.closed, LOG_WARN, "connection closed", &peer,
                     "it does not read its answer, and unread answers may take only 256 MiB");
}

/* Closes stalled connections until so many more bytes fit. Returns whether they do. Any answer fits if it is alone. */
static bool make_room(struct gateway *gateway, size_t bytes)
{
    const struct answer_memory *memory = &gateway->answers;
    while (memory->bytes > 0 && memory->bytes + bytes > ANSWER_MEMORY_MAX) {
        struct request *stalled = find_stalled_request(gateway);
        if (stalled == NULL) {
            return false;
        }
        close_stalled_request(stalled);
    }
    return true;
}

/* ---- requests that wait ---- */

/* The oldest and the newest request take turns. So no request waits for ever, and one that comes after a flood does not
 * wait for all of the flood. */
static void admit_waiting_requests(struct gateway *gateway)
{
    struct answer_memory *memory = &gateway->answers;
    while (!list_is_empty(&memory->waiting) && memory->writing_bytes < WRITING_BYTES_MAX) {
        struct request *request = request_at(memory->admits_newest ? memory->waiting.prev : memory->waiting.next);
        if (!make_room(gateway, request->share.bytes)) {
            if (memory->full_since_ms == 0) {
                memory->full_since_ms = now_ms(gateway);
            }
            return;
        }

        memory->full_since_ms = 0;
        memory->admits_newest = !memory->admits_newest;
        count_as_writing(memory, &request->share, request->share.bytes);
        work_queue_add(&gateway->long_answers, &request->answer_item, WORK_QUEUE_BYTES_A_TURN);
    }
}

void answer_memory_refuse_waiting(struct gateway *gateway, const qvt_error *error)
{
    struct answer_memory *memory = &gateway->answers;
    memory->full_since_ms = 0;

    /* All of them leave the list first, because the end of one request would admit the next. */
    struct list refused;
    list_init(&refused);
    while (!list_is_empty(&memory->waiting)) {
        struct answer_share *share = &request_at(memory->waiting.next)->share;
        uncount_share(memory, share);
        list_push_back(&refused, &share->link);
    }

    while (!list_is_empty(&refused)) {
        struct request *request = request_at(refused.next);
        list_remove(&request->share.link);
        request_fail(request, error);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct gateway *gateway = timer->data;
    const struct answer_memory *memory = &gateway->answers;
    admit_waiting_requests(gateway);

    if (memory->full_since_ms != 0 && now_ms(gateway) - memory->full_since_ms >= FULL_MAX_MS) {
        qvt_error error;
        (void)qvt_error_set(&error, QVT_RESOURCE_EXHAUSTED, NULL,
                            "the answers that other clients still read take the limit of %d bytes: try again later",
                            ANSWER_MEMORY_MAX);
        error.retry_delay_ms = RETRY_DELAY_MS;
        answer_memory_refuse_waiting(gateway, &error);
    }

    if (list_is_empty(&memory->waiting)) {
        uv_timer_stop(timer);
    }
}

static void begin_to_wait(struct request *request, size_t bytes)
{
    struct answer_memory *memory = &request->gateway->answers;
    request->share.state = SHARE_WAITING;
    request->share.bytes = bytes;
    list_push_back(&memory->waiting, &request->share.link);

    if (!uv_is_active((uv_handle_t *)&memory->timer)) {
        uv_timer_start(&memory->timer, on_timer, CHECK_EVERY_MS, CHECK_EVERY_MS);
    }
}

/* ---- what requests call ---- */

void answer_memory_init(struct gateway *gateway)
{
    struct answer_memory *memory = &gateway->answers;
    list_init(&memory->waiting);
    list_init(&memory->sending);
    uv_timer_init(gateway->options.loop, &memory->timer);
    memory->timer.data = gateway;
}

void answer_share_init(struct answer_share *share)
{
    *share = (struct answer_share){.state = SHARE_NONE};
    list_init(&share->link);
}

bool answer_memory_reserve(struct request *request, size_t bytes, void (*begin_again)(struct request *request))
{
    struct gateway *gateway = request->gateway;
    const bool must_ask = bytes >= ANSWER_MEMORY_SMALL && request->share.state == SHARE_NONE && !gateway->refusing;
    if (must_ask && (gateway->answers.writing_bytes >= WRITING_BYTES_MAX || !make_room(gateway, bytes))) {
        request->begin_again = begin_again;
        begin_to_wait(request, bytes);
        return false;
    }

    answer_memory_set_writing(request, bytes);
    return true;
}

void answer_memory_set_writing(struct request *request, size_t bytes)
{
    if (bytes >= ANSWER_MEMORY_SMALL || request->share.state == SHARE_WRITING) {
        count_as_writing(&request->gateway->answers, &request->share, bytes);
        (void)make_room(request->gateway, 0);
    }
}

void answer_memory_set_sending(struct request *request, size_t bytes)
{
    struct gateway *gateway = request->gateway;
    struct answer_memory *memory = &gateway->answers;
    struct answer_share *share = &request->share;
    if (share->state == SHARE_CLOSED || (share->state == SHARE_NONE && bytes < ANSWER_MEMORY_SMALL)) {
        return;
    }

    if (bytes < ANSWER_MEMORY_SMALL) {
        uncount_share(memory, share);
    } else if (share->state == SHARE_SENDING) {
        memory->bytes = memory->bytes - share->bytes + bytes;
        share->bytes = bytes;
    } else {
        uncount_share(memory, share);
        *share = (struct answer_share){.state = SHARE_SENDING, .bytes = bytes, .read_ms = now_ms(gateway)};
        list_push_back(&memory->sending, &share->link);
        memory->bytes += bytes;
    }

    if (memory->bytes > bytes) { /* an answer that is alone may have any size */
        (void)make_room(gateway, 0);
    }
    admit_waiting_requests(gateway);
}

bool answer_memory_is_short(const struct answer_memory *memory)
{
    return memory->bytes > ANSWER_MEMORY_MAX / 2;
}
