/* A planned fail-over has two moments. First the Sentinel that leads it selects a replica, and tells its subscribers
 * (+selected-slave). A tenth of a second later it makes that replica a master. The old master goes on taking writes for
 * some ten seconds, and loses them when it becomes a replica. So whoever writes must leave it at the first moment: then
 * the new master still receives everything. The other Sentinels only tell of the end (+switch-master). */
#include "server/store/redis/sentinels.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

struct sentinel {
    struct redis_sentinels *all;
    struct redis_conn *conn; /* NULL: not made */
    struct redis_url url;    /* names only this Sentinel */
};

struct redis_sentinels {
    char master[REDIS_HOST_MAX]; /* the name of the group */
    const struct log *log;
    redis_on_master on_master;
    void *data;
    size_t open;
    void (*on_closed)(void *data);
    void *on_closed_data;
    uint32_t count;
    struct sentinel items[];
};

/* ---- messages ---- */

/* The form of a channel's messages: the number of words, and where the group's name and the two addresses begin. */
static const struct channel {
    const char *name;
    size_t words;
    size_t group;
    size_t from;
    size_t to;
} channels[] = {
    {"+selected-slave", 8, 5, 6, 2}, /* slave NAME HOST PORT @ GROUP HOST PORT */
    {"+switch-master", 5, 0, 1, 3},  /* GROUP HOST PORT HOST PORT */
};

enum { CHANNEL_COUNT = sizeof channels / sizeof channels[0], WORDS_MOST = 8 };

/* Returns the number of all words, but stores only the first WORDS_MOST. */
static size_t split(char *text, char *words[WORDS_MOST])
{
    size_t count = 0;
    char *rest = NULL;
    for (char *word = strtok_r(text, " ", &rest); word != NULL; word = strtok_r(NULL, " ", &rest)) {
        if (count < WORDS_MOST) {
            words[count] = word;
        }
        count++;
    }
    return count;
}

static bool read_address(struct redis_address *out, char *const words[2])
{
    unsigned long port = strtoul(words[1], NULL, 10);
    out->port = port > UINT16_MAX ? 0 : (uint16_t)port;
    return out->port != 0 && snprintf(out->host, sizeof out->host, "%s", words[0]) < (int)sizeof out->host;
}

static void handle_failover_message(const struct redis_sentinels *all, const struct channel *channel,
                                    const char *message)
{
    char text[1024];
    char *words[WORDS_MOST];
    struct redis_address from;
    struct redis_address to;
    if (snprintf(text, sizeof text, "%s", message) < (int)sizeof text && split(text, words) == channel->words &&
        strcmp(words[channel->group], all->master) == 0 && read_address(&from, words + channel->from) &&
        read_address(&to, words + channel->to)) {
        all->on_master(all->data, &from, &to);
    }
}

static void on_message(void *data, const char *channel, const char *message)
{
    const struct sentinel *sentinel = data;
    for (size_t i = 0; i < CHANNEL_COUNT; i++) {
        if (strcmp(channel, channels[i].name) == 0) {
            handle_failover_message(sentinel->all, &channels[i], message);
        }
    }
}

/* ---- connections ---- */

static void on_subscribed(void *data, const redisReply *reply)
{
    const struct sentinel *sentinel = data;
    if (reply != NULL && reply->type == REDIS_REPLY_ERROR) {
        log_write(sentinel->all->log, LOG_WARN, "sentinel does not tell of fail-overs",
                  log_text("host", sentinel->url.addresses[0].host), log_uint("port", sentinel->url.addresses[0].port),
                  log_text("why", reply->str));
    }
}

static void on_up(void *data)
{
    struct sentinel *sentinel = data;
    for (size_t i = 0; i < CHANNEL_COUNT; i++) {
        qvt_status status =
            redis_conn_ask(sentinel->conn, 0, on_subscribed, sentinel, "SUBSCRIBE %s", channels[i].name);
        (void)status; /* without memory, this Sentinel reports nothing, but the others do */
    }
}

static void on_sentinel_closed(void *data)
{
    struct redis_sentinels *all = data;
    if (--all->open == 0) {
        void (*on_closed)(void *data) = all->on_closed;
        void *closed_data = all->on_closed_data;
        free(all);
        on_closed(closed_data);
    }
}

void redis_sentinels_close(struct redis_sentinels *all, void (*on_closed)(void *data), void *data)
{
    all->on_closed = on_closed;
    all->on_closed_data = data;
    for (uint32_t i = 0; i < all->count; i++) {
        redis_conn_close(all->items[i].conn, on_sentinel_closed, all);
    }
}

/* A Sentinel is a Redis of its own here, with the login of the Sentinels. */
static void make_url(struct redis_url *out, const struct redis_url *url, uint32_t index)
{
    out->kind = REDIS_SINGLE;
    out->addresses[0] = url->addresses[index];
    out->count = 1;
    memcpy(out->user, url->sentinel_user, sizeof out->user);
    out->password_file = url->sentinel_password_file;
}

static qvt_status connect_sentinel(struct redis_sentinels *all, const struct redis_conn_options *options,
                                   uint32_t index)
{
    struct sentinel *sentinel = &all->items[index];
    sentinel->all = all;
    make_url(&sentinel->url, options->url, index);

    const struct redis_conn_options conn = {
        .loop = options->loop,
        .url = &sentinel->url,
        .tls = options->tls,
        .log = options->log,
        .errors = options->errors,
        .name = "fail-overs",
        .timeout_ms = options->timeout_ms,
        .on_up = on_up,
        .on_message = on_message,
        .data = sentinel,
    };

    QVT_TRY(redis_conn_new(&sentinel->conn, &conn));
    all->count++;
    all->open++;
    return QVT_OK;
}

static void ignore_end(void *data)
{
    (void)data;
}

qvt_status redis_sentinels_new(struct redis_sentinels **out, const struct redis_conn_options *options,
                               redis_on_master on_master, void *data)
{
    const struct redis_url *url = options->url;
    struct redis_sentinels *all = calloc(1, sizeof *all + url->count * sizeof all->items[0]);
    if (all == NULL) {
        return QVT_NO_MEMORY;
    }

    memcpy(all->master, url->master, sizeof all->master);
    all->log = options->log;
    all->on_master = on_master;
    all->data = data;

    for (uint32_t i = 0; i < url->count; i++) {
        if (connect_sentinel(all, options, i) != QVT_OK) {
            if (all->count == 0) {
                free(all);
            } else {
                redis_sentinels_close(all, ignore_end, NULL);
            }
            return QVT_NO_MEMORY;
        }
    }

    *out = all;
    return QVT_OK;
}
