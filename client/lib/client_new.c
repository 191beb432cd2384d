/* Makes a client, and chooses its cluster and its transport. The options come first, then QVT_CLUSTER and
 * QVT_ENDPOINTS, and last the default cluster and the local tracker. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/mistyped_variables.h"
#include "base/thread.h"
#include "base/trim.h"
#include "client/lib/core/channel.h"
#include "client/lib/core/client.h"
#include "client/lib/core/error_log.h"
#include "client/lib/local/transport.h"
#include "rules/cluster_name.h"
#include "rules/validate.h"

/* Spreads the silos that have the same list over its trackers. */
static void shuffle(const char **endpoints, size_t count)
{
    for (size_t i = count; i > 1; i--) {
        size_t other = (size_t)(entropy_u64(entropy_system()) % i);
        const char *last = endpoints[i - 1];
        endpoints[i - 1] = endpoints[other];
        endpoints[other] = last;
    }
}

static qvt_status choose_cluster(qvt_client *client, qvt_error *error)
{
    char *variable = NULL;
    if (client->cluster[0] == '\0' && environment_read_cluster(&variable) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
    }
    if (variable == NULL) {
        return QVT_OK;
    }

    free(client->cluster);
    client->cluster = variable;
    return validate_cluster(qvt_slice_text(cluster_name_or_default(variable)), ENVIRONMENT_CLUSTER, error);
}

static qvt_status open_local_tracker(qvt_client *client, qvt_error *error)
{
    if (client->options.without_local_tracker) {
        return qvt_error_field(error, "endpoints", "no tracker is named: set QVT_ENDPOINTS to HOST:PORT");
    }
    if (local_transport_open(&client->link, cluster_name_or_default(client->cluster)) != QVT_OK) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
    }
    return QVT_OK;
}

static qvt_status open_endpoints(qvt_client *client, const char *const *endpoints, size_t count,
                                 const struct environment *environment, qvt_error *error)
{
    client->has_named_tracker = count > 0;
    if (count == 0) {
        QVT_TRY(mistyped_variables_check_endpoints(error));
        return open_local_tracker(client, error);
    }

    if (count == 1 && qvt_slice_equal(qvt_slice_text(endpoints[0]), qvt_slice_text(ENVIRONMENT_LOCAL_TRACKER))) {
        return open_local_tracker(client, error);
    }
    return channel_open(client, endpoints, count, environment, error);
}

/* Opens the link if the options name no endpoint. */
static qvt_status open_by_environment(qvt_client *client, const struct environment *environment, qvt_error *error)
{
    char *text = environment->endpoints; /* cut in place */
    size_t most = text == NULL ? 1 : strlen(text) / 2 + 1;
    const char **endpoints = malloc(most * sizeof *endpoints);
    if (endpoints == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
    }

    size_t count = 0;
    if (text != NULL) {
        count = trim_list(text, endpoints, most);
    }
    log_misspelt_variables(client);
    shuffle(endpoints, count);

    const qvt_status status = open_endpoints(client, endpoints, count, environment, error);
    free(endpoints);
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "no memory for a client");
    }
    return status;
}

static qvt_status open_link(qvt_client *client, qvt_error *error)
{
    const qvt_client_options *options = &client->options;
    struct environment environment = {.tls = false};
    QVT_TRY(choose_cluster(client, error));
    if (options->endpoint_count > 0 && options->endpoints != NULL) {
        /* The variables give no TLS and no token here, because they may be meant for another tracker. */
        return open_endpoints(client, options->endpoints, options->endpoint_count, &environment, error);
    }

    QVT_TRY(environment_read(&environment, error));
    const qvt_status status = open_by_environment(client, &environment, error);
    environment_free(&environment);
    return status;
}

qvt_status qvt_client_new(qvt_client **out, const qvt_client_options *options, qvt_error *error)
{
    qvt_error why;
    qvt_error_clear(&why);

    const int cancel_state = thread_disable_cancel();
    const qvt_status status = client_new(out, options, open_link, &why);
    thread_restore_cancel(cancel_state);

    return pass_or_log_error(options, "client not made", status, &why, error);
}
