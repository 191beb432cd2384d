/* qvtctl store upgrade */
#include <stdio.h>
#include <string.h>

#include "client/cli/output/json.h"
#include "client/cli/output/report.h"
#include "client/cli/store_redis.h"

static const struct flag flags[] = {
    STORE_REDIS_FLAGS,
    {"--yes", NULL, "confirm that every qvtd of the cluster can write the newer format",
     OPTION(BOOL, struct store_redis, yes)},
    {.name = NULL},
};

/* Answers what it did, and the format it found. */
static const char SCRIPT[] = "local found = redis.call('HMGET', KEYS[1], 'head', 'format')\n"
                             "local format = found[2] or '0'\n"
                             "if not found[1] then return {'nothing', format} end\n"
                             "if tonumber(format) == tonumber(ARGV[1]) then return {'same', format} end\n"
                             "if tonumber(format) > tonumber(ARGV[1]) then return {'newer', format} end\n"
                             "if ARGV[2] == '0' then return {'asks', format} end\n"
                             "redis.call('HSET', KEYS[1], 'format', ARGV[1])\n"
                             "return {'raised', format}";

static enum exit_code tell(const struct settings *settings, const redisReply *reply, const char *key)
{
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements != 2) {
        return report(EXIT_REFUSED, "Redis gave another answer than expected");
    }
    const char *outcome = reply->element[0]->str;
    const char *format = reply->element[1]->str;
    if (strcmp(outcome, "nothing") == 0) {
        return report(EXIT_NOT_FOUND, "there is no cluster in %s", key);
    }
    if (strcmp(outcome, "newer") == 0) {
        return report(EXIT_REFUSED,
                      "the cluster has format %s, and this qvtctl knows formats up to " STORE_REDIS_FORMAT, format);
    }
    if (strcmp(outcome, "asks") == 0) {
        return report(EXIT_USAGE,
                      "this raises format %s to " STORE_REDIS_FORMAT
                      " for good, and a qvtd that cannot write it is refused: say so with --yes",
                      format);
    }
    if (settings->json) {
        const char *pairs[] = {"format", STORE_REDIS_FORMAT, "formatBefore", format, NULL};
        return json_output_texts(pairs);
    }
    if (strcmp(outcome, "same") == 0) {
        printf("format %s, the newest there is\n", format);
    } else {
        printf("format raised from %s to " STORE_REDIS_FORMAT "\n", format);
    }
    return EXIT_DONE;
}

static enum exit_code upgrade(const struct invocation *invocation, struct redis_link *link)
{
    const struct store_redis *options = invocation->options;
    char key[STORE_REDIS_KEY_MAX];
    store_redis_key(invocation->settings, "records", key);
    redisReply *reply =
        redis_link_ask(link, "EVAL %s 1 %s " STORE_REDIS_FORMAT " %d", SCRIPT, key, options->yes ? 1 : 0);
    enum exit_code code = store_redis_check(link, reply);
    if (code == EXIT_DONE) {
        code = tell(invocation->settings, reply, key);
    }
    freeReplyObject(reply);
    return code;
}

static enum exit_code run(const struct invocation *invocation)
{
    return store_redis_run(invocation, upgrade);
}

const struct command command_store_upgrade = {
    .words = "store upgrade",
    .argument = "",
    .summary = "Raise the format of a cluster's records in Redis",
    .details = "Only this command raises the format; a newer qvtd writes the format that it finds. Afterwards, a qvtd "
               "that cannot\n"
               "write the new format does not start, and refuses writes with reason FORMAT if it is already running. "
               "qvtctl writes to\n"
               "Redis itself, as `qvtctl store inspect` reads from it.\n",
    .flags = flags,
    .options_size = sizeof(struct store_redis),
    .run = run,
};
