/* qvtctl store reset */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "client/cli/output/json.h"
#include "client/cli/output/report.h"
#include "client/cli/store_redis.h"
#include "protobuf-c/quark/version/v1/change.pb-c.h"
#include "rules/position.h"

static const struct flag flags[] = {
    STORE_REDIS_FLAGS,
    {"--yes", NULL, "confirm that the cluster loses every silo and policy", OPTION(BOOL, struct store_redis, yes)},
    {.name = NULL},
};

/* If the keys were only deleted, replicas would write back what they know. The new store id makes the empty cluster another
 * one. It keeps its format, because older trackers may use it. */
static const char SCRIPT[] =
    "if redis.call('EXISTS', KEYS[1]) == 0 then return 0 end\n"
    "local format = tonumber(redis.call('HGET', KEYS[1], 'format') or '') or " STORE_REDIS_FORMAT "\n"
    "redis.call('DEL', KEYS[1], KEYS[2], KEYS[3], KEYS[4])\n"
    "redis.call('XADD', KEYS[2], '1-0', 'change', ARGV[2])\n"
    "redis.call('HSET', KEYS[1], 'head', ARGV[1], 'format', math.min(format, " STORE_REDIS_FORMAT "))\n"
    "return 1";

/* The change that begins a history at the position. */
static void make_first(Quark__Version__V1__Change *change, Quark__Version__V1__Position *position,
                       Google__Protobuf__Timestamp *now)
{
    quark__version__v1__change__init(change);
    google__protobuf__timestamp__init(now);
    now->seconds = (int64_t)time(NULL);
    change->position = position;
    change->event = QUARK__VERSION__V1__CHANGE_EVENT__CHANGE_EVENT_CLUSTER_CREATED;
    change->time = now;
}

static enum exit_code reset(const struct invocation *invocation, struct redis_link *link)
{
    const struct entropy *entropy = entropy_system();
    Quark__Version__V1__Change change;
    Quark__Version__V1__Position position;
    Google__Protobuf__Timestamp now;
    char store_id[STORE_ID_LEN + 1], head[80], keys[4][STORE_REDIS_KEY_MAX];
    quark__version__v1__position__init(&position);
    position_make_store_id(store_id, entropy);
    position.store_id = store_id;
    position.revision = 1;
    position.token = entropy_u64(entropy);
    (void)snprintf(head, sizeof head, "%s 1 %016" PRIx64, store_id, position.token);
    make_first(&change, &position, &now);
    size_t len = quark__version__v1__change__get_packed_size(&change);
    uint8_t *bytes = command_alloc(invocation->memory, len);
    (void)quark__version__v1__change__pack(&change, bytes);
    store_redis_key(invocation->settings, "records", keys[0]);
    store_redis_key(invocation->settings, "changes", keys[1]);
    store_redis_key(invocation->settings, "leases", keys[2]);
    store_redis_key(invocation->settings, "ttls", keys[3]);
    redisReply *reply = redis_link_ask(link, "EVAL %s 4 %s %s %s %s %s %b", SCRIPT, keys[0], keys[1], keys[2], keys[3],
                                       head, bytes, len);
    enum exit_code code = store_redis_check(link, reply);
    if (code == EXIT_DONE && reply->integer == 0) {
        code = report(EXIT_NOT_FOUND, "there is no %s", keys[0]);
    } else if (code == EXIT_DONE && invocation->settings->json) {
        const char *pairs[] = {"storeId", store_id, NULL};
        code = json_output_texts(pairs);
    } else if (code == EXIT_DONE) {
        printf("emptied %s, store_id %s\n", keys[0], store_id);
    }
    freeReplyObject(reply);
    return code;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct store_redis *options = invocation->options;
    return options->yes ? store_redis_run(invocation, reset)
                        : report(EXIT_USAGE, "this forgets every silo and policy of the cluster: say so with --yes");
}

const struct command command_store_reset = {
    .words = "store reset",
    .argument = "",
    .summary = "Empty a cluster in Redis on purpose",
    .details =
        "The cluster goes on, empty, with a new store id. Trackers load it within a second, watches start over with a "
        "reset,\n"
        "and living silos register again. qvtctl writes to Redis itself, as `qvtctl store inspect` reads from it.\n",
    .flags = flags,
    .options_size = sizeof(struct store_redis),
    .run = run,
};
