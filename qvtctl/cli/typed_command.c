#include "qvtctl/cli/typed_command.h"

#include <string.h>

static const struct flag_parse *typed;

void typed_command_begin(const struct flag_parse *parse)
{
    typed = parse;
}

static bool may_have_secret(const struct typed_part *part)
{
    const char *placeholder = part->flag->value;
    return strstr(placeholder, "URL") != NULL || strstr(placeholder, "COMMAND") != NULL ||
           (strstr(part->text, "://") != NULL && strchr(part->text, '@') != NULL);
}

static void add_part(struct shell_line *line, const struct typed_part *part)
{
    if (part->flag == NULL) {
        shell_line_add_word(line, part->text);
        return;
    }

    shell_line_add_word(line, part->flag->name);
    if (part->flag->value != NULL) {
        shell_line_add_word(line, may_have_secret(part) ? part->flag->value : part->text);
    } else if (part->text != NULL) {
        shell_line_add_text(line, "=");
        shell_line_add_text(line, part->text);
    }
}

static bool ends_flags(const struct typed_part *part)
{
    return part->flag == NULL && strcmp(part->text, "--") == 0;
}

static bool is_flag_called(const struct typed_part *part, const char *name)
{
    return part->flag != NULL && name != NULL && strcmp(part->flag->name, name) == 0;
}

const char *typed_command_with_value(const char *flag, const char *value)
{
    struct shell_line line = {.memory = typed->memory};
    shell_line_add_text(&line, "`qvtctl");

    size_t i = 0;
    for (; i < typed->typed_count && !ends_flags(&typed->typed[i]); i++) {
        if (!is_flag_called(&typed->typed[i], flag)) {
            add_part(&line, &typed->typed[i]);
        }
    }
    if (flag != NULL) {
        shell_line_add_word(&line, flag);
    }
    if (value != NULL) {
        shell_line_add_word(&line, value);
    }
    for (; i < typed->typed_count; i++) {
        add_part(&line, &typed->typed[i]);
    }

    shell_line_add_text(&line, typed->program != NULL ? " -- PROGRAM`" : "`");
    return line.text;
}

const char *typed_command_with(const char *added_switch)
{
    return typed_command_with_value(added_switch, NULL);
}

void typed_command_copy_flag(struct shell_line *line, const char *flag)
{
    for (size_t i = 0; i < typed->typed_count; i++) {
        if (is_flag_called(&typed->typed[i], flag)) {
            add_part(line, &typed->typed[i]);
        }
    }
}
