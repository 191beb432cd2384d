/* Parses a command line by tables of flags.
 *
 * Each word is an argument, or a flag that one of the tables has. The type of the flag's field decides how its value
 * is read. The value goes into the request or into a struct of options. Parsing stops at the first unknown flag,
 * missing or wrong value, or flag that is given twice with different values, and parse->error says why. */
#include "qvtctl/cli/flags.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/amount.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/typos.h"
#include "base/utf8.h"
#include "qvtctl/cli/command.h"
#include "qvtctl/cli/label_flag.h"
#include "qvtctl/cli/output/show.h"
#include "qvtctl/cli/request.h"
#include "json/value.h"
#include "rules/semver.h"

/* ---- values ---- */

static const char digits[] = "0123456789";

static bool read_number(struct flag_parse *parse, const struct flag *flag, const char *text, uint64_t most,
                        uint64_t *out)
{
    uint64_t max = flag->max != 0 ? flag->max : most;
    size_t len = strspn(text, digits);

    errno = 0;
    *out = strtoull(text, NULL, 10);
    if (len > 0 && text[len] == '\0' && errno == 0 && *out <= max) {
        return true;
    }
    return flags_fail(parse, "%s: '%s' is not a number from 0 to %" PRIu64, flag->name, UTF8_SHORT_TEXT(text), max);
}

/* "12", "12.5" or ".5", without a sign or an exponent. A flag whose value is a PERCENT also takes "12%" and "12 %". */
static bool read_decimal(struct flag_parse *parse, const struct flag *flag, const char *text, double *out)
{
    size_t whole = strspn(text, digits);
    size_t fraction = text[whole] == '.' ? strspn(text + whole + 1, digits) : 0;
    const char *rest = text + whole + (fraction > 0 ? fraction + 1 : 0);
    bool is_percent = strcmp(flag->value, "PERCENT") == 0 && strcmp(rest + strspn(rest, " "), "%") == 0;

    *out = strtod(text, NULL);
    if (rest > text && (*rest == '\0' || is_percent)) {
        return true;
    }
    return flags_fail(parse, "%s: '%s' is not a number such as 12 or 12.5", flag->name, UTF8_SHORT_TEXT(text));
}

static bool read_duration(struct flag_parse *parse, const struct flag *flag, const char *text,
                          Google__Protobuf__Duration **out)
{
    uint64_t ms;
    if (!amount_read_duration(text, &ms)) {
        return flags_fail(parse, "%s: '%s' is not " AMOUNT_DURATION, flag->name, UTF8_SHORT_TEXT(text));
    }

    /* A duration without a unit is in seconds, but people think of latencies in milliseconds. */
    if (strstr(flag->name, "latency") != NULL && ms > 0 && strspn(text, "0123456789.") == strlen(text)) {
        return flags_fail(parse, "%s: '%s' needs a unit, as in 50ms", flag->name, UTF8_SHORT_TEXT(text));
    }
    if (ms == 0 && !flag->takes_no_time) {
        return flags_fail(parse, "%s must be longer than 0; leave the flag out for the default", flag->name);
    }
    if (ms > UINT32_MAX) {
        return flags_fail(parse, "%s: '%s' is longer than 49 days", flag->name, UTF8_SHORT_TEXT(text));
    }

    *out = request_new_duration(parse->memory, ms);
    return true;
}

static bool read_enum(struct flag_parse *parse, const struct flag *flag, const ProtobufCEnumDescriptor *type,
                      const char *text, int *out)
{
    char names[128], room[12];
    size_t len = 0;
    /* The first value stands for "not given". */
    for (unsigned i = 1; i < type->n_values; i++) {
        const char *name = show_enum(type, type->values[i].value, room);
        if (strcasecmp(text, name) == 0) {
            *out = type->values[i].value;
            return true;
        }
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", i > 1 ? ", " : "", name);
        QVT_ASSERT(len < sizeof names);
    }

    parse->says_values = true;
    return flags_fail(parse, "%s: '%s' is not one of %s", flag->name, UTF8_SHORT_TEXT(text), names);
}

/* Removes 'v' and leading zeros, because messages have versions in their plain form. Returns the text itself if nothing
 * has to be removed, or if it is not a version. */
static char *plain_version(struct arena *memory, char *text)
{
    struct semver version;
    struct semver_texts texts;
    if (!semver_read(&version, qvt_slice_text(text))) {
        return text;
    }

    semver_texts(&texts, qvt_slice_text(text), qvt_slice_make(NULL, 0));
    if (qvt_slice_equal(texts.plain, qvt_slice_text(text))) {
        return text;
    }

    char *plain = command_alloc(memory, texts.plain.len + 1);
    memcpy(plain, texts.plain.data, texts.plain.len);
    plain[texts.plain.len] = '\0';
    return plain;
}

/* A map's entry. If the flag takes no VALUE, or its [=VALUE] is left out, the value is NULL. */
static bool read_entry(struct flag_parse *parse, const struct flag *flag, struct request_field field, char *text)
{
    ProtobufCMessage *entry = request_new_message(parse->memory, field.descriptor);
    struct request_field value = request_field(parse->memory, entry, "value");
    /* The name of an actor type may contain '=', a version does not. */
    char *equals = value.type == PROTOBUF_C_TYPE_MESSAGE ? strrchr(text, '=') : strchr(text, '=');
    if (value.type == PROTOBUF_C_TYPE_MESSAGE) {
        value = request_field(parse->memory, entry, "value.version");
    }

    if (strchr(flag->value, '=') == NULL || (equals == NULL && strstr(flag->value, "[=") != NULL)) {
        equals = NULL;
    } else if (equals == NULL) {
        parse->says_values = true;
        return flags_fail(parse, "%s: '%s' is not %s", flag->name, UTF8_SHORT_TEXT(text), flag->value);
    } else {
        *equals++ = '\0';
    }

    char **key = request_field(parse->memory, entry, "key").member;
    *key = text;
    for (size_t i = 1; i <= field.index; i++) {
        ProtobufCMessage *earlier = ((ProtobufCMessage **)field.member)[-(ptrdiff_t)i];
        if (strcmp(*(char **)((char *)earlier + ((char *)key - (char *)entry)), text) == 0) {
            parse->says_values = true;
            return flags_fail(parse, "%s: '%s' is given twice", flag->name, UTF8_SHORT_TEXT(text));
        }
    }

    *(char **)value.member = equals;
    if (field.descriptor == &quark__version__v1__silo_info__actor_type_versions_entry__descriptor && equals != NULL) {
        *(char **)value.member = plain_version(parse->memory, equals);
        *(char **)request_field(parse->memory, entry, "value.typed_version").member = equals;
    }
    *(ProtobufCMessage **)field.member = entry;
    return true;
}

/* text: NULL if the switch stands alone. */
static bool read_switch(struct flag_parse *parse, const struct flag *flag, const char *text, protobuf_c_boolean *out)
{
    *out = text == NULL || strcmp(text, "true") == 0;
    if (*out || strcmp(text, "false") == 0) {
        return true;
    }
    return flags_fail(parse, "%s takes no value but true or false", flag->name);
}

bool value_read(struct flag_parse *parse, const struct flag *flag, struct request_field field, char *text)
{
    uint64_t number = 0;
    switch (field.type) {
    case PROTOBUF_C_TYPE_STRING:
        /* The tracker would write without a condition, for example if a script's variable is not set. */
        if (*text == '\0' && strcmp(flag->value, "ETAG") == 0) {
            return flags_fail(parse, "%s is empty; leave it out to write without a condition", flag->name);
        }

        /* A find stores nothing, so it need not keep how the version was typed. */
        if (flag->field != NULL && strcmp(flag->field, "version") == 0) {
            text = plain_version(parse->memory, text);
        }
        *(char **)field.member = text;
        return true;
    case PROTOBUF_C_TYPE_BOOL: return read_switch(parse, flag, text, field.member);
    case PROTOBUF_C_TYPE_ENUM: return read_enum(parse, flag, field.descriptor, text, field.member);
    case PROTOBUF_C_TYPE_UINT64: return read_number(parse, flag, text, UINT64_MAX, field.member);
    case PROTOBUF_C_TYPE_UINT32:
        if (!read_number(parse, flag, text, UINT32_MAX, &number)) {
            return false;
        }
        *(uint32_t *)field.member = (uint32_t)number;
        return true;
    case PROTOBUF_C_TYPE_DOUBLE: return read_decimal(parse, flag, text, field.member);
    case PROTOBUF_C_TYPE_MESSAGE:
        if (field.descriptor == &google__protobuf__duration__descriptor) {
            return read_duration(parse, flag, text, field.member);
        }
        return read_entry(parse, flag, field, text);
    default: QVT_ASSERT(false); return false;
    }
}

/* ---- the command line ---- */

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
    utf8_vformat(parse->error, sizeof parse->error, format, list);
    va_end(list);
    return false;
}

/* Cuts the text behind its first actor type. Returns the rest, or NULL at the end. The names of generic types have
 * commas too, but only in brackets. */
static char *cut_type(char *text)
{
    int depth = 0;
    for (; *text != '\0'; text++) {
        if (strchr("[(<", *text) != NULL) {
            depth++;
        } else if (strchr("])>", *text) != NULL) {
            depth--;
        }

        if (*text == ',' && depth <= 0) {
            *text = '\0';
            return text + 1 + strspn(text + 1, " ");
        }
    }
    return NULL;
}

struct flag_given {
    const struct flag *flag;
    const char *text; /* the flag's value; "true" for a switch that stands alone */
    struct flag_given *next;
};

bool flags_is_given(const struct flag_parse *parse, const char *name)
{
    for (const struct flag_given *given = parse->given; given != NULL; given = given->next) {
        if (strcmp(given->flag->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* False: the flag was given before with another value. An alias and a pasted command may well both name the same
 * cluster. */
static bool record_given_flag(struct flag_parse *parse, const struct flag *flag, const char *text)
{
    for (const struct flag_given *given = parse->given; given != NULL; given = given->next) {
        if (strcmp(given->flag->name, flag->name) == 0 && strcmp(given->text, text) != 0) {
            return flags_fail(parse, "%s is given twice", flag->name);
        }
    }

    struct flag_given *now = command_alloc(parse->memory, sizeof *now);
    *now = (struct flag_given){flag, text, parse->given};
    parse->given = now;
    return true;
}

static bool set_flag(struct flag_parse *parse, const struct flag *flag, void *options, char *text)
{
    if (flag->takes_types) {
        char *rest = cut_type(text);
        if (rest != NULL) {
            return set_flag(parse, flag, options, text) && set_flag(parse, flag, options, rest);
        }
    }

    struct request_field field = {flag->type, &google__protobuf__duration__descriptor, (char *)options + flag->offset,
                                  0, false};
    if (flag->field != NULL) {
        field = request_field(parse->memory, parse->request, flag->field);
    } else if (flag->is_list) {
        struct text_list *list = field.member;
        field.index = list->count;
        field.member = request_append(parse->memory, (void **)&list->items, &list->count, sizeof *list->items);
        field.is_repeated = true;
    }

    if (!field.is_repeated && !record_given_flag(parse, flag, text == NULL ? "true" : text)) {
        return false;
    }
    if (strcmp(flag->name, "--label") == 0 && !label_flag_check(parse, flag, text)) {
        return false;
    }
    if (!value_read(parse, flag, field, text)) {
        return false;
    }

    if (flag->field != NULL && flag->records_zero && json_value_is_default(field.type, field.member)) {
        char path[64];
        snprintf(path, sizeof path, "%.*s.zero_keys.paths", (int)(strrchr(flag->field, '.') - flag->field),
                 flag->field);
        *(const char **)request_field(parse->memory, parse->request, path).member = strrchr(flag->field, '.') + 1;
    }
    return true;
}

static const struct flag *find_flag(const struct flag_parse *parse, const char *name, size_t len, void **options)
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

static void choose_flag(const struct flag *flags, const char *name, size_t *least, const struct flag **nearest)
{
    for (; flags != NULL && flags->name != NULL; flags++) {
        if (typos_is_nearer(name, flags->name + 2, least)) {
            *nearest = flags;
        }
    }
}

/* The nearest of the flags that the parse knows. NULL: none is near. */
static const struct flag *nearest_flag(const struct flag_parse *parse, const char *name, size_t len)
{
    enum { TYPED_NAME_MAX = 48 };
    const struct flag *nearest = NULL;
    size_t least = TYPOS_TOO_MANY;
    char typed[TYPED_NAME_MAX + 1];

    if ((len == 2 && name[1] == 'n') || (len == 11 && strncmp(name, "--namespace", len) == 0)) {
        return flags_find(command_shared_flags, "--cluster", strlen("--cluster"));
    }
    if (len <= 3 || name[1] != '-') {
        return NULL;
    }

    snprintf(typed, sizeof typed, "%.*s", (int)min_size(len - 2, TYPED_NAME_MAX), name + 2);
    for (size_t i = 0; i < FLAG_TABLES; i++) {
        choose_flag(parse->tables[i].flags, typed, &least, &nearest);
    }
    return nearest;
}

/* Copies the text, because reading a value may cut it. */
static void record_typed(struct flag_parse *parse, const struct flag *flag, const char *text)
{
    struct typed_part *part = request_append(parse->memory, (void **)&parse->typed, &parse->typed_count, sizeof *part);
    *part = (struct typed_part){flag, text != NULL ? request_copy_text(parse->memory, text) : NULL};
}

/* Parses a flag with its value, which may be the next argument. Returns how many arguments it used; 0: failed. */
static int parse_flag(struct flag_parse *parse, int left, char **argv)
{
    char *word = argv[0];
    size_t len = word[1] == '-' ? strcspn(word, "=") : 2;
    char *attached = NULL; /* --output=x, -o=x, -ox */
    if (word[len] == '=') {
        attached = word + len + 1;
    } else if (word[len] != '\0') {
        attached = word + len;
    }

    void *options = NULL;
    const struct flag *flag = find_flag(parse, word, len, &options);
    if (flag == NULL) {
        /* The error leaves out the flag's value, which may be a password. */
        len = strcspn(word, "=");
        const struct flag *nearest = nearest_flag(parse, word, len);
        if (nearest != NULL) {
            return flags_fail(parse, "unknown flag '%s'; did you mean %s?", UTF8_SHORT(qvt_slice_make(word, len)),
                              nearest->name);
        }
        return flags_fail(parse, "unknown flag '%s'", UTF8_SHORT(qvt_slice_make(word, len)));
    }

    if (flag->value != NULL && attached == NULL && left < 2) {
        return flags_fail(parse, "%s needs a value: %s", flag->name, flag->value);
    }

    int taken = flag->value == NULL || attached != NULL ? 1 : 2;
    char *value = taken == 2 ? argv[1] : attached;
    record_typed(parse, flag, value);
    if (!set_flag(parse, flag, options, value)) {
        return 0;
    }
    return taken;
}

bool flags_parse(struct flag_parse *parse, int argc, char **argv)
{
    bool only_arguments = false;
    int taken = 1;

    for (int i = 0; i < argc && taken > 0; i += taken) {
        char *word = argv[i];
        taken = 1;
        if (only_arguments || word[0] != '-' || word[1] == '\0') {
            record_typed(parse, NULL, word);
            parse->arguments[parse->argument_count++] = word;
        } else if (strcmp(word, "--") == 0 && parse->takes_program) {
            parse->program = &argv[i + 1];
            break;
        } else if (strcmp(word, "--") == 0) {
            record_typed(parse, NULL, word);
            only_arguments = true;
        } else if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            parse->wants_help = true;
        } else {
            taken = parse_flag(parse, argc - i, &argv[i]);
        }
    }
    return taken > 0;
}

/* Writes a text such as "-o, --output table|json", and returns its length. */
static int describe_flag(const struct flag *flag, char *out, size_t cap)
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
        int width = describe_flag(flag, text, sizeof text);
        widest = max_int(widest, width);
    }

    for (const struct flag *flag = flags; flag->name != NULL; flag++) {
        describe_flag(flag, text, sizeof text);
        fprintf(out, "  %-*s  %s\n", widest, text, flag->help);
    }
}
