/* qvtctl snapshot show */
#include "client/cli/snapshot_show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/cli/output/json.h"
#include "client/cli/output/show.h"
#include "client/cli/commands/snapshot_file.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

void snapshot_show_name(struct table *table, Quark__Version__V1__RecordKind kind, const char *key)
{
    if (kind == QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_POLICY && key[0] == '\0') {
        table_add(table, "default policy");
        return;
    }
    switch (kind) {
    case QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_SILO: table_add_format(table, "silo %s", key); break;
    case QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_POLICY: table_add_format(table, "policy %s", key); break;
    case QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_SETTING: table_add_format(table, "setting %s", key); break;
    case QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_ACTOR_TYPE: table_add_format(table, "type %s", key); break;
    default: table_add_format(table, "kind %d %s", (int)kind, key); break;
    }
}

const char *snapshot_show_time(const Google__Protobuf__Timestamp *time, char room[32])
{
    time_t seconds = time == NULL ? 0 : (time_t)time->seconds;
    struct tm parts;
    room[0] = '\0';
    if (time != NULL && gmtime_r(&seconds, &parts) != NULL) {
        (void)strftime(room, 32, "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    return room;
}

static void add_policy(struct table *table, const Quark__Version__V1__Policy *policy)
{
    char mode[12];
    char selector[12];
    bool all = policy->selector == QUARK__VERSION__V1__SELECTOR__SELECTOR_UNSPECIFIED ||
               policy->selector == QUARK__VERSION__V1__SELECTOR__SELECTOR_ALL;
    table_add_format(table, "%s%s%s%s%s%s", show_mode(policy, mode), show_no_older(policy),
                     policy->range[0] != '\0' ? " " : "", policy->range, all ? "" : ", ",
                     all ? "" : show_selector(policy, selector));
}

static void add_value(struct table *table, const Quark__Version__V1__Record *record)
{
    char room[12];
    switch (record->value_case) {
    case QUARK__VERSION__V1__RECORD__VALUE_SILO:
        table_add(table, show_scheduling((int)record->silo->scheduling, room));
        break;
    case QUARK__VERSION__V1__RECORD__VALUE_POLICY: add_policy(table, record->policy); break;
    case QUARK__VERSION__V1__RECORD__VALUE_SETTING: table_add_format(table, "%" PRIu64, record->setting->number); break;
    case QUARK__VERSION__V1__RECORD__VALUE_ACTOR_TYPE:
        table_add_format(table, "current %s, floor %" PRIu32,
                         record->actor_type->current_version[0] == '\0' ? "-" : record->actor_type->current_version,
                         record->actor_type->state_floor);
        break;
    default: table_add(table, ""); break;
    }
}

static enum exit_code show_one(const Quark__Version__V1__Snapshot *snapshot)
{
    static const char *const header[] = {"RECORD", "VALUE", "SET", "WHO", "WHY"};
    struct table table = TABLE_INIT(5);
    char time[32];
    table_add_header(&table, header);
    for (size_t i = 0; i < snapshot->n_records; i++) {
        const Quark__Version__V1__SnapshotRecord *item = snapshot->records[i];
        if (item->record != NULL) {
            snapshot_show_name(&table, item->record->kind, item->record->key);
            add_value(&table, item->record);
            table_add(&table, snapshot_show_time(item->time, time));
            table_add(&table, item->who);
            table_add(&table, item->why);
        }
    }
    printf("cluster %s at revision %" PRIu64 ", saved %s\n", snapshot->cluster,
           snapshot->position != NULL ? snapshot->position->revision : 0, snapshot_show_time(snapshot->time, time));
    return table_show(&table);
}

static enum exit_code run(const struct invocation *invocation)
{
    Quark__Version__V1__SnapshotFile *file;
    enum exit_code code = snapshot_file_read(invocation->argument, invocation->memory, &file);
    if (code == EXIT_DONE && invocation->settings->json) {
        return json_output(&quark_version_v1_snapshot_file_json_type, &file->base);
    }
    for (size_t i = 0; code == EXIT_DONE && i < file->n_snapshots; i++) {
        if (i > 0) {
            putchar('\n');
        }
        code = show_one(file->snapshots[i]);
    }
    return code;
}

const struct command command_snapshot_show = {
    .words = "snapshot show",
    .argument = "FILE",
    .summary = "Show what a file of `qvtctl snapshot save` holds",
    .details = "Reads stdin if FILE is -. The tracker is not asked.\n",
    .run = run,
};
