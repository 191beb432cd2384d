/* qvtctl store inspect */
#include <string.h>

#include "client/cli/output/json.h"
#include "client/cli/output/report.h"
#include "client/cli/store_redis.h"
#include "client/cli/output/table.h"
#include "protobuf-c/quark/version/v1/change.pb-c.h"
#include "qvt/quark/version/v1/change.json.h"

static const struct flag flags[] = {STORE_REDIS_FLAGS, {.name = NULL}};

/* What is kept of a record is the contract's Record, with two fields of the store's own behind it. */
static enum exit_code show_record(const redisReply *reply, const char *field)
{
    if (reply->type != REDIS_REPLY_STRING) {
        return report(EXIT_NOT_FOUND, "there is no record %s", field);
    }
    Quark__Version__V1__Record *record =
        quark__version__v1__record__unpack(NULL, reply->len, (const uint8_t *)reply->str);
    if (record == NULL) {
        return report(EXIT_REFUSED, "record %s cannot be decoded", field);
    }
    enum exit_code code = json_output(&quark_version_v1_record_json_type, &record->base);
    quark__version__v1__record__free_unpacked(record, NULL);
    return code;
}

static void add_row(struct table *table, const char *name, const redisReply *value)
{
    table_add(table, name);
    table_add(table, value->str != NULL ? value->str : "");
}

/* Under the names that the fields have in Redis. */
static enum exit_code show_log_json(redisReply *const *fields)
{
    const char *pairs[] = {"head", fields[0]->str, "format", fields[1]->str, "tick", fields[2]->str,
                           "hold", fields[3]->str, NULL};
    return json_output_texts(pairs);
}

static enum exit_code show_log(const struct settings *settings, const redisReply *reply, const char *key)
{
    struct table table = TABLE_INIT(2);
    if (reply->type != REDIS_REPLY_ARRAY || reply->elements < 4 || reply->element[0]->str == NULL) {
        return report(EXIT_NOT_FOUND, "there is no cluster in %s", key);
    }
    if (settings->json) {
        return show_log_json(reply->element);
    }
    add_row(&table, "head (store_id revision token)", reply->element[0]);
    add_row(&table, "format", reply->element[1]);
    add_row(&table, "last tick, microseconds", reply->element[2]);
    add_row(&table, "nobody expires before", reply->element[3]);
    return table_show(&table);
}

static enum exit_code inspect(const struct invocation *invocation, struct redis_link *link)
{
    const char *field = invocation->argument;
    char key[STORE_REDIS_KEY_MAX];
    store_redis_key(invocation->settings, "records", key);
    redisReply *reply = field == NULL ? redis_link_ask(link, "HMGET %s head format tick hold", key)
                                      : redis_link_ask(link, "HGET %s %s", key, field);
    enum exit_code code = store_redis_check(link, reply);
    if (code == EXIT_DONE) {
        code = field == NULL ? show_log(invocation->settings, reply, key) : show_record(reply, field);
    }
    freeReplyObject(reply);
    return code;
}

static enum exit_code run(const struct invocation *invocation)
{
    return store_redis_run(invocation, inspect);
}

const struct command command_store_inspect = {
    .words = "store inspect",
    .argument = "[KIND/KEY]",
    .summary = "Show what Redis keeps of a cluster, or one record of it",
    .details = "KIND/KEY is a field of {qvt:CLUSTER}:records, such as silo/s1 or policy/Order. qvtctl asks Redis "
               "itself, not a\n"
               "tracker. Give the address of the master, or of any node of a Redis Cluster.\n",
    .flags = flags,
    .options_size = sizeof(struct store_redis),
    .run = run,
};
