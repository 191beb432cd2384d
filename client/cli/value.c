#include "client/cli/value.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/utf8.h"
#include "client/cli/output/show.h"
#include "rules/semver.h"

static const char digits[] = "0123456789";

static bool read_number(struct flag_parse *parse, const struct flag *flag, const char *text, uint64_t most,
                        uint64_t *out)
{
    uint64_t max = flag->max != 0 ? flag->max : most;
    size_t len = strspn(text, digits);
    errno = 0;
    *out = strtoull(text, NULL, 10);
    return (len > 0 && text[len] == '\0' && errno == 0 && *out <= max) ||
           flags_fail(parse, "%s: '%s' is not a number from 0 to %" PRIu64, flag->name, UTF8_SHORT_TEXT(text), max);
}

/* How much of the text is "12" or "12.5"; no sign, no exponent. */
static size_t decimal_len(const char *text)
{
    size_t whole = strspn(text, digits);
    size_t fraction = whole > 0 && text[whole] == '.' ? strspn(text + whole + 1, digits) : 0;
    return whole + (fraction > 0 ? fraction + 1 : 0);
}

bool value_duration(const char *text, uint32_t *out_ms)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"", 1000}, {"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}};
    size_t len = decimal_len(text);
    for (size_t i = 0; i < sizeof units / sizeof units[0] && len > 0; i++) {
        if (strcmp(units[i].name, text + len) == 0) {
            /* 1.001 * 1000 is a little less than 1001. */
            double ms = strtod(text, NULL) * units[i].ms + 1e-6;
            *out_ms = ms < UINT32_MAX + 1.0 ? (uint32_t)ms : 0;
            return ms < UINT32_MAX + 1.0;
        }
    }
    return false;
}

const char *value_percentage(const char *text, uint32_t *basis_points)
{
    size_t whole = strspn(text, digits);
    size_t fraction = text[whole] == '.' ? strspn(text + whole + 1, digits) : 0;
    if (whole == 0 || whole > 3 || fraction > 2 || (text[whole] == '.' && fraction == 0)) {
        return NULL;
    }
    char hundredths[3] = "00";
    memcpy(hundredths, text + whole + 1, fraction);
    *basis_points = (uint32_t)(strtoul(text, NULL, 10) * 100 + strtoul(hundredths, NULL, 10));
    const char *end = text + whole + (fraction > 0 ? fraction + 1 : 0);
    return *end == '%' ? end + 1 : end;
}

static bool read_duration(struct flag_parse *parse, const struct flag *flag, const char *text,
                          Google__Protobuf__Duration **out)
{
    uint32_t ms;
    if (!value_duration(text, &ms)) {
        return flags_fail(parse, "%s: '%s' is not a duration such as 30s, 2m or 500ms", flag->name,
                          UTF8_SHORT_TEXT(text));
    }
    *out = NULL;
    if (ms > 0) {
        *out = (Google__Protobuf__Duration *)place_message(parse->memory, &google__protobuf__duration__descriptor);
        (*out)->seconds = ms / 1000;
        (*out)->nanos = (int32_t)(ms % 1000) * 1000000;
    }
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

/* Removes 'v' and leading zeros, because older trackers refuse them. Returns the text itself if nothing has to be removed,
 * or if it is not a version. */
static char *plain_version(struct arena *memory, char *text)
{
    struct semver version;
    struct semver_texts texts;
    const char *why;
    if (semver_parse(&version, qvt_slice_text(text), &why) != QVT_OK) {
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

/* A map's entry. A flag that takes no VALUE leaves NULL there. */
static bool read_entry(struct flag_parse *parse, const struct flag *flag, struct place place, char *text)
{
    ProtobufCMessage *entry = place_message(parse->memory, place.descriptor);
    struct place value = place_of(parse->memory, entry, "value");
    /* The name of an actor type may contain '=', a version does not. */
    char *equals = value.type == PROTOBUF_C_TYPE_MESSAGE ? strrchr(text, '=') : strchr(text, '=');
    if (value.type == PROTOBUF_C_TYPE_MESSAGE) {
        value = place_of(parse->memory, entry, "value.version");
    }
    if (strchr(flag->value, '=') == NULL) {
        equals = NULL;
    } else if (equals == NULL) {
        parse->says_values = true;
        return flags_fail(parse, "%s: '%s' is not %s", flag->name, UTF8_SHORT_TEXT(text), flag->value);
    } else {
        *equals++ = '\0';
    }
    char **key = place_of(parse->memory, entry, "key").member;
    *key = text;
    for (size_t i = 1; i <= place.index; i++) {
        ProtobufCMessage *earlier = ((ProtobufCMessage **)place.member)[-(ptrdiff_t)i];
        if (strcmp(*(char **)((char *)earlier + ((char *)key - (char *)entry)), text) == 0) {
            parse->says_values = true;
            return flags_fail(parse, "%s: '%s' is given twice", flag->name, UTF8_SHORT_TEXT(text));
        }
    }
    *(char **)value.member = equals;
    if (place.descriptor == &quark__version__v1__silo_info__actor_type_versions_entry__descriptor && equals != NULL) {
        *(char **)value.member = plain_version(parse->memory, equals);
        *(char **)place_of(parse->memory, entry, "value.typed_version").member = equals;
    }
    *(ProtobufCMessage **)place.member = entry;
    return true;
}

/* text: NULL if the switch stands alone. */
static bool read_switch(struct flag_parse *parse, const struct flag *flag, const char *text, protobuf_c_boolean *out)
{
    *out = text == NULL || strcmp(text, "true") == 0;
    return *out || strcmp(text, "false") == 0 || flags_fail(parse, "%s takes no value but true or false", flag->name);
}

bool value_read(struct flag_parse *parse, const struct flag *flag, struct place place, char *text)
{
    uint64_t number = 0;
    switch (place.type) {
    case PROTOBUF_C_TYPE_STRING:
        /* Only a question: nobody will see how the version was written. */
        *(char **)place.member =
            flag->field != NULL && strcmp(flag->field, "version") == 0 ? plain_version(parse->memory, text) : text;
        return true;
    case PROTOBUF_C_TYPE_BOOL: return read_switch(parse, flag, text, place.member);
    case PROTOBUF_C_TYPE_ENUM: return read_enum(parse, flag, place.descriptor, text, place.member);
    case PROTOBUF_C_TYPE_UINT64: return read_number(parse, flag, text, UINT64_MAX, place.member);
    case PROTOBUF_C_TYPE_UINT32:
        if (!read_number(parse, flag, text, UINT32_MAX, &number)) {
            return false;
        }
        *(uint32_t *)place.member = (uint32_t)number;
        return true;
    case PROTOBUF_C_TYPE_DOUBLE:
        *(double *)place.member = strtod(text, NULL);
        return (*text != '\0' && text[decimal_len(text)] == '\0') ||
               flags_fail(parse, "%s: '%s' is not a number such as 12 or 12.5", flag->name, UTF8_SHORT_TEXT(text));
    case PROTOBUF_C_TYPE_MESSAGE:
        return place.descriptor == &google__protobuf__duration__descriptor
                   ? read_duration(parse, flag, text, place.member)
                   : read_entry(parse, flag, place, text);
    default: QVT_ASSERT(false); return false;
    }
}
