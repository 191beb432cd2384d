#include "qvtctl/cli/own_advice.h"

#include <string.h>

#include "base/shell_word.h"

static const char *cluster = "";
static const char *argument = "";
static const char *reach_flags = "";

/* `inherited` is what the setting would be without the flag. Fails with NO_MEMORY. */
static qvt_status add_reach_flag(struct buf *out, const char *flag, const char *value, const char *inherited)
{
    if (value == NULL || (inherited != NULL && strcmp(value, inherited) == 0)) {
        return QVT_OK;
    }
    QVT_TRY(buf_printf(out, " %s", flag));
    return shell_word_append(out, qvt_slice_text(value));
}

static qvt_status collect_reach_flags(struct buf *out, const struct settings *settings)
{
    const struct environment *environment = settings->environment;
    QVT_TRY(add_reach_flag(out, "--endpoint", settings->endpoints,
                           environment->endpoints != NULL ? environment->endpoints : "127.0.0.1:7070"));
    QVT_TRY(add_reach_flag(out, "--token-file", settings->token_file, NULL));
    QVT_TRY(add_reach_flag(out, "--tls-ca", settings->tls_ca, environment->tls_ca));
    QVT_TRY(add_reach_flag(out, "--tls-cert", settings->tls_cert, environment->tls_cert));
    QVT_TRY(add_reach_flag(out, "--tls-key", settings->tls_key, environment->tls_key));
    QVT_TRY(add_reach_flag(out, "--tls-server-name", settings->tls_server_name, environment->tls_server_name));

    if ((bool)settings->tls == environment->tls) {
        return QVT_OK;
    }
    return buf_append_text(out, settings->tls ? " --tls" : " --tls=false");
}

void own_advice_begin(const struct invocation *invocation)
{
    cluster = invocation->settings->cluster;
    argument = command_or_empty(invocation->argument);

    struct buf flags = BUF_INIT;
    if (collect_reach_flags(&flags, invocation->settings) != QVT_OK || buf_append_byte(&flags, '\0') != QVT_OK) {
        command_end_without_memory();
    }
    reach_flags = memcpy(command_alloc(invocation->memory, flags.len), flags.data, flags.len);
    buf_deinit(&flags);
}

const char *own_advice_reach_flags(void)
{
    return reach_flags;
}

const char *own_advice_cluster(void)
{
    return cluster;
}

qvt_slice own_advice_argument(void)
{
    return qvt_slice_text(argument);
}

const char *own_advice_format(struct advice advice, struct advice_text *room)
{
    const char *own_flags = advice.more_flags != NULL ? advice.more_flags : "";
    struct buf flags = BUF_INIT;
    if (buf_printf(&flags, "%s%s", own_flags, reach_flags) != QVT_OK || buf_append_byte(&flags, '\0') != QVT_OK) {
        command_end_without_memory();
    }

    advice.more_flags = (const char *)flags.data;
    const char *text = advice_format(&advice, cluster, room);
    buf_deinit(&flags);
    return text;
}
