/* JSON text to a tree, by RFC 8259. The text is copied once. Strings stay in this copy: escapes are replaced in place, and
 * a NUL takes the place of the closing quote. */
#include "json/reader.h"

#include <stdlib.h>
#include <string.h>

#include <xxhash.h>

#include "base/check.h"
#include "json/number.h"
#include "json/parser.h"
#include "json/value.h"

/* Objects and arrays in each other, more than any message has. */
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
    return x->hash != y->hash ? (x->hash < y->hash ? -1 : 1) : strcmp(x->text, y->text);
}

/* Whether two members have the same name. Sorting is never slow, whatever names a client chooses. */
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
    if (value != NULL) {
        *value = (struct json_value){.next = NULL};
        *(*last == NULL ? &container->first : &(*last)->next) = value;
        container->count++;
        *last = value;
    }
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
        bool is_end = text.data[i] == '\n';
        line += is_end ? 1 : 0;
        column = is_end ? 1 : column + ((text.data[i] & 0xc0u) != 0x80u ? 1 : 0);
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
    text = qvt_slice_starts_with(text, qvt_slice_text("\xef\xbb\xbf")) ? qvt_slice_make(text.data + 3, text.len - 3)
                                                                       : text;
    char *copy = json_reader_take(reader, text.len + 1);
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
        is_read = parser.at == copy + text.len || json_parser_fail(&parser, "expected the end of the text");
    }
    if (!is_read) {
        json_reader_deinit(reader);
        return refuse(&parser, text, (size_t)(parser.at - copy));
    }
    *out = root;
    return QVT_OK;
}
