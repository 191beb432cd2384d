#include "client/cli/flags.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "client/cli/command.h"
#include "client/cli/nearest.h"
#include "client/cli/request.h"
#include "client/cli/value.h"

static bool is_named(const char *known, const char *name, size_t len)
{
    return known != NULL && strlen(known) == len && memcmp(known, name, len) == 0;
}

const struct flag *flags_find(const struct flag *flags, const char *name, size_t len)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (is_named(flags->name, name, len) || is_named(flags->short_name, name, len)) {
            return flags;
        }
    }
    return NULL;
}

bool flags_fail(struct flag_parse *parse, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    char text[2 * sizeof parse->error];
    vsnprintf(text, sizeof text, format, list);
    utf8_show(qvt_slice_text(text), UTF8_ONE_LINE, parse->error, sizeof parse->error);
    va_end(list);
    return false;
}

/* Cuts the text behind its first actor type. Returns the rest, or NULL at the end. The names of generic types have commas
 * too, but only in brackets. */
static char *cut_type(char *text)
{
    int depth = 0;
    for (; *text != '\0'; text++) {
        depth += strchr("[(<", *text) != NULL ? 1 : strchr("])>", *text) != NULL ? -1 : 0;
        if (*text == ',' && depth <= 0) {
            *text = '\0';
            return text + 1 + strspn(text + 1, " ");
        }
    }
    return NULL;
}

struct flag_given {
    const struct flag *flag;
    struct flag_given *next;
};

/* False: it was given before. */
static bool note_given(struct flag_parse *parse, const struct flag *flag)
{
    for (const struct flag_given *given = parse->given; given != NULL; given = given->next) {
        if (given->flag == flag) {
            return flags_fail(parse, "%s is given twice", flag->name);
        }
    }
    struct flag_given *now = command_alloc(parse->memory, sizeof *now);
    *now = (struct flag_given){flag, parse->given};
    parse->given = now;
    return true;
}

static bool set(struct flag_parse *parse, const struct flag *flag, void *options, char *text)
{
    char *rest = flag->takes_types ? cut_type(text) : NULL;
    if (rest != NULL) {
        return set(parse, flag, options, text) && set(parse, flag, options, rest);
    }
    struct place place = {flag->type, &google__protobuf__duration__descriptor, (char *)options + flag->offset, 0,
                          false};
    if (flag->field != NULL) {
        place = place_of(parse->memory, parse->request, flag->field);
    }
    return (place.is_repeated || note_given(parse, flag)) && value_read(parse, flag, place, text);
}

static const struct flag *find(const struct flag_parse *parse, const char *name, size_t len, void **options)
{
    for (size_t i = 0; i < FLAG_TABLES; i++) {
        const struct flag *flag = flags_find(parse->tables[i].flags, name, len);
        if (flag != NULL) {
            *options = parse->tables[i].options;
            return flag;
        }
    }
    return NULL;
}

/* Takes a flag with its value, which may be the next argument. Returns how many arguments it took; 0: failed. */
static int take(struct flag_parse *parse, int left, char **argv)
{
    char *word = argv[0];
    size_t len = word[1] == '-' ? strcspn(word, "=") : 2;
    char *attached = word[len] == '\0' ? NULL : word + len + (word[len] == '=' ? 1 : 0); /* --output=x, -o=x, -ox */
    void *options = NULL;
    const struct flag *flag = find(parse, word, len, &options);
    if (flag == NULL) {
        /* Its value is not repeated: it may be a password. */
        len = strcspn(word, "=");
        const struct flag *nearest = nearest_flag(parse, word, len);
        return nearest != NULL ? flags_fail(parse, "unknown flag '%s'; did you mean %s?",
                                            UTF8_SHORT(qvt_slice_make(word, len)), nearest->name)
                               : flags_fail(parse, "unknown flag '%s'", UTF8_SHORT(qvt_slice_make(word, len)));
    }
    if (flag->value == NULL && attached != NULL && flag->field == NULL) {
        return flags_fail(parse, "%s takes no value", flag->name);
    }
    if (flag->value != NULL && attached == NULL && left < 2) {
        return flags_fail(parse, "%s needs a value: %s", flag->name, flag->value);
    }
    int taken = flag->value == NULL || attached != NULL ? 1 : 2;
    return set(parse, flag, options, taken == 2 ? argv[1] : attached) ? taken : 0;
}

bool flags_parse(struct flag_parse *parse, int argc, char **argv)
{
    bool only_arguments = false;
    int taken = 1;
    for (int i = 0; i < argc && taken > 0; i += taken) {
        char *word = argv[i];
        taken = 1;
        if (only_arguments || word[0] != '-' || word[1] == '\0') {
            parse->arguments[parse->argument_count++] = word;
        } else if (strcmp(word, "--") == 0) {
            only_arguments = true;
        } else if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            parse->wants_help = true;
        } else {
            taken = take(parse, argc - i, &argv[i]);
        }
    }
    return taken > 0;
}

/* "-o, --output table|json"; returns how long it is. */
static int describe(const struct flag *flag, char *out, size_t cap)
{
    return snprintf(out, cap, "%s%s%s%s%s", flag->short_name != NULL ? flag->short_name : "",
                    flag->short_name != NULL ? ", " : "", flag->name, flag->value != NULL ? " " : "",
                    flag->value != NULL ? flag->value : "");
}

void flags_help(const struct flag *flags, FILE *out)
{
    char text[128];
    int widest = 0;
    for (const struct flag *flag = flags; flag->name != NULL; flag++) {
        int width = describe(flag, text, sizeof text);
        widest = width > widest ? width : widest;
    }
    for (const struct flag *flag = flags; flag->name != NULL; flag++) {
        describe(flag, text, sizeof text);
        fprintf(out, "  %-*s  %s\n", widest, text, flag->help);
    }
}
