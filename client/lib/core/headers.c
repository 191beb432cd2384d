#include "client/lib/core/headers.h"

#include <stdlib.h>
#include <string.h>

#include "base/file_stamp.h"
#include "base/secrets.h"

static uint64_t stamp_token_file(const struct headers *headers)
{
    const char *path = headers->token_file;
    return file_stamp(&path, 1);
}

qvt_status headers_init(struct headers *headers, const struct environment *environment, const char *token,
                        const char *file, qvt_error *error)
{
    if (file == NULL) {
        file = environment->token_file;
    }
    if (token == NULL && file != NULL) {
        headers->token_file = file_stamp_keep_path(file);
        if (headers->token_file == NULL) {
            return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for a client");
        }
    }

    headers->stamp = stamp_token_file(headers);
    return environment_authorize(headers->authorization, environment, token, file, error);
}

static void renew_token(struct headers *headers)
{
    uint64_t stamp = stamp_token_file(headers);
    if (stamp == headers->stamp) {
        return;
    }

    const struct environment only_file = {.token_file = headers->token_file};
    char renewed[AUTHORIZATION_MAX] = "";
    if (environment_authorize(renewed, &only_file, NULL, NULL, NULL) == QVT_OK) {
        memcpy(headers->authorization, renewed, sizeof renewed);
        headers->stamp = stamp;
    }
    secrets_wipe(renewed, sizeof renewed);
}

static void add_header(struct headers *headers, size_t *count, const char *name, const char *value)
{
    if (value[0] != '\0') {
        headers->entries[(*count)++] = (qvt_rpc_metadata_entry){qvt_slice_text(name), qvt_slice_text(value)};
    }
}

qvt_rpc_metadata headers_for_call(struct headers *headers, const struct trace *trace)
{
    size_t count = 0;
    renew_token(headers);
    add_header(headers, &count, "authorization", headers->authorization);
    add_header(headers, &count, TRACE_HEADER, trace == NULL ? "" : trace->parent);
    return (qvt_rpc_metadata){headers->entries, count};
}

void headers_deinit(struct headers *headers)
{
    secrets_wipe(headers->authorization, sizeof headers->authorization);
    free(headers->token_file);
}
