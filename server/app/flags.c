/* Reads the settings from the file of --config, the environment and the command line, and writes the help.
 *
 * Each source looks its names up in flag_table.c, and flag_value.c reads the values. A later source replaces an
 * earlier one. The environment and the command line are read twice, because they name the file but must win over it.
 *
 * The first mistake ends the reading. The error names the flag, the variable, or the file and line. */
#include "server/app/flags.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/environment.h"
#include "base/minmax.h"
#include "base/secrets.h"
#include "base/trim.h"
#include "base/typos.h"
#include "base/utf8.h"
#include "server/app/flag_table.h"
#include "server/app/text_file.h"

extern char **environ;

enum { CONFIG_FILE_MAX = 1 << 20 };

/* How much of an unknown word an error repeats. The word may be a misplaced value of --store, so the error stops where
 * a password can begin. */
static int shown_len(const char *word)
{
    return (int)strcspn(word, ":=");
}

/* ---- the file of --config ---- */

struct config {
    const char *path;
    unsigned line;
    struct settings *settings;
    qvt_error *error;
};

static bool ends_blank(const char *text, const char *end)
{
    qvt_slice before = qvt_slice_make(text, (size_t)(end - text));
    return trim_blanks(before).len < before.len || before.len == 0;
}

/* # is no comment inside the quotes around a value. */
static void cut_comment(char *line)
{
    const char *equals = strchr(line, '=');
    const char *value = equals == NULL ? "" : equals + 1 + strspn(equals + 1, " \t");
    const char *end = NULL;
    if (*value == '"' || *value == '\'') {
        end = strchr(value + 1, *value);
    }

    for (char *at = line; *at != '\0'; at++) {
        bool is_quoted = end != NULL && at > value && at < end;
        if (*at == '#' && !is_quoted && ends_blank(line, at)) {
            *at = '\0';
            return;
        }
    }
}

static qvt_status set_flag(struct config *config, const struct flag *flag, char *value)
{
    uint32_t *first = &config->settings->config_lines[flag - flag_table];
    qvt_error fault;
    if (*first != 0) {
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL,
                             "%s:%u: \"%s\" is set twice, first on line %" PRIu32, config->path, config->line,
                             flag->name, *first);
    }
    *first = config->line;

    if (*value == '\0') {
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: \"%s\" needs a value (%s)%s",
                             config->path, config->line, flag->name, flag->value, flag_advice(flag));
    }

    if (flag_read(flag, value, config->settings, &fault) != QVT_OK) {
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: %s: %s", config->path, config->line,
                             flag->name, fault.message);
    }
    return QVT_OK;
}

/* A key may also be spelt like a variable: CACHE_TTL for cache-ttl. */
static const struct flag *find_key(const char *key)
{
    char name[FLAG_NAME_MAX];
    size_t len = strlen(key);
    if (len >= sizeof(name)) {
        return NULL;
    }

    for (size_t i = 0; i < len; i++) {
        name[i] = key[i] == '_' ? '-' : (char)tolower((unsigned char)key[i]);
    }
    return flag_find(name, len);
}

static qvt_status read_line(struct config *config, char *line)
{
    cut_comment(line);
    char *key = trim_value(line);
    if (*key == '\0' || *key == ';') {
        return QVT_OK;
    }

    char *equals = strchr(key, '=');
    if (equals == NULL) { /* The line is not repeated: it may hold a password. */
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: the line is not \"key = value\"",
                             config->path, config->line);
    }

    *equals = '\0';
    key = trim_value(key);
    const struct flag *flag = find_key(key);
    if (flag == NULL || strcmp(flag->name, "config") == 0) {
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: unknown key \"%.*s\"; see qvtd --help",
                             config->path, config->line, shown_len(key), key);
    }

    return set_flag(config, flag, trim_value(equals + 1));
}

static qvt_status read_lines(struct config *config, char *text)
{
    for (char *line = text; line != NULL;) {
        char *end = strchr(line, '\n');
        if (end != NULL) {
            *end++ = '\0';
        }
        config->line++;
        QVT_TRY(read_line(config, line));
        line = end;
    }
    return QVT_OK;
}

/* Reads the file's `key = value` lines into settings, which keeps the text that the values point into. A # begins a
 * comment at the start of a line and after a space, but not in quotes. So does a ; at the start of a line.
 *   INVALID_ARGUMENT  unknown key, key set twice, bad value, no UTF-8, too long: the message begins with FILE:LINE:
 *   UNAVAILABLE       the file cannot be read
 *   NO_MEMORY */
static qvt_status read_config_file(const char *path, struct settings *settings, qvt_error *error)
{
    struct config config = {.path = path, .settings = settings, .error = error};
    QVT_ASSERT(flag_count <= FLAG_TABLE_MAX && settings->config_text == NULL);
    QVT_TRY(text_file_read(path, CONFIG_FILE_MAX, &settings->config_text, error));
    return read_lines(&config, settings->config_text);
}

/* Where the message names the flag, or the text that it was set to; NULL: nowhere. */
static const char *find_mention(const char *message, const struct flag *flag, const struct settings *settings)
{
    char name[FLAG_NAME_MAX];
    char value[QVT_ERROR_MESSAGE_MAX];
    snprintf(name, sizeof(name), "--%s", flag->name);
    const char *at = strstr(message, name);
    if (at != NULL && at[strlen(name)] != '-' && !isalnum((unsigned char)at[strlen(name)])) {
        return at;
    }

    flag_print(flag, settings, value, sizeof(value));
    const char *path = strncmp(value, "sqlite:", strlen("sqlite:")) == 0 ? value + strlen("sqlite:") : value;
    if (!flag_is_text(flag) || *path == '\0') {
        return NULL;
    }
    return strstr(message, path);
}

void flags_locate_error(const struct settings *settings, qvt_error *error)
{
    const char *first = NULL;
    uint32_t line = 0;
    for (size_t i = 0; i < flag_count; i++) {
        if (settings->config_lines[i] == 0) {
            continue;
        }
        const char *at = find_mention(error->message, &flag_table[i], settings);
        if (at != NULL && (first == NULL || at < first)) {
            first = at;
            line = settings->config_lines[i];
        }
    }

    if (line > 0) {
        const qvt_error fault = *error;
        (void)qvt_error_set(error, fault.status, fault.reason, "%s:%" PRIu32 ": %s", settings->config, line,
                            fault.message);
    }
}

/* ---- the environment ---- */

/* Copies the text into the memory of settings, and trims it. NULL: out of memory. */
static char *copy_value(struct settings *settings, const char *text)
{
    char *copy = arena_copy_text(&settings->texts, qvt_slice_text(text));
    if (copy == NULL) {
        return NULL;
    }
    return trim_value(copy);
}

static qvt_status read_value(const struct flag *flag, const char *source, const char *text, struct settings *settings,
                             qvt_error *error)
{
    char *value = copy_value(settings, text);
    if (value == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    }

    if (flag_is_text(flag) && *value == '\0') {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s needs a value (%s)%s", source, flag->value,
                             flag_advice(flag));
    }

    qvt_error fault;
    if (flag_read(flag, value, settings, &fault) != QVT_OK) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s: %s", source, fault.message);
    }
    settings->config_lines[flag - flag_table] = 0;
    return QVT_OK;
}

static bool is_blank(const char *text)
{
    return trim_blanks(qvt_slice_text(text)).len == 0;
}

/* An empty variable counts as not set, because Compose passes one for each variable that its user left out. An empty
 * QVT_AUTH_FILE is refused, because its user would believe that the tracker is protected. */
static bool counts_as_set(const struct flag *flag, const char *text)
{
    return !is_blank(text) || *flag_advice(flag) != '\0';
}

static qvt_status read_environment(struct settings *settings, char *(*environment)(const char *), qvt_error *error)
{
    for (size_t i = 0; i < flag_count; i++) {
        char name[FLAG_NAME_MAX];
        flag_variable(&flag_table[i], name);
        const char *text = environment(name);
        if (text != NULL && counts_as_set(&flag_table[i], text)) {
            QVT_TRY(read_value(&flag_table[i], name, text, settings, error));
        }
    }
    return QVT_OK;
}

/* Whether some program of the project reads the variable. */
static bool is_known(qvt_slice name)
{
    char known[FLAG_NAME_MAX];
    for (size_t i = 0; i < flag_count; i++) {
        flag_variable(&flag_table[i], known);
        if (qvt_slice_equal(name, qvt_slice_text(known))) {
            return true;
        }
    }
    return environment_is_variable(name);
}

static qvt_slice name_of(const char *assignment)
{
    return qvt_slice_make(assignment, strcspn(assignment, "="));
}

static bool is_unknown(const char *assignment)
{
    return !is_known(name_of(assignment)) && !environment_is_service_link(assignment);
}

/* Whether the flag is about authentication, TLS or the store. The file of --config may have all of these. */
static bool protects_tracker(const struct flag *flag)
{
    static const char *const subjects[] = {"auth", "tls", "store", "redis", "config"};
    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++) {
        if (strstr(flag->name, subjects[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static qvt_status check_variable(const char *assignment, qvt_error *error)
{
    const qvt_slice name = name_of(assignment);
    const char *value = assignment[name.len] == '=' ? &assignment[name.len + 1] : "";
    for (const struct flag *flag = flag_table; flag < flag_table + flag_count; flag++) {
        char meant[FLAG_NAME_MAX];
        flag_variable(flag, meant);
        if (protects_tracker(flag) && typos_is_near_miss(name, meant) && counts_as_set(flag, value) &&
            is_unknown(assignment)) {
            return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                                 "the variable %s is unknown, and looks like %s: rename it to that, or unset it",
                                 UTF8_SHORT(name), meant);
        }
    }
    return QVT_OK;
}

qvt_status flags_check_variables(qvt_error *error)
{
    for (char **assignment = environ; *assignment != NULL; assignment++) {
        QVT_TRY(check_variable(*assignment, error));
    }
    return QVT_OK;
}

void flags_warn(const struct log *log)
{
    for (char **assignment = environ; *assignment != NULL; assignment++) {
        const qvt_slice name = name_of(*assignment);
        if (qvt_slice_starts_with(name, qvt_slice_text("QVT_")) && is_unknown(*assignment)) {
            log_write(log, LOG_WARN, "unknown variable is ignored", log_slice("name", name));
        }
    }
}

/* ---- the command line ---- */

/* Reads the flag at argv[*at] and leaves *at on its last word. is_given: which flags of the table were there before. */
static qvt_status read_flag(int argc, char *const *argv, int *at, bool *is_given, struct settings *settings,
                            qvt_error *error)
{
    const char *word = argv[*at];
    if (strncmp(word, "--", 2) != 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "unexpected argument \"%.*s\"; see qvtd --help",
                             shown_len(word), word);
    }

    const char *equals = strchr(word, '=');
    size_t len = equals == NULL ? strlen(word) : (size_t)(equals - word);
    const struct flag *flag = flag_find(word + 2, len - 2);
    if (flag == NULL) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "unknown flag %.*s; see qvtd --help", shown_len(word),
                             word);
    }

    if (is_given[flag - flag_table]) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "--%s is given twice", flag->name);
    }
    is_given[flag - flag_table] = true;

    char source[FLAG_NAME_MAX];
    snprintf(source, sizeof(source), "--%s", flag->name);
    if (equals != NULL) {
        return read_value(flag, source, equals + 1, settings, error);
    }
    if (flag->kind == FLAG_SWITCH) {
        return read_value(flag, source, "true", settings, error);
    }

    if (*at + 1 >= argc) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s needs a value (%s)%s", word, flag->value,
                             flag_advice(flag));
    }
    (*at)++;
    return read_value(flag, source, argv[*at], settings, error);
}

static enum flags_action find_action(int argc, char *const *argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            return FLAGS_HELP;
        }
        if (strcmp(argv[i], "--version") == 0) {
            return FLAGS_VERSION;
        }
    }
    return FLAGS_SERVE;
}

static qvt_status read_all_sources(struct settings *settings, int argc, char *const *argv,
                                   char *(*environment)(const char *name), qvt_error *error)
{
    /* The first round finds out which file to read. In the second, flags and variables replace what the file says. */
    for (int round = 0; round < 2; round++) {
        if (settings->config != NULL) {
            QVT_TRY(read_config_file(settings->config, settings, error));
        }
        QVT_TRY(read_environment(settings, environment, error));

        bool is_given[FLAG_TABLE_MAX] = {false};
        for (int at = 1; at < argc; at++) {
            QVT_TRY(read_flag(argc, argv, &at, is_given, settings, error));
        }
    }

    if (settings->api.limits.lease_min_ms > settings->api.limits.lease_max_ms) {
        qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "--min-lease-ttl is above --max-lease-ttl");
        flags_locate_error(settings, error);
        return QVT_INVALID_ARGUMENT;
    }
    return QVT_OK;
}

qvt_status flags_parse(struct settings *settings, int argc, char *const *argv, char *(*environment)(const char *name),
                       enum flags_action *action, qvt_error *error)
{
    *settings = settings_default;
    arena_init(&settings->texts, SIZE_MAX);

    *action = find_action(argc, argv);
    if (*action != FLAGS_SERVE) {
        return QVT_OK;
    }

    qvt_status status = read_all_sources(settings, argc, argv, environment, error);
    if (status != QVT_OK) {
        settings_deinit(settings);
    }
    return status;
}

void settings_deinit(struct settings *settings)
{
    free(settings->config_text);
    settings->config_text = NULL;
    arena_deinit(&settings->texts);
}

/* ---- the help ---- */

enum { HELP_WIDTH = 100, HELP_INDENT = 32, HELP_GAP = 2 };

static const char HELP_INTRO[] =
    "usage: qvtd [--FLAG VALUE]...\n"
    "\n"
    "The server of the version tracker. It knows which silo can serve which actor type at which version.\n"
    "It serves gRPC on one port, and HTTP with JSON on another; GET /openapi.json describes the HTTP\n"
    "interface. When it serves, it prints `ready grpc=ADDR:PORT http=ADDR:PORT` on stdout. It logs on\n"
    "stderr. SIGTERM and SIGINT stop it: open calls end, and the exit code is 0. If a setting is wrong,\n"
    "the code is 78; if qvtd cannot start for another reason, it is 2.\n"
    "\n"
    "Each flag is also an environment variable (--log-level is QVT_LOG_LEVEL), and a line\n"
    "(log-level = debug) of the file that --config names. Flags win over variables, and variables over\n"
    "the file. An empty variable counts as not set, but an empty QVT_AUTH_FILE is refused.\n"
    "Defaults are in brackets.\n";

static const char HELP_EXAMPLES[] =
    "\n"
    "try:\n"
    "  curl -X POST localhost:7080/v1/silos -d '{\"silo\": {\"siloId\": \"silo-1\", \"address\": \"10.0.0.1\",\n"
    "       \"port\": 9000, \"actorTypeVersions\": {\"Order\": {\"version\": \"1.2.0\"}}}}'\n"
    "  curl 'localhost:7080/v1/actor-types/Order/compatible-silos?version=1.2.0'\n";

/* Prints the text, indented and wrapped. The line has `column` characters so far. Returns the new column. */
static int print_wrapped(FILE *out, int column, const char *text)
{
    while (*text != '\0') {
        int len = (int)strcspn(text, " ");
        if (column + 1 + len > HELP_WIDTH) {
            fputc('\n', out);
            column = 0;
        }

        int blanks = max_int(HELP_INDENT - column, 1);
        fprintf(out, "%*s%.*s", blanks, "", len, text);
        column += blanks + len;

        text += len;
        text += strspn(text, " ");
    }
    return column;
}

/* placeholder and default_value may be "". tools/packaging/man/make.sh parses this layout. */
static void print_flag_help(FILE *out, const char *name, const char *placeholder, const char *help,
                            const char *default_value)
{
    int column = fprintf(out, "  --%s%s%s", name, *placeholder == '\0' ? "" : " ", placeholder);
    if (column + HELP_GAP > HELP_INDENT) {
        fputc('\n', out);
        column = 0;
    }

    column = print_wrapped(out, column, help);
    if (*default_value != '\0') {
        char bracketed[FLAG_NAME_MAX + 2];
        snprintf(bracketed, sizeof(bracketed), "[%s]", default_value);
        print_wrapped(out, column, bracketed);
    }
    fputc('\n', out);
}

void flags_help(FILE *out)
{
    fputs(HELP_INTRO, out);

    for (size_t i = 0; i < flag_count; i++) {
        const struct flag *flag = &flag_table[i];
        const char *heading = flag_heading(flag);
        if (heading != NULL) {
            fprintf(out, "\n%s:\n", heading);
        }

        char default_value[FLAG_NAME_MAX];
        flag_print(flag, &settings_default, default_value, sizeof(default_value));
        print_flag_help(out, flag->name, flag->value, flag->help, default_value);
    }

    fputs("\nAbout qvtd:\n", out);
    print_flag_help(out, "help", "", "this text", "");
    print_flag_help(out, "version", "", "the version", "");

    fputs(HELP_EXAMPLES, out);
}
