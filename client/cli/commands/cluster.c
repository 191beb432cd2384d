/* qvtctl cluster list and cluster delete */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/cli/ask.h"
#include "client/cli/output/report.h"
#include "client/cli/output/show.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

static void add_cluster(struct table *table, const Quark__Version__V1__ClusterInfo *cluster)
{
    char room[24];
    table_add(table, cluster->cluster);
    if (cluster->position == NULL) {
        table_add_styled(table, STYLE_WARNING, "not loaded");
        for (size_t i = 0; i < 4; i++) {
            table_add(table, "");
        }
        return;
    }
    table_add_format(table, "%u", (unsigned)cluster->silos);
    table_add_format(table, "%u", (unsigned)cluster->dead_silos);
    table_add_format(table, "%u", (unsigned)cluster->policies);
    table_add_format(table, "%" PRIu64, cluster->position->revision);
    table_add(table, cluster->changed_ago != NULL ? show_duration(cluster->changed_ago, room) : "");
}

static enum exit_code show_list(const void *message)
{
    static const char *const header[] = {"CLUSTER", "SILOS", "DEAD", "POLICIES", "REVISION", "CHANGED-AGO"};
    const Quark__Version__V1__ListClustersResponse *answer = message;
    struct table table = TABLE_INIT(6);
    table_add_header(&table, header);
    for (size_t i = 0; i < answer->n_clusters; i++) {
        add_cluster(&table, answer->clusters[i]);
    }
    return table_show(&table);
}

static enum exit_code show_deleted(const void *message)
{
    const Quark__Version__V1__DeleteClusterResponse *answer = message;
    const Quark__Version__V1__ClusterInfo *deleted = answer->deleted;
    if (deleted == NULL) {
        puts("nothing to do: there is no such cluster");
    } else {
        printf("deleted cluster %s with %u silos and %u policies\n", deleted->cluster,
               (unsigned)(deleted->silos + deleted->dead_silos), (unsigned)deleted->policies);
    }
    return EXIT_DONE;
}

/* The argument has taken the place of --cluster in the request. */
static enum exit_code delete_cluster(const struct invocation *invocation)
{
    const char *other = invocation->settings->cluster;
    if (other[0] != '\0' && strcmp(other, invocation->argument) != 0) {
        return report(EXIT_USAGE, "cluster %s or %s? --cluster names another one than the argument", other,
                      invocation->argument);
    }
    return ask(invocation->settings, &invocation->command->question, invocation->request);
}

static const struct flag delete_flags[] = {
    {"--force", NULL, "delete it even if it has silos that are not DEAD", .field = "force"},
    {"--who", "NAME", "who deletes it; kept in the log of the tracker", .field = "who"},
    {"--why", "TEXT", "why; kept in the log of the tracker", .field = "why"},
    {.name = NULL},
};

const struct command command_cluster_list = {
    .words = "cluster list",
    .argument = "",
    .summary = "List the clusters that you may read",
    .details = "Shows how many silos each cluster has, its revision, and how long ago it changed.\n",
    .question = {QUESTION(LIST_CLUSTERS, list_clusters), "clusters", show_list},
};

const struct command command_cluster_delete = {
    .words = "cluster delete",
    .argument = "CLUSTER",
    .summary = "Delete a cluster with its silos, policies and settings",
    .details =
        "Refuses if the cluster has silos that are not DEAD, unless you add --force. Silos that still run register "
        "again, which\n"
        "creates the cluster anew. If the cluster does not exist, nothing changes, and the exit code is 0. Needs the "
        "role admin.\n",
    .flags = delete_flags,
    .question = {QUESTION(DELETE_CLUSTER, delete_cluster), NULL, show_deleted},
    .argument_field = "cluster",
    .run = delete_cluster,
};
