/* qvtctl audit */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/amount.h"
#include "base/utf8.h"
#include "qvtctl/cli/ask.h"
#include "qvtctl/cli/output/columns.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/audit_action.h"
#include "qvtctl/rollout/show.h"
#include "json/time_text.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/upgrade.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static void add_record(struct text_table *table, const void *row)
{
    const audit_entry_message *entry = row;
    char kind[12];
    bool is_number = (int)entry->kind == RECORD_KIND_ROLLOUT;
    table_add_format(table, "%s %s", show_enum(&quark__version__v1__record_kind__descriptor, (int)entry->kind, kind),
                     entry->key + (is_number ? strspn(entry->key, "0") : 0));
}

static const service_message *service_of(const audited_record_message *record)
{
    if (record == NULL || (int)record->value_case != AUDITED_RECORD_FIELD_SERVICE) {
        return NULL;
    }
    return record->service;
}

static bool is_same_time(const Google__Protobuf__Timestamp *a, const Google__Protobuf__Timestamp *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    return a->seconds == b->seconds && a->nanos == b->nanos;
}

/* Whether the service had rejected the build already. Each rejection renews `left_at`. `service` may be NULL. */
static bool has_same_rejection(const service_message *service, const build_message *build)
{
    for (size_t i = 0; service != NULL && i < service->n_builds; i++) {
        const build_message *old = service->builds[i];
        if (old->key == build->key) {
            return old->standing == build->standing && old->absolute == build->absolute &&
                   is_same_time(old->left_at, build->left_at);
        }
    }
    return false;
}

static const char *find_rejected_build(const service_message *before, const service_message *after)
{
    for (size_t i = 0; i < after->n_builds; i++) {
        if ((int)after->builds[i]->standing == STANDING_REJECTED && !has_same_rejection(before, after->builds[i])) {
            return build_name(after->builds[i]);
        }
    }
    return "";
}

/* `service` may be NULL. */
static const char *find_skipping_build(const service_message *service)
{
    return service == NULL || service->skip == NULL ? "" : service->skip->build;
}

/* Returns the name of the build that an entry about a service concerns, or "" if it concerns the whole service. */
static const char *find_build(const audit_entry_message *entry)
{
    const service_message *before = service_of(entry->before), *after = service_of(entry->after);
    if (after == NULL || after->n_builds == 0) {
        return "";
    }

    switch ((int)entry->event) {
    case CHANGE_EVENT_BUILD_REJECTED: return find_rejected_build(before, after);
    case CHANGE_EVENT_SKIP_ORDERED: return find_skipping_build(after);
    case CHANGE_EVENT_SKIP_WITHDRAWN: return after->skip == NULL ? find_skipping_build(before) : "";
    case CHANGE_EVENT_CURRENT_VERSION_CHANGED: return build_name(after->builds[0]);
    default: return "";
    }
}

/* The actor types and versions that the record's key does not name. */
static void add_versions(struct text_table *table, const void *row)
{
    const audit_entry_message *entry = row;
    const audited_record_message *record = entry->after != NULL ? entry->after : entry->before;
    if (record != NULL && (int)record->value_case == AUDITED_RECORD_FIELD_ROLLOUT) {
        rollout_add_targets(table, record->rollout);
    } else if (record != NULL && (int)record->value_case == AUDITED_RECORD_FIELD_ACTOR_TYPE) {
        table_add_format(table, "%s %s", entry->key, record->actor_type->current_version);
    } else if (record != NULL && (int)record->value_case == AUDITED_RECORD_FIELD_SERVICE) {
        const char *build = find_build(entry);
        table_add_format(table, "%s%s%s", entry->key, build[0] == '\0' ? "" : " ", build);
    } else {
        table_add_text(table, "");
    }
}

/* Adds the shortest name of what has changed: "orders 41d07e5" for a rollout, or else the record's key. */
static void add_subject(struct text_table *table, const void *row)
{
    const audit_entry_message *entry = row;
    if ((int)entry->kind == RECORD_KIND_ROLLOUT || (int)entry->kind == RECORD_KIND_ACTOR_TYPE ||
        (int)entry->kind == RECORD_KIND_SERVICE) {
        add_versions(table, entry);
    } else {
        table_add_text(table,
                       (int)entry->kind == RECORD_KIND_POLICY && entry->key[0] == '\0' ? "(default)" : entry->key);
    }
}

/* A pipe gets the name of the event, because scripts search for it. */
static const char *describe_action(const audit_entry_message *entry, char room[12])
{
    const char *action = audit_action_name(entry);
    if (action != NULL && output_is_terminal()) {
        return action;
    }
    return show_enum(&quark__version__v1__change_event__descriptor, (int)entry->event, room);
}

static void add_action(struct text_table *table, const void *row)
{
    char room[12];
    table_add_text(table, describe_action(row, room));
}

static void add_action_and_force(struct text_table *table, const void *row)
{
    const audit_entry_message *entry = row;
    char room[12];
    table_add_format(table, "%s%s", describe_action(entry, room), entry->forced ? ",forced" : "");
}

/* Scripts read the columns by their places, so VERSIONS is the last one. */
static const struct column all_columns[] = {
    {"NUMBER", .field = "number"}, {"TIME", .field = "time"},          {"WHO", .field = "who"},
    {"WHAT", .cell = add_action},  {"RECORD", .cell = add_record},     {"FORCED", .field = "forced"},
    {"WHY", .field = "why"},       {"VERSIONS", .cell = add_versions}, {.header = NULL},
};

static const struct column terminal_columns[] = {
    {"AGE", .field = "time", .cell = columns_add_age},
    {"WHO", .field = "who"},
    {"WHAT", .cell = add_action_and_force},
    {"SUBJECT", .cell = add_subject},
    {"WHY", .field = "why"},
    {.header = NULL},
};

static enum exit_code show_entries(const void *message)
{
    const list_audit_entries_response *answer = message;
    if (table_columns() != TABLE_TERMINAL) {
        return columns_show(all_columns, answer->entries, answer->n_entries);
    }
    struct text_table table = columns_make_table(terminal_columns, answer->entries, answer->n_entries);
    table.name_column = 2; /* WHAT is cut last */
    return table_show(&table);
}

struct options {
    char *since;
    char *until;
};

/* Reads an age such as "2h", a time of RFC 3339, or a day, which begins at midnight UTC. */
static bool read_moment(const char *text, Google__Protobuf__Timestamp *out)
{
    char midnight[TIME_TEXT_MAX];
    struct timespec now;
    uint64_t age_ms;
    if (amount_read_duration(text, &age_ms)) {
        clock_gettime(CLOCK_REALTIME, &now);
        int64_t ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000 - (int64_t)age_ms;
        out->seconds = ms > 0 ? ms / 1000 : 0;
        out->nanos = ms > 0 ? (int32_t)(ms % 1000) * 1000000 : 0;
        return true;
    }

    snprintf(midnight, sizeof midnight, "%.11sT00:00:00Z", text);
    return time_text_read_timestamp(text, &out->seconds, &out->nanos) ||
           time_text_read_timestamp(midnight, &out->seconds, &out->nanos);
}

/* `text` is NULL if the flag was not given. */
static enum exit_code set_moment(const struct invocation *invocation, const char *field, const char *text)
{
    if (text == NULL) {
        return EXIT_DONE;
    }

    Google__Protobuf__Timestamp **time = request_field(invocation->memory, invocation->request, field).member;
    *time = (Google__Protobuf__Timestamp *)request_new_message(invocation->memory,
                                                               &google__protobuf__timestamp__descriptor);
    if (read_moment(text, *time)) {
        return EXIT_DONE;
    }
    return report(EXIT_USAGE,
                  "--%s: '%s' is neither an age such as 2h or 7d, nor a time such as "
                  "2026-01-31 or 2026-01-31T12:00:00Z",
                  field, UTF8_SHORT_TEXT(text));
}

static enum exit_code list_entries(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    EXIT_TRY(set_moment(invocation, "since", options->since));
    EXIT_TRY(set_moment(invocation, "until", options->until));
    return ask(invocation->settings, &invocation->command->rpc, invocation->request);
}

static const struct flag list_flags[] = {
    {"--type", "TYPE", "only entries about this actor type: its policy, state, homes and rollouts",
     .field = "actor_type"},
    {"--silo", "SILO-ID", "only entries about this silo and its drains", .field = "silo_id"},
    {"--since", "AGE-OR-TIME", "only entries from then on: 2h, 7d, 2026-01-31 (UTC) or 2026-01-31T12:00:00Z",
     OPTION(STRING, struct options, since)},
    {"--until", "AGE-OR-TIME", "only entries before then", OPTION(STRING, struct options, until)},
    {"--after", "NUMBER", "only entries after this one", .field = "after"},
    {.name = NULL},
};

const struct command command_audit_list = {
    .words = "audit",
    .argument = "",
    .summary = "List who made which administrative change, the oldest first",
    .details =
        "A terminal gets five columns; `--output wide` adds the numbers, the times and the kinds of the records.\n"
        "`--output json` exports the entries with the records before and after each change.\n"
        "example: qvtctl audit --type OrderActor --since 1d\n",
    .flags = list_flags,
    .options_size = sizeof(struct options),
    .rpc = {RPC(LIST_AUDIT_ENTRIES, list_audit_entries), "entries", show_entries},
    .run = list_entries,
};
