/* The rules of no_proxy differ between versions of curl. So only curl can say whether it has used a proxy. */
#include "qvtctl/release/trial/curl_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/utf8.h"
#include "qvtctl/cli/command.h"

/* A password may have any character, so all text up to the last @ is left out. */
static void read_proxy(struct curl_log *log, const char *line)
{
    char variable[16];
    if (sscanf(line, "* Uses proxy env variable %15s", variable) != 1 || strcasecmp(variable, "no_proxy") == 0) {
        return;
    }

    const char *url = command_or_empty(getenv(variable));
    const char *colon = url + strcspn(url, ":@");
    const char *authority = url;
    if (strncmp(colon, "://", strlen("://")) == 0) {
        authority = colon + strlen("://");
    }

    const char *at = strrchr(authority, '@');
    const char *host = at != NULL ? at + 1 : authority;
    char text[CURL_LOG_LINE_MAX];
    (void)utf8_format(text, sizeof text, "%s=%.*s%s", variable, (int)(authority - url), url, host);
    utf8_show(qvt_slice_text(text), UTF8_ONE_LINE, log->proxy, sizeof log->proxy);
}

static void read_error(struct curl_log *log, const char *line)
{
    if (strncmp(line, "curl", strlen("curl")) != 0) {
        return;
    }

    /* These errors quote the proxy's URL with its credentials. */
    if (strstr(line, "Unsupported proxy") != NULL) {
        line = "curl cannot use the proxy's URL";
    }
    (void)utf8_format(log->error, sizeof log->error, "%.*s", (int)strcspn(line, "\n"), line);
}

struct curl_log curl_log_read(int file)
{
    FILE *stream = fdopen(file, "r");
    if (stream == NULL || fseek(stream, 0, SEEK_SET) != 0) {
        command_end_without_memory();
    }

    struct curl_log log = {.error = ""};
    char *line = NULL;
    size_t size = 0;
    while (log.error[0] == '\0' && getline(&line, &size, stream) > 0) {
        read_proxy(&log, line);
        read_error(&log, line);
    }

    free(line);
    (void)fclose(stream);
    return log;
}
