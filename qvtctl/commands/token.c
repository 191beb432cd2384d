/* qvtctl token new */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/secrets.h"
#include "qvtctl/cli/output/json.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/commands/all.h"
#include "credentials/credentials.h"
#include "rules/cluster_name.h"

enum { LINE_MAX_BYTES = 8192 };

struct options {
    char *name;
    char *role;
    char *silos;
    char *types;
    char *services;
};

static const struct flag flags[] = {
    {"--name", "NAME", "the name of the credential, which the history shows", OPTION(STRING, struct options, name)},
    {"--role", "ROLE", "what the token allows: proxy, reader, silo, deployer or admin",
     OPTION(STRING, struct options, role)},
    {"--silos", "PATTERNS", "patterns of the silo ids it may use or drain, such as orders-*, with commas",
     OPTION(STRING, struct options, silos)},
    {"--types", "PATTERNS",
     "patterns of the actor types it may offer, route or roll out (all), such as Order*, with commas",
     OPTION(STRING, struct options, types)},
    {"--services", "PATTERNS", "patterns of the services it may name, route or roll out, such as orders*, with commas",
     OPTION(STRING, struct options, services)},
    {.name = NULL},
};

static bool write_line(char out[LINE_MAX_BYTES], const struct settings *settings, const struct options *options,
                       const struct token_record *record)
{
    char text[TOKEN_RECORD_LEN + 1];
    token_record_format(text, record);

    const char *cluster = cluster_name_or_default(settings->cluster);
    const char *silos = options->silos;
    const char *types = options->types;
    const char *services = options->services;
    int len = snprintf(out, LINE_MAX_BYTES, "%s %s clusters=%s%s%s%s%s%s%s token=%s", options->name, options->role,
                       cluster, silos == NULL ? "" : " silos=", silos == NULL ? "" : silos,
                       types == NULL ? "" : " types=", types == NULL ? "" : types,
                       services == NULL ? "" : " services=", services == NULL ? "" : services, text);
    return len < LINE_MAX_BYTES;
}

/* Reads the line with the server's own parser, so that nothing is printed that the server would refuse. */
static qvt_status check_line(const char *line, const struct options *options, qvt_error *error)
{
    struct credentials *credentials = NULL;
    char *text = strdup(line);
    if (text == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }
    if (strpbrk(line, "\n#") != NULL || strchr(options->name, ' ') != NULL) {
        free(text);
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "names and lists are without blanks, # and line ends");
    }

    QVT_TRY(credentials_parse(&credentials, "the line", text, error));
    credentials_free(credentials);
    return QVT_OK;
}

static enum exit_code print(const struct settings *settings, const struct token *token, const char *line)
{
    char text[TOKEN_TEXT_LEN + 1];
    enum exit_code code = EXIT_DONE;
    token_format(text, token);

    if (settings->json) {
        const char *pairs[] = {"token", text, "line", line, NULL};
        code = json_output_texts(pairs);
    } else {
        printf("token %s\nline  %s\n", text, line);
    }
    secrets_wipe(text, sizeof(text));
    return code;
}

static enum exit_code run(const struct invocation *invocation)
{
    const struct options *options = invocation->options;
    struct token token;
    struct token_record record;
    char line[LINE_MAX_BYTES];
    qvt_error error;

    if (options->name == NULL || options->role == NULL) {
        return report(EXIT_USAGE, "--name and --role are needed (qvtctl token new --help)");
    }
    if (strcmp(options->role, "silo") == 0 && options->silos == NULL) {
        return report(EXIT_USAGE, "the role silo needs --silos with patterns of silo ids, such as 'orders-*'");
    }

    token_make(&token, entropy_system());
    if (token_record_make(&record, &token, entropy_system()) != QVT_OK) {
        return report(EXIT_REFUSED, "the token cannot be hashed");
    }

    if (!write_line(line, invocation->settings, options, &record)) {
        return report(EXIT_USAGE, "the line is too long");
    }
    if (check_line(line, options, &error) != QVT_OK) {
        return report(EXIT_USAGE, "%s", error.message);
    }

    enum exit_code code = print(invocation->settings, &token, line);
    token_wipe(&token);
    return code;
}

const struct command command_token_new = {
    .words = "token new",
    .argument = "",
    .summary = "Make a token, and the line of --auth-file for it",
    .details = "qvtctl makes the token without asking a tracker, prints it once, and stores it nowhere. It also prints "
               "a line with the\n"
               "salted digest of the token. Put this line into the --auth-file of qvtd, which reads it again. "
               "--cluster names the\n"
               "clusters of the token, several with commas, or '*' for all.\n",
    .flags = flags,
    .options_size = sizeof(struct options),
    .run = run,
};
