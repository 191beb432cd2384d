/* Parses JSON text into a tree by RFC 8259, and keeps the path of the field that is being read.
 *
 * The text is copied once. Strings stay in this copy: their escapes are replaced there, and a NUL replaces the
 * closing quote. The tree has an arena of its own.
 *
 * The first fault ends the parse with INVALID_ARGUMENT, its line and its column. Duplicate names, a NUL in a string
 * and text that is not UTF-8 are faults too. A tree that gets too large is RESOURCE_EXHAUSTED. */
#include "json/reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <xxhash.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/utf8.h"
#include "json/value.h"

struct json_parser {
    struct json_reader *reader;
    char *at;        /* what is read next; a NUL is behind the end */
    char fault[160]; /* what is wrong there; empty: there is no memory for the tree */
};

/* ---- the path, errors and memory ---- */

/* The most memory that a tree may take. A text of brackets costs many times its size. */
enum { TREE_BYTES_MAX = 32 << 20 };

void json_reader_init(struct json_reader *reader, void *(*alloc)(void *data, size_t size), void *data, qvt_error *error)
{
    reader->alloc = alloc;
    reader->data = data;
    reader->error = error;
    reader->types = NULL;
    reader->ignore_unknown = false;
    reader->lists_zeros = false;
    reader->given = NULL;
    reader->depth = 0;
    reader->step_count = 0;
    arena_init(&reader->tree, TREE_BYTES_MAX);
}

void json_reader_deinit(struct json_reader *reader)
{
    arena_deinit(&reader->tree);
}

static void enter(struct json_reader *reader, struct json_step step)
{
    if (reader->step_count < JSON_STEP_MAX) {
        reader->steps[reader->step_count] = step;
    }
    reader->step_count++;
}

void json_reader_enter_index(struct json_reader *reader, size_t index)
{
    enter(reader, (struct json_step){.index = index});
}

void json_reader_enter_key(struct json_reader *reader, const char *key)
{
    enter(reader, (struct json_step){.key = key});
}

void json_reader_enter_field(struct json_reader *reader, const char *name)
{
    enter(reader, (struct json_step){.name = name});
}

void json_reader_leave(struct json_reader *reader)
{
    reader->step_count--;
}

/* "silo.labels[\"a\"]", as much as fits. */
static void format_path(const struct json_reader *reader, char *out, size_t cap)
{
    bool fits = true;
    out[0] = '\0';
    for (size_t i = 0; i < reader->step_count && i < JSON_STEP_MAX && fits; i++) {
        const struct json_step *step = &reader->steps[i];
        if (step->name != NULL) {
            fits = utf8_append(out, cap, "%s%s", i == 0 ? "" : ".", step->name);
        } else if (step->key != NULL) {
            fits = utf8_append(out, cap, "[\"%s\"]", step->key);
        } else {
            fits = utf8_append(out, cap, "[%zu]", step->index);
        }
    }
}

qvt_status json_reader_refuse(struct json_reader *reader, const char *format, ...)
{
    char path[QVT_ERROR_FIELD_MAX];
    char message[QVT_ERROR_MESSAGE_MAX];
    va_list list;
    va_start(list, format);
    (void)utf8_vformat(message, sizeof(message), format, list);
    va_end(list);

    format_path(reader, path, sizeof(path));
    if (path[0] == '\0') {
        return qvt_error_set(reader->error, QVT_INVALID_ARGUMENT, NULL, "%s", message);
    }
    return qvt_error_field(reader->error, path, "%s", message);
}

void *json_reader_alloc_raw(struct json_reader *reader, size_t size)
{
    void *memory = reader->alloc(reader->data, size);
    if (memory == NULL) {
        (void)qvt_error_set(reader->error, QVT_RESOURCE_EXHAUSTED, NULL, "the request takes too much memory");
    }
    return memory;
}

void *json_reader_alloc(struct json_reader *reader, size_t count, size_t size)
{
    void *memory = json_reader_alloc_raw(reader, count > SIZE_MAX / size ? SIZE_MAX : count * size);
    if (memory == NULL) {
        return NULL;
    }
    return memset(memory, 0, count * size);
}

qvt_status json_reader_expect_array(struct json_reader *reader, const struct json_value *value)
{
    if (value->kind != JSON_ARRAY) {
        return json_value_refuse(reader, value, "an array");
    }
    return QVT_OK;
}

qvt_status json_reader_expect_object(struct json_reader *reader, const struct json_value *value)
{
    if (value->kind != JSON_OBJECT) {
        return json_value_refuse(reader, value, "an object");
    }
    return QVT_OK;
}

/* ---- strings (RFC 8259 §7) ---- */

static bool json_parser_fail(struct json_parser *parser, const char *format, ...) QVT_PRINTF(2, 3);

/* Records what is wrong at parser->at. Returns false. */
static bool json_parser_fail(struct json_parser *parser, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    (void)utf8_vformat(parser->fault, sizeof(parser->fault), format, list);
    va_end(list);
    return false;
}

/* The number behind \u; false if these are not four hex digits. */
static bool read_unit(const char *digits, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < 4; i++) {
        int value = hex_value_any_case((uint8_t)digits[i]);
        if (value < 0) {
            return false;
        }
        *out = *out << 4 | (uint32_t)value;
    }
    return true;
}

static char *put_character(char *to, uint32_t character)
{
    if (character < 0x80) {
        *to++ = (char)character;
        return to;
    }

    unsigned more = 3; /* continuation bytes */
    if (character < 0x800) {
        more = 1;
    } else if (character < 0x10000) {
        more = 2;
    }

    static const uint8_t LEADS[] = {0, 0xc0, 0xe0, 0xf0};
    *to++ = (char)(LEADS[more] | character >> 6 * more);
    while (more-- > 0) {
        *to++ = (char)(0x80u | (character >> 6 * more & 0x3fu));
    }
    return to;
}

/* §7: characters above U+FFFF are two units, a surrogate pair. */
static bool read_unicode(struct json_parser *parser, char **to)
{
    uint32_t character = 0;
    uint32_t low = 0;
    size_t len = 6;

    if (!read_unit(parser->at + 2, &character)) {
        return json_parser_fail(parser, "\\u needs four hex digits");
    }
    if (character == 0) {
        return json_parser_fail(parser, "\\u0000 is not allowed");
    }

    if (character >= 0xd800 && character < 0xe000) {
        bool is_pair = character < 0xdc00 && parser->at[6] == '\\' && parser->at[7] == 'u' &&
                       read_unit(parser->at + 8, &low) && low >= 0xdc00 && low < 0xe000;
        if (!is_pair) {
            return json_parser_fail(parser, "one half of a surrogate pair");
        }
        character = 0x10000 + ((character - 0xd800) << 10) + (low - 0xdc00);
        len = 12;
    }

    *to = put_character(*to, character);
    parser->at += len;
    return true;
}

static bool read_escape(struct json_parser *parser, char **to)
{
    static const char ESCAPES[] = "\"\\/bfnrt", MEANT[] = "\"\\/\b\f\n\r\t";
    char escape = parser->at[1];
    const char *found = escape == '\0' ? NULL : strchr(ESCAPES, escape);
    if (escape == 'u') {
        return read_unicode(parser, to);
    }
    if (found == NULL) {
        return json_parser_fail(parser, "no such escape");
    }

    *(*to)++ = MEANT[found - ESCAPES];
    parser->at += 2;
    return true;
}

/* `content` ends at parser->at, if it had no escapes. */
static bool refuse_bytes(struct json_parser *parser, qvt_slice content)
{
    size_t valid = utf8_valid_len(content);
    parser->at -= content.len - valid + 1;
    return json_parser_fail(parser, "0x%02x is not part of a UTF-8 character", content.data[valid]);
}

/* Reads the string that begins at `at`, and replaces its escapes in place. *out ends with a NUL. */
static bool json_parser_string(struct json_parser *parser, char **out)
{
    char *to = ++parser->at;
    uint8_t bits = 0;
    *out = to;

    for (;;) {
        char *from = parser->at;
        char *at = from;
        while ((uint8_t)*at >= 0x20 && *at != '"' && *at != '\\') {
            bits |= (uint8_t)*at++;
        }

        if (to != from) {
            memmove(to, from, (size_t)(at - from));
        }
        to += at - from;
        parser->at = at;

        if (*at == '"') {
            break;
        }
        if (*at != '\\') {
            return json_parser_fail(parser, "a string without its end, or with a control character");
        }
        if (!read_escape(parser, &to)) {
            return false;
        }
    }

    parser->at++;
    *to = '\0';
    qvt_slice content = qvt_slice_make(*out, (size_t)(to - *out));
    if ((bits & 0x80u) != 0 && !utf8_is_valid(content)) {
        return refuse_bytes(parser, content);
    }
    return true;
}

/* How deeply objects and arrays may be nested. No message needs as much. */
enum { DEPTH_MAX = 512 };

static void skip_blanks(struct json_parser *parser)
{
    while (*parser->at == ' ' || *parser->at == '\n' || *parser->at == '\r' || *parser->at == '\t') {
        parser->at++;
    }
}

/* ---- names ---- */

struct name {
    uint64_t hash;
    const char *text;
};

static int compare_names(const void *a, const void *b)
{
    const struct name *x = a;
    const struct name *y = b;
    if (x->hash != y->hash) {
        return x->hash < y->hash ? -1 : 1;
    }
    return strcmp(x->text, y->text);
}

/* Fails if two members have the same name. It sorts, because a client could choose names that make a hash table
 * slow. */
static bool expect_different_names(struct json_parser *parser, const struct json_value *object)
{
    enum { FEW = 8 };
    char shown[JSON_SHOWN_MAX];
    struct name few[FEW];
    struct name *names = few;
    size_t count = 0;
    if (object->count > FEW) {
        names = arena_alloc(&parser->reader->tree, object->count * sizeof(*names));
    }
    if (names == NULL) {
        return false;
    }

    for (const struct json_value *member = object->first; member != NULL; member = member->next) {
        names[count++] = (struct name){XXH3_64bits(member->name, strlen(member->name)), member->name};
    }
    qsort(names, count, sizeof(*names), compare_names);

    for (size_t i = 1; i < count; i++) {
        if (compare_names(&names[i - 1], &names[i]) == 0) {
            const struct json_value name = json_value_of_text(names[i].text);
            return json_parser_fail(parser, "%s is given twice", json_value_show(&name, shown));
        }
    }
    return true;
}

static bool read_name(struct json_parser *parser, char **out)
{
    if (*parser->at != '"') {
        return json_parser_fail(parser, "expected a name in double quotes");
    }
    if (!json_parser_string(parser, out)) {
        return false;
    }

    skip_blanks(parser);
    if (*parser->at != ':') {
        return json_parser_fail(parser, "expected a colon");
    }
    parser->at++;
    skip_blanks(parser);
    return true;
}

/* ---- values ---- */

static bool read_number(struct json_parser *parser, struct json_value *out)
{
    size_t len = strspn(parser->at, "0123456789+-.eE");
    out->kind = JSON_NUMBER;
    out->text = arena_alloc(&parser->reader->tree, len + 1);
    if (out->text == NULL) {
        return false;
    }

    memcpy(out->text, parser->at, len);
    out->text[len] = '\0';
    if (!number_is_json(out->text)) {
        return json_parser_fail(parser, "%s", len == 0 ? "expected a value" : "not a number");
    }

    parser->at += len;
    return true;
}

static bool read_word(struct json_parser *parser, const char *word, enum json_kind kind, struct json_value *out)
{
    size_t len = strlen(word);
    out->kind = (uint8_t)kind;
    if (strncmp(parser->at, word, len) != 0) {
        return json_parser_fail(parser, "expected a value");
    }
    parser->at += len;
    return true;
}

static bool read_container(struct json_parser *parser, unsigned depth, struct json_value *out);

static bool read_value(struct json_parser *parser, unsigned depth, struct json_value *out)
{
    switch (*parser->at) {
    case '{':
    case '[': return read_container(parser, depth + 1, out);
    case '"':
        out->kind = JSON_STRING;
        out->is_kept = true;
        return json_parser_string(parser, &out->text);
    case 't': return read_word(parser, "true", JSON_TRUE, out);
    case 'f': return read_word(parser, "false", JSON_FALSE, out);
    case 'n': return read_word(parser, "null", JSON_NULL, out);
    default: return read_number(parser, out);
    }
}

static struct json_value *add_value(struct json_parser *parser, struct json_value *container, struct json_value **last)
{
    struct json_value *value = arena_alloc(&parser->reader->tree, sizeof(*value));
    if (value == NULL) {
        return NULL;
    }

    *value = (struct json_value){.next = NULL};
    if (*last == NULL) {
        container->first = value;
    } else {
        (*last)->next = value;
    }
    container->count++;
    *last = value;
    return value;
}

static bool read_container(struct json_parser *parser, unsigned depth, struct json_value *out)
{
    bool is_object = *parser->at == '{';
    char end = is_object ? '}' : ']';
    struct json_value *last = NULL;
    out->kind = is_object ? JSON_OBJECT : JSON_ARRAY;
    if (depth > DEPTH_MAX) {
        return json_parser_fail(parser, "the depth is more than %d objects and arrays", DEPTH_MAX);
    }

    parser->at++;
    skip_blanks(parser);
    while (*parser->at != end || last != NULL) {
        struct json_value *value = add_value(parser, out, &last);
        if (value == NULL || (is_object && !read_name(parser, &value->name)) || !read_value(parser, depth, value)) {
            return false;
        }

        skip_blanks(parser);
        if (*parser->at == end) {
            break;
        }
        if (*parser->at != ',') {
            return json_parser_fail(parser, "expected a comma or %c", end);
        }
        parser->at++;
        skip_blanks(parser);
    }

    if (is_object && !expect_different_names(parser, out)) {
        return false;
    }
    parser->at++;
    return true;
}

/* ---- the text ---- */

/* Lines and columns count from 1; a column is a character. */
static qvt_status refuse(const struct json_parser *parser, qvt_slice text, size_t offset)
{
    size_t line = 1;
    size_t column = 1;
    if (parser->fault[0] == '\0') {
        return qvt_error_set(parser->reader->error, QVT_RESOURCE_EXHAUSTED, NULL, "the JSON text has too many values");
    }

    for (size_t i = 0; i < offset; i++) {
        if (text.data[i] == '\n') {
            line++;
            column = 1;
        } else if ((text.data[i] & 0xc0u) != 0x80u) {
            column++;
        }
    }

    return qvt_error_set(parser->reader->error, QVT_INVALID_ARGUMENT, NULL, "not valid JSON: line %zu, column %zu: %s",
                         line, column, parser->fault);
}

/* RFC 4627 §3: JSON begins with an ASCII character. */
static bool is_utf16(qvt_slice text)
{
    return text.len >= 2 && (text.data[0] >= 0xfe || text.data[0] == 0 || text.data[1] == 0);
}

qvt_status json_reader_parse(struct json_reader *reader, qvt_slice text, struct json_value **out)
{
    *out = NULL;
    if (is_utf16(text)) {
        return qvt_error_set(reader->error, QVT_INVALID_ARGUMENT, NULL,
                             "not valid JSON: the text is UTF-16, not UTF-8");
    }

    /* RFC 8259 §8.1: a parser may ignore the byte-order mark. */
    if (qvt_slice_starts_with(text, qvt_slice_text("\xef\xbb\xbf"))) {
        text = qvt_slice_make(text.data + 3, text.len - 3);
    }

    char *copy = json_reader_alloc_raw(reader, text.len + 1);
    if (copy == NULL) {
        return QVT_RESOURCE_EXHAUSTED;
    }
    if (text.len > 0) {
        memcpy(copy, text.data, text.len);
    }
    copy[text.len] = '\0';

    struct json_parser parser = {.reader = reader, .at = copy};
    struct json_value *root = arena_alloc(&reader->tree, sizeof(*root));
    bool is_read = root != NULL;
    if (is_read) {
        *root = (struct json_value){.next = NULL};
        skip_blanks(&parser);
        is_read = read_value(&parser, 0, root);
    }
    if (is_read) {
        skip_blanks(&parser);
        if (parser.at != copy + text.len) {
            is_read = json_parser_fail(&parser, "expected the end of the text");
        }
    }

    if (!is_read) {
        json_reader_deinit(reader);
        return refuse(&parser, text, (size_t)(parser.at - copy));
    }
    *out = root;
    return QVT_OK;
}
