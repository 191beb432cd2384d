/* qvtctl snapshot restore: asks first what would change, for all clusters, and then restores them one by one. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/output/json.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "client/cli/commands/snapshot_file.h"
#include "client/cli/snapshot_show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

typedef Quark__Version__V1__RestoreSnapshotRequest restore_request;
typedef Quark__Version__V1__RestoreSnapshotResponse restore_response;

static const struct flag flags[] = {
    {"--force", NULL, "also replace what was set after the snapshot was saved", .field = "force"},
    {"--dry-run", NULL, "only show what would change", .field = "dry_run"},
    {"--who", "NAME", "who restores it; kept in the audit log", .field = "who"},
    {"--why", "TEXT", "why; kept in the audit log (which snapshot it is)", .field = "why"},
    {.name = NULL},
};

struct restore {
    struct session session;
    const struct invocation *invocation;
    Quark__Version__V1__Snapshot **snapshots;
    size_t count;
};

static enum exit_code ask_one(struct restore *restore, Quark__Version__V1__Snapshot *snapshot, bool dry_run,
                              const restore_response **out)
{
    restore_request request = *(const restore_request *)(const void *)restore->invocation->request;
    ProtobufCMessage *message;
    qvt_error error;
    char time[32], why[96];
    (void)snprintf(why, sizeof why, "snapshot of %s", snapshot_show_time(snapshot->time, time));
    request.cluster = snapshot->cluster;
    request.snapshot = snapshot;
    request.dry_run = dry_run;
    request.why = request.why[0] != '\0' ? request.why : why;
    if (session_call(&restore->session, METHOD(RESTORE_SNAPSHOT), &request.base,
                     &quark__version__v1__restore_snapshot_response__descriptor, &message, &error) != QVT_OK) {
        return report_error(&error);
    }
    *out = (const restore_response *)message;
    return EXIT_DONE;
}

/* ---- what changes ---- */

static const char *describe(Quark__Version__V1__RestoreOutcome outcome)
{
    switch (outcome) {
    case QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_CREATED: return "new";
    case QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_REPLACED: return "replaced";
    case QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_NEWER: return "newer than the snapshot";
    case QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_NOT_REGISTERED:
        return "not registered: drain it again when it is";
    default: return "unchanged";
    }
}

static size_t count(const Quark__Version__V1__RestoreReport *report, Quark__Version__V1__RestoreOutcome outcome)
{
    size_t found = 0;
    for (size_t i = 0; i < report->n_records; i++) {
        found += report->records[i]->outcome == outcome ? 1 : 0;
    }
    return found;
}

static enum exit_code show(const restore_response *answer)
{
    const Quark__Version__V1__RestoreReport *report = answer->report;
    struct table table = TABLE_INIT(2);
    for (size_t i = 0; i < report->n_records; i++) {
        const Quark__Version__V1__RestoredRecord *record = report->records[i];
        if (record->outcome != QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_UNCHANGED) {
            snapshot_show_name(&table, record->kind, record->key);
            table_add(&table, describe(record->outcome));
        }
    }
    printf("cluster %s: %zu of %zu records are as in the snapshot\n", report->cluster,
           count(report, QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_UNCHANGED), report->n_records);
    return table_show(&table);
}

/* Of all clusters before the first one changes. */
static enum exit_code preview(struct restore *restore, size_t *newer)
{
    const struct settings *settings = restore->invocation->settings;
    bool is_all = ((const restore_request *)(const void *)restore->invocation->request)->dry_run;
    const restore_response *answer = NULL;
    enum exit_code code = EXIT_DONE;
    *newer = 0;
    for (size_t i = 0; code == EXIT_DONE && i < restore->count; i++) {
        code = ask_one(restore, restore->snapshots[i], true, &answer);
        if (code == EXIT_DONE) {
            *newer += count(answer->report, QUARK__VERSION__V1__RESTORE_OUTCOME__RESTORE_OUTCOME_NEWER);
            code = !settings->json ? show(answer)
                   : is_all        ? json_output(&quark_version_v1_restore_snapshot_response_json_type, &answer->base)
                                   : EXIT_DONE;
        }
    }
    return code;
}

/* ---- the change ---- */

static enum exit_code apply(struct restore *restore)
{
    const restore_response *answer = NULL;
    for (size_t i = 0; i < restore->count; i++) {
        enum exit_code code = ask_one(restore, restore->snapshots[i], false, &answer);
        if (code != EXIT_DONE) {
            return report(code, "%zu of %zu clusters are restored; %s is not, and those behind it are not", i,
                          restore->count, restore->snapshots[i]->cluster);
        }
        if (restore->invocation->settings->json) {
            (void)json_output(&quark_version_v1_restore_snapshot_response_json_type, &answer->base);
        } else {
            printf("restored cluster %s, now at revision %" PRIu64 "\n", answer->report->cluster,
                   answer->position->revision);
        }
    }
    return EXIT_DONE;
}

static enum exit_code restore_all(struct restore *restore)
{
    const restore_request *request = (const void *)restore->invocation->request;
    size_t newer;
    enum exit_code code = preview(restore, &newer);
    if (code != EXIT_DONE || request->dry_run) {
        return code;
    }
    if (newer > 0) {
        return report(EXIT_REFUSED,
                      "nothing is restored: %zu records were set after the snapshot was saved; --force replaces them",
                      newer);
    }
    return apply(restore);
}

/* Those of the file that --cluster names. */
static enum exit_code choose(struct restore *restore, const Quark__Version__V1__SnapshotFile *file)
{
    const char *cluster = restore->invocation->settings->cluster;
    restore->snapshots = file->snapshots;
    restore->count = file->n_snapshots;
    for (size_t i = 0; cluster[0] != '\0' && i < file->n_snapshots; i++) {
        if (strcmp(file->snapshots[i]->cluster, cluster) == 0) {
            restore->snapshots = &file->snapshots[i];
            restore->count = 1;
            return EXIT_DONE;
        }
    }
    return cluster[0] == '\0' ? EXIT_DONE
                              : report(EXIT_NOT_FOUND, "%s has no cluster %s", restore->invocation->argument, cluster);
}

static enum exit_code run(const struct invocation *invocation)
{
    struct restore restore = {.invocation = invocation};
    Quark__Version__V1__SnapshotFile *file;
    enum exit_code code = snapshot_file_read(invocation->argument, invocation->memory, &file);
    code = code == EXIT_DONE ? choose(&restore, file) : code;
    code = code == EXIT_DONE ? session_open(&restore.session, invocation->settings) : code;
    if (code == EXIT_DONE) {
        code = restore_all(&restore);
        session_close(&restore.session);
    }
    return code;
}

const struct command command_snapshot_restore = {
    .words = "snapshot restore",
    .argument = "FILE",
    .summary = "Set again what a file of `qvtctl snapshot save` holds",
    .details =
        "Restores every cluster of the file, or the one of --cluster, whatever store the tracker uses now. Shows first "
        "what\n"
        "changes. If something was set after the snapshot was saved, nothing changes without --force. Each cluster "
        "changes in\n"
        "one step. What the snapshot does not have stays as it is. Needs the role admin. Reads stdin if FILE is -.\n",
    .flags = flags,
    .question = {.request = &quark__version__v1__restore_snapshot_request__descriptor},
    .run = run,
};
