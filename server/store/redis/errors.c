/* Turns an error reply of Redis into a short text for callers, and a line in the log.
 *
 * 1. redis_error_read removes what Redis has echoed of the command, because that may hold the password. It finds the
 *    name of the refused command, even inside a script.
 * 2. redis_error_describe looks the error up in MEANINGS. Callers get only that fixed text, and never Redis's own
 *    words.
 * 3. redis_error_log_write logs those words, and limits how often a repeated error gets a line.
 *
 * The tracker handles some errors itself, such as NOSCRIPT and MOVED. Those get no text, and are logged only at the
 * level debug. For an unknown error, the text refers to the log. */
#include "server/store/redis/errors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/secrets.h"
#include "base/text_hash.h"

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

bool redis_error_is(const char *error, const char *const *words)
{
    for (; *words != NULL; words++) {
        if (strncmp(error, *words, strlen(*words)) == 0) {
            return true;
        }
    }
    return false;
}

bool redis_is_forbidden(const redisReply *reply)
{
    static const char *const words[] = {"ERR", "NOPERM", NULL};
    return reply != NULL && reply->type == REDIS_REPLY_ERROR && redis_error_is(reply->str, words);
}

/* ---- reading an error ---- */

/* In the error of a script, the number of a line follows these words. */
static const char SCRIPT_PLACE[] = "@user_script:";

/* Lines count from 1. The result is empty if the text has no such line. */
static qvt_slice find_line(qvt_slice text, unsigned long number)
{
    size_t start = 0;
    for (size_t at = 0; at < text.len; at++) {
        if (text.data[at] != '\n') {
            continue;
        }
        if (--number == 0) {
            return qvt_slice_make(text.data + start, at - start);
        }
        start = at + 1;
    }
    return qvt_slice_text("");
}

/* Copies the word in capitals that follows `before` in the text. If there is none, `command` stays as it is. */
static void copy_command_after(const char *text, const char *before, char command[REDIS_COMMAND_NAME_MAX])
{
    const char *found = strstr(text, before);
    const char *name = found == NULL ? "" : found + strlen(before);
    size_t len = strspn(name, CAPITALS);
    if (len > 0) {
        (void)snprintf(command, REDIS_COMMAND_NAME_MAX, "%.*s", (int)len, name);
    }
}

/* The script names the command if it finds a missing right itself. Redis often names only the line. That line has the
 * command as the first argument of a call, as in redis.call('ZADD', …). */
static void find_script_command(const char *words, qvt_slice script, char command[REDIS_COMMAND_NAME_MAX])
{
    const char *place = strstr(words, SCRIPT_PLACE);
    if (place == NULL) {
        copy_command_after(words, "user may not ", command);
        return;
    }

    char text[160];
    qvt_slice line = find_line(script, strtoul(place + strlen(SCRIPT_PLACE), NULL, 10));
    (void)snprintf(text, sizeof text, "%.*s", (int)line.len, (const char *)line.data);
    copy_command_after(text, "('", command);
}

/* Redis 6.2 puts the error that ended a script into one of its own. Leaves the script's error.
 * `ERR Error running script (call to f_…): @user_script:1: @user_script: 1: -READONLY …` */
static void unwrap_script_error(char *words)
{
    static const char *const wrapped[] = {"ERR Error running script", NULL};
    char *code = NULL;
    if (!redis_error_is(words, wrapped)) {
        return;
    }

    for (char *at = strstr(words, SCRIPT_PLACE); at != NULL; at = strstr(code, SCRIPT_PLACE)) {
        code = at + strlen(SCRIPT_PLACE);
        code += strspn(code, " 0123456789:");
    }
    if (code == NULL) {
        return;
    }

    if (*code == '-') {
        code++;
    }
    if (strspn(code, CAPITALS) > 1) {
        memmove(words, code, strlen(code) + 1);
    }
}

void redis_error_read(struct redis_error *error, redisReply *reply, const struct redis_error_origin *origin)
{
    *error = (struct redis_error){.origin = origin, .words = reply->str};
    (void)snprintf(error->command, sizeof error->command, "%s", origin->command);

    secrets_cut_redis_echo(reply->str, origin->password);
    find_script_command(reply->str, origin->script, error->command);
    copy_command_after(reply->str, REDIS_TRIED, error->command);
    unwrap_script_error(reply->str);
    reply->len = strlen(reply->str);
}

/* ---- what an error means ---- */

/* The tracker sends the script again, or repeats the command where the data is now. */
static bool is_handled(const struct redis_error *error)
{
    static const char *const handled[] = {"NOSCRIPT", "MOVED ", "ASK ", "TRYAGAIN", "UNBLOCKED", NULL};
    static const char *const handled_if_optional[] = {"ERR", "NOPERM", NULL};
    return redis_error_is(error->words, handled) ||
           (error->origin->is_optional && redis_error_is(error->words, handled_if_optional));
}

static const char UNKNOWN[] = "unknown command; qvtd needs Redis 6.2 or newer, with no command renamed";
static const char FORBIDDEN[] = "the ACL of qvtd's user lacks a right (NOPERM)";

/* The first row counts whose `part` is in the error. The words for commands inside a script differ between versions. */
static const struct {
    const char *part;
    const char *meaning;
} MEANINGS[] = {
    {"NOPERM ", FORBIDDEN},
    {"The user executing the script", FORBIDDEN},
    {"ACL failure in script", FORBIDDEN},
    {"unknown command", UNKNOWN},
    {"Unknown command", UNKNOWN},
    {"Unknown Redis command", UNKNOWN},
    {"Invalid command passed", UNKNOWN},
    {"MISCONF ", "it cannot save to its disk (MISCONF)"},
    {"OOM ", "it has reached its maxmemory (OOM)"},
    {"READONLY ", "it is a replica that takes no writes (READONLY)"},
    {"NOREPLICAS ", "it has too few replicas (NOREPLICAS)"},
    {"MASTERDOWN ", "it is a replica that has lost its master (MASTERDOWN)"},
    {"CLUSTERDOWN ", "the Redis Cluster is down (CLUSTERDOWN)"},
    {"LOADING ", "it is loading its data (LOADING)"},
    {"BUSY ", "it is running a long script (BUSY)"},
    {"WRONGPASS ", "the user or the password is wrong (WRONGPASS)"},
    {"NOAUTH ", "it needs a password (NOAUTH)"},
    {"WRONGTYPE ", "a key of qvt holds another kind of value (WRONGTYPE)"},
};

static const char *find_meaning(const char *words)
{
    for (size_t i = 0; i < sizeof MEANINGS / sizeof MEANINGS[0]; i++) {
        if (strstr(words, MEANINGS[i].part) != NULL) {
            return MEANINGS[i].meaning;
        }
    }
    return "the log of qvtd has its words";
}

void redis_error_describe(const struct redis_error *error, char out[STORE_REFUSAL_MAX])
{
    out[0] = '\0';
    if (!is_handled(error)) {
        const char *refused = error->command[0] == '\0' ? "the connection" : error->command;
        (void)snprintf(out, STORE_REFUSAL_MAX, "Redis refuses %s: %s", refused, find_meaning(error->words));
    }
}

/* ---- the log ---- */

static uint64_t hash_error(const struct redis_error *error)
{
    const struct redis_address *address = error->origin->address;
    uint64_t hash = text_mix(text_hash(address->host, strlen(address->host)), address->port);
    hash = text_mix(hash, text_hash(error->command, strlen(error->command)));
    return text_mix(hash, text_hash(error->words, strlen(error->words)));
}

/* Returns the entry of the error. A new error takes the entry whose line is oldest. NULL: all lines are too young. */
static struct redis_logged_error *find_entry(struct redis_error_log *errors, uint64_t hash, uint64_t now_ms)
{
    struct redis_logged_error *oldest = &errors->kept[0];
    for (size_t i = 0; i < REDIS_ERRORS_KEPT; i++) {
        struct redis_logged_error *entry = &errors->kept[i];
        if (entry->hash == hash) {
            return entry;
        }
        if (entry->pace.next_ms < oldest->pace.next_ms) {
            oldest = entry;
        }
    }
    if (oldest->pace.next_ms > now_ms) {
        return NULL;
    }

    *oldest = (struct redis_logged_error){.hash = hash};
    return oldest;
}

/* Whether the error gets a line. *others: how many replies before it got none. */
static bool may_log(struct redis_error_log *errors, const struct redis_error *error, uint64_t now_ms, uint64_t *others)
{
    struct redis_logged_error *entry = find_entry(errors, hash_error(error), now_ms);
    if (entry == NULL) {
        return log_pace_allows(&errors->overflow, now_ms, others);
    }
    if (!log_pace_allows(&entry->pace, now_ms, others)) {
        return false;
    }

    entry->pace.next_ms = now_ms + REDIS_ERROR_REPEAT_MS;
    return true;
}

bool redis_error_log_write(struct redis_error_log *errors, const struct redis_error *error, uint64_t now_ms)
{
    const struct redis_error_origin *origin = error->origin;
    const enum log_level level = is_handled(error) ? LOG_DEBUG : LOG_WARN;
    uint64_t others = 0;

    /* An error that the log does not show must not take the room of one that it shows. */
    if (errors->log == NULL || level < errors->log->level) {
        return true;
    }
    if (!may_log(errors, error, now_ms, &others)) {
        return false;
    }

    log_write(errors->log, level, "redis answers with an error", log_text("connection", origin->connection),
              log_text("host", origin->address->host), log_uint("port", origin->address->port),
              log_optional("command", qvt_slice_text(error->command)), log_text("why", error->words),
              log_uint("others", others));
    return true;
}
