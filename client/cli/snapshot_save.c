/* qvtctl snapshot save */
#include <stdio.h>
#include <string.h>

#include "client/cli/output/json.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"
#include "client/cli/session.h"
#include "client/cli/snapshot_before.h"
#include "client/cli/commands/snapshot_file.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

struct save {
    struct session session;
    Quark__Version__V1__SnapshotFile file;
    size_t records;
};

/* Linearizable: what was acknowledged before is in the snapshot, whichever tracker acknowledged it. */
static qvt_status add_cluster(struct save *save, char *cluster, qvt_error *error)
{
    Quark__Version__V1__GetSnapshotRequest request;
    ProtobufCMessage *message;
    quark__version__v1__get_snapshot_request__init(&request);
    request.cluster = cluster;
    request.linearizable = true;
    Quark__Version__V1__Snapshot *snapshot = NULL;
    qvt_status status = session_call(&save->session, METHOD(GET_SNAPSHOT), &request.base,
                                     &quark__version__v1__get_snapshot_response__descriptor, &message, error);
    if (status == QVT_OK) {
        snapshot = ((Quark__Version__V1__GetSnapshotResponse *)message)->snapshot;
    } else if (status == QVT_UNIMPLEMENTED) {
        status = snapshot_before(&save->session, cluster, &snapshot, error);
    }
    if (status != QVT_OK) {
        return status;
    }
    if (snapshot != NULL && snapshot->position != NULL && snapshot->position->revision > 0) {
        void **slot = place_append(&save->session.memory, (void **)&save->file.snapshots, &save->file.n_snapshots,
                                   sizeof(void *));
        *slot = snapshot;
        save->records += snapshot->n_records;
    }
    return QVT_OK;
}

static qvt_status add_all(struct save *save, qvt_error *error)
{
    Quark__Version__V1__ListClustersRequest request;
    const Quark__Version__V1__ListClustersResponse *page;
    quark__version__v1__list_clusters_request__init(&request);
    request.linearizable = true;
    do {
        ProtobufCMessage *message;
        qvt_status status = session_call(&save->session, METHOD(LIST_CLUSTERS), &request.base,
                                         &quark__version__v1__list_clusters_response__descriptor, &message, error);
        if (status != QVT_OK) {
            return status;
        }
        page = (const Quark__Version__V1__ListClustersResponse *)message;
        for (size_t i = 0; i < page->n_clusters; i++) {
            status = add_cluster(save, page->clusters[i]->cluster, error);
            if (status != QVT_OK) {
                return status;
            }
        }
        request.page_token = page->next_page_token;
    } while (page->next_page_token[0] != '\0');
    return QVT_OK;
}

static enum exit_code save_to(struct save *save, const struct invocation *invocation)
{
    char *cluster = invocation->settings->cluster;
    const char *path = invocation->argument;
    qvt_error error;
    qvt_status status = cluster[0] != '\0' ? add_cluster(save, cluster, &error) : add_all(save, &error);
    if (status == QVT_UNIMPLEMENTED) {
        return report(EXIT_REFUSED, "this tracker cannot list its clusters: name each one with --cluster");
    }
    if (status != QVT_OK) {
        return report_error(&error);
    }
    if (save->file.n_snapshots == 0) {
        return report(EXIT_NOT_FOUND, "nothing is saved: there is no cluster%s%s", cluster[0] != '\0' ? " " : "",
                      cluster);
    }
    enum exit_code code = snapshot_file_write(path, &save->file);
    if (code != EXIT_DONE || strcmp(path, "-") == 0) {
        return code;
    }
    if (invocation->settings->json) {
        char records[24], clusters[24];
        (void)snprintf(records, sizeof records, "%zu", save->records);
        (void)snprintf(clusters, sizeof clusters, "%zu", save->file.n_snapshots);
        const char *pairs[] = {"file", path, "records", records, "clusters", clusters, NULL};
        return json_output_texts(pairs);
    }
    printf("saved %zu records of %zu cluster%s\n", save->records, save->file.n_snapshots,
           save->file.n_snapshots == 1 ? "" : "s");
    return EXIT_DONE;
}

static enum exit_code run(const struct invocation *invocation)
{
    struct save save = {.file = QUARK__VERSION__V1__SNAPSHOT_FILE__INIT};
    enum exit_code code = session_open(&save.session, invocation->settings);
    if (code == EXIT_DONE) {
        code = save_to(&save, invocation);
        session_close(&save.session);
    }
    return code;
}

const struct command command_snapshot_save = {
    .words = "snapshot save",
    .argument = "FILE",
    .summary = "Save what operators set: policies, settings, cordons, drains",
    .details =
        "Saves every cluster that you may read, or the one of --cluster. The tracker goes on working. Silos are "
        "not saved,\n"
        "because they register again by themselves. The file is replaced as a whole, with mode 0600; - writes to "
        "stdout.\n",
    .run = run,
};
