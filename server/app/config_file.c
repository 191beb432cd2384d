#include "server/app/config_file.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/trim.h"
#include "server/app/flag_table.h"
#include "server/app/text_file.h"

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
    const char *end = *value == '"' || *value == '\'' ? strchr(value + 1, *value) : NULL;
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

/* Variables write CACHE_TTL for cache-ttl. */
static const struct flag *find_key(const char *key)
{
    char name[FLAG_NAME_MAX];
    size_t len = strlen(key);
    for (size_t i = 0; i < len && len < sizeof(name); i++) {
        name[i] = key[i] == '_' ? '-' : (char)tolower((unsigned char)key[i]);
    }
    return len < sizeof(name) ? flag_find(name, len) : NULL;
}

static qvt_status read_line(struct config *config, char *line)
{
    cut_comment(line);
    char *key = trim_value(line);
    if (*key == '\0') {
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
        return qvt_error_set(config->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: unknown key \"%s\"; see qvtd --help",
                             config->path, config->line, key);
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

qvt_status config_file_read(const char *path, struct settings *settings, qvt_error *error)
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
    return flag_is_text(flag) && *path != '\0' ? strstr(message, path) : NULL;
}

void config_file_locate(const struct settings *settings, qvt_error *error)
{
    const char *first = NULL;
    uint32_t line = 0;
    for (size_t i = 0; i < flag_count; i++) {
        const char *at = settings->config_lines[i] == 0 ? NULL : find_mention(error->message, &flag_table[i], settings);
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
