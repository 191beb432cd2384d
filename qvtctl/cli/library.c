#include "qvtctl/cli/library.h"

#include <string.h>

#include "base/check.h"
#include "base/entropy.h"
#include "base/secrets.h"
#include "base/trim.h"
#include "client/lib/core/plain_token.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/request.h"
#include "rules/cluster_name.h"

static void read_endpoints(qvt_client_options *options, struct arena *memory, const char *list)
{
    const size_t most = strlen(list) / 2 + 1;
    const char **endpoints = command_alloc(memory, most * sizeof *endpoints);
    options->endpoint_count = trim_list(request_copy_text(memory, list), endpoints, most);
    options->endpoints = endpoints;
}

/* libqvt would find the same faults, but only after a proxy has begun to change HAProxy. */
static qvt_status check_token(const qvt_client_options *options, const struct settings *settings, qvt_error *error)
{
    char header[AUTHORIZATION_MAX];
    QVT_TRY(environment_authorize(header, settings->environment, NULL, settings->token_file, error));
    const bool has_token = header[0] != '\0';
    secrets_wipe(header, sizeof header);

    if (!has_token || command_uses_tls(settings)) {
        return QVT_OK;
    }
    return plain_token_check(options->endpoints, options->endpoint_count, "QVT_CLIENT_TLS_CA", error);
}

enum exit_code library_options(qvt_client_options *out, const struct invocation *invocation)
{
    const struct settings *settings = invocation->settings;
    qvt_error error;

    *out = (qvt_client_options)QVT_CLIENT_OPTIONS_INIT;
    read_endpoints(out, invocation->memory, settings->endpoints);
    if (out->endpoint_count == 0) {
        return report(EXIT_USAGE, "--endpoint is empty");
    }
    if (command_check_endpoints(settings, &error) != QVT_OK || check_token(out, settings, &error) != QVT_OK) {
        (void)report_error(&error);
        return EXIT_USAGE;
    }

    if (entropy_check_system(&error) != QVT_OK) {
        return report(EXIT_USAGE, "%s", error.message);
    }

    out->cluster = cluster_name_or_default(settings->cluster); /* libqvt would replace an empty name by QVT_CLUSTER */
    out->without_local_tracker = true;
    out->default_timeout_ms = command_milliseconds(settings->timeout, 0);
    out->token_file = settings->token_file != NULL ? settings->token_file : settings->environment->token_file;
    out->token = out->token_file == NULL ? settings->environment->token : NULL;

    out->tls = settings->tls;
    out->tls_authority_file = settings->tls_ca;
    out->tls_certificate_file = settings->tls_cert;
    out->tls_key_file = settings->tls_key;
    out->tls_server_name = settings->tls_server_name;
    return EXIT_DONE;
}

qvt_status library_check_options(const qvt_client_options *options, qvt_error *error)
{
    qvt_client *client;
    QVT_TRY(qvt_client_new(&client, options, error));
    qvt_client_free(client);
    return QVT_OK;
}
