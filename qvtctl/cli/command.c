#include "qvtctl/cli/command.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mistyped_variables.h"

const struct flag command_shared_flags[] = {
    {"--endpoint", "ADDR:PORT", "the tracker's address, or several with commas ($QVT_ENDPOINTS, else 127.0.0.1:7070)",
     OPTION(STRING, struct settings, endpoints)},
    {"--cluster", "CLUSTER", "the name of the cluster ($QVT_CLUSTER, else \"default\")",
     OPTION(STRING, struct settings, cluster)},
    {"--output", "table|wide|name|json|yaml",
     "how to print the answer (table); wide: more columns; name: only names; json, yaml: every field",
     OPTION(STRING, struct settings, output), .short_name = "-o"},
    {"--timeout", "DURATION", "how long to wait for each answer of the tracker (5s)",
     OPTION(MESSAGE, struct settings, timeout)},
    {"--tls", NULL, "use TLS ($QVT_CLIENT_TLS=true); each --tls- flag below turns it on too",
     OPTION(BOOL, struct settings, tls)},
    {"--tls-ca", "FILE",
     "the authorities that may sign the tracker's certificate ($QVT_CLIENT_TLS_CA, else those of the system)",
     OPTION(STRING, struct settings, tls_ca)},
    {"--tls-cert", "FILE", "the certificate to show to the tracker ($QVT_CLIENT_TLS_CERT)",
     OPTION(STRING, struct settings, tls_cert)},
    {"--tls-key", "FILE", "the private key of --tls-cert ($QVT_CLIENT_TLS_KEY)",
     OPTION(STRING, struct settings, tls_key)},
    {"--tls-server-name", "NAME",
     "the name in the tracker's certificate ($QVT_CLIENT_TLS_SERVER_NAME, else the endpoint's host)",
     OPTION(STRING, struct settings, tls_server_name)},
    {"--token-file", "FILE", "a file whose first line is your token ($QVT_TOKEN_FILE; $QVT_TOKEN has the token itself)",
     OPTION(STRING, struct settings, token_file)},
    {.name = NULL},
};

const struct flag command_list_flags[] = {
    {"--sort-by", "COLUMN", "sort the table by this column, such as address", OPTION(STRING, struct settings, sort_by)},
    {"--watch", NULL, "show the list again when the cluster changes, until you interrupt the command",
     OPTION(BOOL, struct settings, watch), .short_name = "-w"},
    {"--fail-empty", NULL, "end with exit code 3 if the list is empty", OPTION(BOOL, struct settings, fail_empty)},
    {.name = NULL},
};

const struct flag command_audit_flags[] = {AUDIT_FLAGS, {.name = NULL}};

bool command_is_list(const struct command *command)
{
    return command->rpc.list != NULL && command->rpc.show != NULL;
}

bool command_uses_tls(const struct settings *settings)
{
    return settings->tls || settings->tls_ca != NULL || settings->tls_cert != NULL || settings->tls_key != NULL ||
           settings->tls_server_name != NULL;
}

qvt_status command_check_endpoints(const struct settings *settings, qvt_error *error)
{
    return settings->has_endpoints ? QVT_OK : mistyped_variables_check_endpoints(error);
}

uint32_t command_milliseconds(const Google__Protobuf__Duration *duration, uint32_t otherwise)
{
    return duration != NULL ? (uint32_t)(duration->seconds * 1000 + duration->nanos / 1000000) : otherwise;
}

char *command_or_empty(char *text)
{
    static char empty[] = "";
    return text != NULL ? text : empty;
}

void command_end_without_memory(void)
{
    fputs("qvtctl: out of memory\n", stderr);
    exit(EXIT_REFUSED);
}

void *command_alloc(struct arena *arena, size_t size)
{
    void *memory = arena_alloc(arena, size);
    if (memory == NULL) {
        command_end_without_memory();
    }
    return memset(memory, 0, size);
}
