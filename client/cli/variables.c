#include "client/cli/variables.h"

#include <stdio.h>

#include "base/check.h"

static void warn_of_unknown(void)
{
    qvt_slice name;
    for (size_t cursor = 0; environment_next_misspelt(&cursor, &name);) {
        fprintf(stderr, "qvtctl: warning: unknown variable %.*s is ignored\n", (int)name.len, (const char *)name.data);
    }
}

qvt_status variables_read(struct environment *environment, struct settings *settings, qvt_error *error)
{
    warn_of_unknown();
    QVT_TRY(environment_read(environment, error));
    settings->environment = environment;
    settings->endpoints = environment->endpoints != NULL ? environment->endpoints : settings->endpoints;
    settings->tls = environment->tls;
    settings->tls_ca = environment->tls_ca;
    settings->tls_cert = environment->tls_cert;
    settings->tls_key = environment->tls_key;
    settings->tls_server_name = environment->tls_server_name;
    return QVT_OK;
}
