/* The process has one list of names. Each name has its last answer, and the callers that wait for the next one.
 *
 * A caller queues its name, unless that is being looked up already. A worker thread takes the name, calls getaddrinfo,
 * stores the answer, and wakes the loops of the callers. A worker ends when no name is queued, so an idle process has
 * none. Nobody waits for the end of a worker, because getaddrinfo cannot be interrupted.
 *
 * If no thread can be started, the look-up fails. A forked child keeps the answers, and forgets workers and callers. */
#include "rpc/net/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/list.h"
#include "base/minmax.h"
#include "base/thread.h"
#include "rpc/net/address.h"

enum {
    NAMES_MAX = 1024, /* beyond this, a new name replaces the one that has been unused for the longest time */
    WORKERS_MAX = 64,
    /* The answer of a slow look-up counts as final for so long. A caller that acts on it then begins no new look-up. */
    REUSE_MS = 1000
};

enum name_state { NAME_IDLE, NAME_QUEUED, NAME_ASKED };

struct name {
    struct list link;    /* in names */
    struct list callers; /* net_lookup.link; empty while it is idle */
    enum name_state state;
    int64_t slow_at_ms; /* when the current look-up becomes slow */
    int64_t reused_until_ms;
    struct net_answer answer;
    uint16_t port;
    char host[];
};

struct net_lookup {
    struct list link;         /* in name.callers, until the answer is final */
    struct net_answer answer; /* the lock guards this and the link */
    uv_async_t answered;
    uv_timer_t slow;
    unsigned open_handles;
    net_on_answer *on_answer;
    void *data;
};

/* The lock guards these variables and all names. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list names = {&names, &names}; /* the name that was used last is at the back */
static size_t name_count;
static size_t worker_count;

static int64_t now_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

/* ---- answers ---- */

bool net_answer_has(const struct net_answer *answer, const struct sockaddr_storage *address)
{
    for (size_t i = 0; i < answer->count; i++) {
        if (net_address_equal(&answer->addresses[i], address)) {
            return true;
        }
    }
    return false;
}

static bool has_same_addresses(const struct net_answer *one, const struct net_answer *other)
{
    for (size_t i = 0; i < one->count; i++) {
        if (!net_answer_has(other, &one->addresses[i])) {
            return false;
        }
    }
    return one->count == other->count;
}

/* Returns the result of getaddrinfo. Blocks. If the process has no free descriptor, glibc says that the name does not
 * exist. That counts as a failure of the system instead, so that the old addresses stay. */
static int ask_system(struct net_answer *out, const struct name *name)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    char port[8];

    (void)snprintf(port, sizeof port, "%u", (unsigned)name->port);
    errno = 0;
    const int result = getaddrinfo(name->host, port, &hints, &found);
    if (result != 0 && descriptors_are_out(errno)) {
        out->failure = DESCRIPTORS_ARE_OUT;
        return EAI_SYSTEM;
    }
    if (result != 0) {
        return result;
    }

    for (const struct addrinfo *each = found; each != NULL; each = each->ai_next) {
        struct sockaddr_storage address = {0};
        memcpy(&address, each->ai_addr, each->ai_addrlen);
        if (out->count < NET_LOOKUP_ADDRESSES_MAX && !net_answer_has(out, &address)) {
            out->addresses[out->count++] = address;
        }
    }
    freeaddrinfo(found);
    return 0;
}

/* Name servers rotate their answers. The old order stays, so that a caller can try the addresses by their index. */
static void store_answer(struct name *name, const struct net_answer *fresh, int result)
{
    const bool is_unanswered = result == EAI_AGAIN || result == EAI_SYSTEM || result == EAI_MEMORY;
    if (!is_unanswered && !has_same_addresses(fresh, &name->answer)) {
        name->answer = *fresh;
    }

    switch (result) {
    case 0: name->answer.failure = NULL; break;
    case EAI_NONAME: name->answer.failure = "unknown node or service"; break;
    case EAI_AGAIN: name->answer.failure = "temporary failure of the name servers"; break;
    default: name->answer.failure = fresh->failure != NULL ? fresh->failure : gai_strerror(result); break;
    }

    if (now_ms() >= name->slow_at_ms) {
        name->reused_until_ms = now_ms() + REUSE_MS;
    }
}

static void answer_callers(struct name *name)
{
    name->state = NAME_IDLE;
    while (!list_is_empty(&name->callers)) {
        struct net_lookup *lookup = LIST_ENTRY(name->callers.next, struct net_lookup, link);
        list_remove(&lookup->link);
        lookup->answer = name->answer;
        lookup->answer.is_final = true;
        (void)uv_async_send(&lookup->answered);
    }
}

/* ---- names and workers ---- */

static struct name *first_name_in(enum name_state state)
{
    for (struct list *node = names.next; node != &names; node = node->next) {
        struct name *name = LIST_ENTRY(node, struct name, link);
        if (name->state == state) {
            return name;
        }
    }
    return NULL;
}

/* NULL: out of memory. */
static struct name *add_name(const char *host, uint16_t port)
{
    struct name *unused = first_name_in(NAME_IDLE);
    if (name_count >= NAMES_MAX && unused != NULL) {
        list_remove(&unused->link);
        free(unused);
        name_count--;
    }

    const size_t host_size = strlen(host) + 1;
    struct name *name = calloc(1, sizeof *name + host_size);
    if (name == NULL) {
        return NULL;
    }

    memcpy(name->host, host, host_size);
    name->port = port;
    list_init(&name->callers);
    list_push_back(&names, &name->link);
    name_count++;
    return name;
}

static struct name *find_or_add_name(const char *host, uint16_t port)
{
    for (struct list *node = names.next; node != &names; node = node->next) {
        struct name *name = LIST_ENTRY(node, struct name, link);
        if (name->port == port && strcmp(name->host, host) == 0) {
            list_remove(node);
            list_push_back(&names, node);
            return name;
        }
    }
    return add_name(host, port);
}

static void *run_worker(void *unused)
{
    struct name *name;
    (void)unused;

    pthread_mutex_lock(&lock);
    while ((name = first_name_in(NAME_QUEUED)) != NULL) {
        struct net_answer fresh = {.count = 0};
        name->state = NAME_ASKED;

        pthread_mutex_unlock(&lock);
        const int result = ask_system(&fresh, name);
        pthread_mutex_lock(&lock);

        store_answer(name, &fresh, result);
        answer_callers(name);
    }
    worker_count--;
    pthread_mutex_unlock(&lock);
    return NULL;
}

static void start_worker(void)
{
    pthread_t thread;
    if (thread_start(&thread, run_worker, NULL)) {
        pthread_detach(thread);
        worker_count++;
    }
}

static void begin_lookup(struct name *name)
{
    name->slow_at_ms = now_ms() + NET_LOOKUP_SLOW_MS;
    if (now_ms() < name->reused_until_ms) {
        answer_callers(name);
        return;
    }

    name->state = NAME_QUEUED;
    if (worker_count < WORKERS_MAX) {
        start_worker();
    }
    if (worker_count == 0) {
        name->answer.failure = "no thread can be started to look the name up";
        answer_callers(name);
    }
}

/* ---- fork ---- */

static void before_fork(void)
{
    pthread_mutex_lock(&lock);
}

static void after_fork_in_parent(void)
{
    pthread_mutex_unlock(&lock);
}

static void after_fork_in_child(void)
{
    for (struct list *node = names.next; node != &names; node = node->next) {
        struct name *name = LIST_ENTRY(node, struct name, link);
        name->state = NAME_IDLE;
        list_remove(&name->callers);
    }
    worker_count = 0;
    pthread_mutex_unlock(&lock);
}

__attribute__((constructor)) static void watch_forks(void)
{
    (void)pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);
}

/* ---- callers ---- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct net_lookup *lookup = handle->data;
    if (--lookup->open_handles == 0) {
        free(lookup);
    }
}

void net_lookup_cancel(struct net_lookup *lookup)
{
    if (lookup == NULL) {
        return;
    }

    pthread_mutex_lock(&lock);
    list_remove(&lookup->link);
    pthread_mutex_unlock(&lock);

    uv_close((uv_handle_t *)&lookup->answered, on_handle_closed);
    uv_close((uv_handle_t *)&lookup->slow, on_handle_closed);
}

static void deliver_answer(struct net_lookup *lookup)
{
    pthread_mutex_lock(&lock);
    const struct net_answer answer = lookup->answer;
    pthread_mutex_unlock(&lock);

    if (answer.is_final) {
        net_lookup_cancel(lookup);
    }
    lookup->on_answer(lookup->data, &answer);
}

static void on_answered(uv_async_t *answered)
{
    deliver_answer(answered->data);
}

static void on_slow(uv_timer_t *slow)
{
    deliver_answer(slow->data);
}

/* Makes the caller wait for the name's next answer. The lock is held. NO_MEMORY. */
static qvt_status await_name(struct net_lookup *lookup, const char *host, uint16_t port)
{
    struct name *name = find_or_add_name(host, port);
    if (name == NULL) {
        return QVT_NO_MEMORY;
    }

    lookup->answer = name->answer;
    list_push_back(&name->callers, &lookup->link);
    if (name->state == NAME_IDLE) {
        begin_lookup(name);
    }

    uv_update_time(lookup->slow.loop);
    (void)uv_timer_start(&lookup->slow, on_slow, (uint64_t)later_of(name->slow_at_ms - now_ms(), 1), 0);
    return QVT_OK;
}

/* False: the host is a name. */
static bool read_numeric_host(struct net_answer *out, const char *host, uint16_t port)
{
    void *address = &out->addresses[0];
    *out = (struct net_answer){.count = 1, .is_final = true};
    return uv_ip4_addr(host, port, address) == 0 || uv_ip6_addr(host, port, address) == 0;
}

qvt_status net_lookup_start(struct net_lookup **out, uv_loop_t *loop, const char *host, uint16_t port,
                            net_on_answer *on_answer, void *data)
{
    struct net_lookup *lookup = calloc(1, sizeof *lookup);
    if (lookup == NULL) {
        return QVT_NO_MEMORY;
    }

    lookup->on_answer = on_answer;
    lookup->data = data;
    list_init(&lookup->link);
    QVT_ASSERT(uv_async_init(loop, &lookup->answered, on_answered) == 0);
    QVT_ASSERT(uv_timer_init(loop, &lookup->slow) == 0);
    lookup->answered.data = lookup;
    lookup->slow.data = lookup;
    lookup->open_handles = 2;

    qvt_status status = QVT_OK;
    if (read_numeric_host(&lookup->answer, host, port)) {
        (void)uv_async_send(&lookup->answered);
    } else {
        pthread_mutex_lock(&lock);
        status = await_name(lookup, host, port);
        pthread_mutex_unlock(&lock);
    }
    if (status != QVT_OK) {
        net_lookup_cancel(lookup);
        return status;
    }

    *out = lookup;
    return QVT_OK;
}

/* ---- callers without a loop ---- */

struct brief_lookup {
    struct net_lookup *lookup;
    struct net_answer *answer;
};

static void on_first_answer(void *data, const struct net_answer *answer)
{
    const struct brief_lookup *brief = data;
    *brief->answer = *answer;
    if (!answer->is_final) {
        net_lookup_cancel(brief->lookup);
    }
}

void net_lookup_briefly(struct net_answer *out, const char *host, uint16_t port)
{
    struct brief_lookup brief = {.answer = out};
    uv_loop_t loop;
    if (read_numeric_host(out, host, port)) {
        return;
    }

    *out = (struct net_answer){.failure = "no memory or no file descriptor for a look-up", .is_final = true};
    if (uv_loop_init(&loop) != 0) {
        return;
    }

    (void)!net_lookup_start(&brief.lookup, &loop, host, port, on_first_answer, &brief);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    QVT_ASSERT(uv_loop_close(&loop) == 0);
}
