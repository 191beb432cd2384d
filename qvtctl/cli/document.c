/* Builds the tree from the events of libyaml. JSON takes the same way, because it is nearly a part of YAML.
 *
 * Reading stops at wrong syntax, at a key that is given twice, at an unknown tag, and at the limits below. An alias
 * counts as all the values and bytes that it stands for, so a small file cannot grow into a huge tree. */
#include "qvtctl/cli/document.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <yaml.h>

#include "base/buf.h"
#include "base/text_source.h"
#include "base/utf8.h"
#include "qvtctl/cli/command.h"

enum { FILE_MIB_MAX = 8, VALUES_MAX = 500000, DEPTH_MAX = 32, KEYS_MAX = 1000, ANCHORS_MAX = 2000 };

/* How large a part of the tree is, if its aliases are written out. */
struct extent {
    size_t values;
    size_t text_bytes;
};

struct anchor {
    struct anchor *next;
    const char *name;
    struct document_node node;
    struct extent extent; /* covers the node and its descendants */
};

struct parser {
    yaml_parser_t yaml;
    yaml_event_t event; /* the current event */
    const char *text;
    struct arena *memory;
    struct document_error *error;
    struct anchor *anchors; /* newest first */
    size_t anchor_count;
    struct extent extent; /* covers all that was read */
};

bool document_fail(struct document_error *error, size_t line, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    error->line = line;
    (void)utf8_vformat(error->message, sizeof error->message, format, list);
    va_end(list);
    return false;
}

/* ---- the text ---- */

static size_t line_at(const char *text, size_t offset)
{
    size_t line = 1;
    for (size_t i = 0; i < offset; i++) {
        if (text[i] == '\n') {
            line++;
        }
    }
    return line;
}

/* The text ends with a NUL. */
static bool read_text(FILE *file, struct buf *text, struct document_error *error)
{
    struct text_source source;
    text_source_init(&source, file);

    for (int byte = 1; byte != EOF;) {
        byte = text_source_next(&source);
        if (byte == 0 || byte == TEXT_SOURCE_BROKEN) {
            return document_fail(error, line_at((const char *)text->data, text->len),
                                 "this is not text; save the file as UTF-8");
        }
        if (text->len > (size_t)FILE_MIB_MAX << 20) {
            return document_fail(error, 0, "the file is larger than %d MiB", FILE_MIB_MAX);
        }
        if (buf_append_byte(text, byte == EOF ? 0 : (uint8_t)byte) != QVT_OK) {
            command_end_without_memory();
        }
    }

    if (ferror(file)) {
        return document_fail(error, 0, "%s", strerror(errno));
    }
    return true;
}

/* The number in an escape such as \ud83d; 0: the text does not begin with one. */
static unsigned long read_escape(const char *text)
{
    char digits[5] = "";
    if (strncmp(text, "\\u", 2) == 0 && strspn(text + 2, "0123456789abcdefABCDEF") >= 4) {
        memcpy(digits, text + 2, 4);
    }
    return strtoul(digits, NULL, 16);
}

/* Rewrites what JSON allows and libyaml refuses: tabs around the outer braces, and a character that is written as two
 * surrogates (RFC 8259 §7). */
static void json_to_yaml(char *text)
{
    char *out = text;
    for (const char *at = text; *at != '\0';) {
        unsigned long high = read_escape(at), low = high >> 10 == 0x36 ? read_escape(at + 6) : 0;
        if (low >> 10 == 0x37) {
            out += snprintf(out, 11, "\\U%08lx", 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff));
            at += 12;
            continue;
        }

        for (int left = at[0] == '\\' && at[1] != '\0' ? 2 : 1; left > 0; left--, at++) {
            *out++ = *at == '\t' ? ' ' : *at;
        }
    }
    *out = '\0';
}

/* ---- events ---- */

/* Looks in the line for a usual cause of errors that libyaml explains badly. NULL: the line has none. */
static const char *hint_for(const char *text, size_t number)
{
    static const char *const hints[][2] = {
        {"\xc2\xa0", "a no-break space"},
        {" //", "//, but comments begin with #"},
        {"\t//", "//, but comments begin with #"},
        {"\t", "a tab, but YAML is indented with spaces"},
        {": >", "a value that begins with >, which must be in quotes"},
        {": *\n", "the value *, which must be in quotes"},
        {": !", "a value that begins with !, which must be in quotes"},
    };

    for (; number > 1 && *text != '\0'; text++) {
        if (*text == '\n') {
            number--;
        }
    }

    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        const char *found = strstr(text, hints[i][0]);
        if (found != NULL && found < text + strcspn(text, "\n")) {
            return hints[i][1];
        }
    }
    return NULL;
}

static bool fail_syntax(const struct parser *parser)
{
    const yaml_parser_t *yaml = &parser->yaml;
    if (yaml->error == YAML_MEMORY_ERROR) {
        command_end_without_memory();
    }
    if (yaml->error == YAML_READER_ERROR) {
        return document_fail(parser->error, line_at(parser->text, yaml->problem_offset),
                             "%s; save the file as UTF-8 text", yaml->problem);
    }

    struct document_error *error = parser->error;
    (void)document_fail(error, yaml->problem_mark.line + 1, "%s", yaml->problem);
    if (yaml->context != NULL) {
        (void)utf8_append(error->message, sizeof error->message, " %s that begins in line %zu", yaml->context,
                          yaml->context_mark.line + 1);
    }

    /* libyaml may see an error only in the line after its cause. */
    size_t line = error->line;
    if (line > 1 && hint_for(parser->text, line) == NULL) {
        line--;
    }
    const char *hint = hint_for(parser->text, line);
    if (hint != NULL) {
        (void)utf8_append(error->message, sizeof error->message, "; line %zu has %s", line, hint);
    }
    return false;
}

static bool next_event(struct parser *parser)
{
    yaml_event_delete(&parser->event);
    if (yaml_parser_parse(&parser->yaml, &parser->event) == 0) {
        return fail_syntax(parser);
    }
    return true;
}

/* NULL stays NULL. */
static char *copy_text(struct parser *parser, const yaml_char_t *text)
{
    if (text == NULL) {
        return NULL;
    }
    size_t size = strlen((const char *)text) + 1;
    return memcpy(command_alloc(parser->memory, size), text, size);
}

/* ---- nodes ---- */

static bool read_node(struct parser *parser, struct document_node *node, unsigned depth);

static bool read_scalar(struct parser *parser, struct document_node *node)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL"};
    node->kind = DOCUMENT_TEXT;
    node->text = copy_text(parser, parser->event.data.scalar.value);
    parser->extent.text_bytes += parser->event.data.scalar.length;

    for (size_t i = 0; i < sizeof nulls / sizeof nulls[0]; i++) {
        node->is_null |= parser->event.data.scalar.plain_implicit && strcmp(node->text, nulls[i]) == 0;
    }

    if (strlen(node->text) != parser->event.data.scalar.length) {
        return document_fail(parser->error, node->line, "a text must not contain NUL");
    }
    return true;
}

static bool read_alias(struct parser *parser, struct document_node *node)
{
    const char *name = (const char *)parser->event.data.alias.anchor;
    size_t line = node->line;
    for (const struct anchor *anchor = parser->anchors; anchor != NULL; anchor = anchor->next) {
        if (strcmp(anchor->name, name) == 0) {
            *node = anchor->node;
            node->line = line;
            parser->extent.values += anchor->extent.values;
            parser->extent.text_bytes += anchor->extent.text_bytes;
            return true;
        }
    }

    return document_fail(parser->error, line, "no value before this one has the anchor &%s", UTF8_SHORT_TEXT(name));
}

static bool read_list(struct parser *parser, struct document_node *list, unsigned depth)
{
    list->kind = DOCUMENT_LIST;
    for (struct document_node **end = &list->first; next_event(parser); end = &(*end)->next) {
        if (parser->event.type == YAML_SEQUENCE_END_EVENT) {
            return true;
        }

        *end = command_alloc(parser->memory, sizeof **end);
        if (!read_node(parser, *end, depth + 1)) {
            return false;
        }
    }
    return false;
}

/* Adds a copy of the member. If the map has its key already, a merged member is dropped, and another one is refused. */
static bool add_member(struct parser *parser, struct document_node *map, const struct document_node *member,
                       bool is_merged)
{
    struct document_node **end = &map->first;
    for (size_t count = 1; *end != NULL; end = &(*end)->next) {
        if (strcmp((*end)->key, member->key) == 0) {
            if (is_merged) {
                return true;
            }
            return document_fail(parser->error, member->line, "the key '%s' is given twice, first in line %zu",
                                 UTF8_SHORT_TEXT(member->key), (*end)->line);
        }

        if (++count > KEYS_MAX) {
            return document_fail(parser->error, member->line, "a map has more than %d keys", KEYS_MAX);
        }
    }

    *end = command_alloc(parser->memory, sizeof **end);
    **end = *member;
    (*end)->next = NULL;
    return true;
}

/* `from` is the value of the key `<<`: a map, or a list of maps (https://yaml.org/type/merge.html). */
static bool merge(struct parser *parser, struct document_node *map, const struct document_node *from)
{
    const struct document_node *source = from->kind == DOCUMENT_LIST ? from->first : from;
    for (; source != NULL; source = source->next) {
        if (source->kind != DOCUMENT_MAP) {
            return document_fail(parser->error, from->line, "<< needs a map, or a list of maps");
        }

        for (const struct document_node *member = source->first; member != NULL; member = member->next) {
            if (!add_member(parser, map, member, true)) {
                return false;
            }
        }
    }
    return true;
}

static bool read_member(struct parser *parser, struct document_node *member, unsigned depth)
{
    struct document_node key;
    if (!read_node(parser, &key, depth) || !next_event(parser) || !read_node(parser, member, depth)) {
        return false;
    }

    member->key = key.text;
    member->line = key.line;
    if (key.kind != DOCUMENT_TEXT) {
        return document_fail(parser->error, key.line, "a key must be text");
    }
    return true;
}

/* Merges last, because the map's own keys win. */
static bool read_map(struct parser *parser, struct document_node *map, unsigned depth)
{
    struct document_node member, merges = {.kind = DOCUMENT_MAP};
    map->kind = DOCUMENT_MAP;
    while (next_event(parser)) {
        if (parser->event.type == YAML_MAPPING_END_EVENT) {
            if (merges.first == NULL) {
                return true;
            }
            return merge(parser, map, merges.first);
        }

        if (!read_member(parser, &member, depth + 1) ||
            !add_member(parser, strcmp(member.key, "<<") == 0 ? &merges : map, &member, false)) {
            return false;
        }
    }
    return false;
}

/* An anchor is known only after its node has ended, so no node can contain itself. */
static bool add_anchor(struct parser *parser, const char *name, const struct document_node *node, struct extent before)
{
    const struct extent extent = {parser->extent.values - before.values, parser->extent.text_bytes - before.text_bytes};
    struct anchor *anchor = command_alloc(parser->memory, sizeof *anchor);
    *anchor = (struct anchor){parser->anchors, name, *node, extent};
    parser->anchors = anchor;

    parser->anchor_count++;
    if (parser->anchor_count > ANCHORS_MAX) {
        return document_fail(parser->error, node->line, "the file has more than %d anchors", ANCHORS_MAX);
    }
    return true;
}

/* Refuses a tag, unless it only names one of YAML's own types. YAML takes each word that begins with ! for a tag. If
 * the tag were dropped, `!=1.2.0 <2.0.0` would mean `<2.0.0`. */
static bool check_tag(struct parser *parser, const yaml_char_t *tag)
{
    static const char *const harmless[] = {YAML_STR_TAG, YAML_INT_TAG, YAML_FLOAT_TAG,           YAML_BOOL_TAG,
                                           YAML_SEQ_TAG, YAML_MAP_TAG, "tag:yaml.org,2002:merge"};

    bool is_harmless = tag == NULL;
    for (size_t i = 0; !is_harmless && i < sizeof harmless / sizeof harmless[0]; i++) {
        is_harmless = strcmp((const char *)tag, harmless[i]) == 0;
    }

    if (is_harmless) {
        return true;
    }
    return document_fail(
        parser->error, parser->event.start_mark.line + 1,
        "'%s' is a tag of YAML, which qvtctl does not know; a value that begins with ! must be in quotes",
        UTF8_SHORT_TEXT((const char *)tag));
}

static bool check_extent(struct parser *parser, size_t line)
{
    if (parser->extent.text_bytes > (size_t)FILE_MIB_MAX << 20) {
        return document_fail(parser->error, line, "the file has more than %d MiB of text, with that of its aliases",
                             FILE_MIB_MAX);
    }
    if (parser->extent.values > VALUES_MAX) {
        return document_fail(parser->error, line, "the file has more than %d values, with those of its aliases",
                             VALUES_MAX);
    }
    return true;
}

/* On entry, the current event is the node's first. On return, it is the node's last. */
static bool read_node(struct parser *parser, struct document_node *node, unsigned depth)
{
    const yaml_event_t *event = &parser->event;
    const struct extent before = parser->extent;
    const char *anchor = NULL;
    bool is_read;

    parser->extent.values++;
    *node = (struct document_node){.line = event->start_mark.line + 1};
    if (depth > DEPTH_MAX) {
        return document_fail(parser->error, node->line, "lists and maps are nested more than %d deep", DEPTH_MAX);
    }

    switch (event->type) {
    case YAML_ALIAS_EVENT: is_read = read_alias(parser, node); break;
    case YAML_SEQUENCE_START_EVENT:
        anchor = copy_text(parser, event->data.sequence_start.anchor);
        is_read = check_tag(parser, event->data.sequence_start.tag) && read_list(parser, node, depth);
        break;
    case YAML_MAPPING_START_EVENT:
        anchor = copy_text(parser, event->data.mapping_start.anchor);
        is_read = check_tag(parser, event->data.mapping_start.tag) && read_map(parser, node, depth);
        break;
    default:
        anchor = copy_text(parser, event->data.scalar.anchor);
        is_read = check_tag(parser, event->data.scalar.tag) && read_scalar(parser, node);
        break;
    }

    if (!is_read || !check_extent(parser, node->line)) {
        return false;
    }
    if (anchor != NULL) {
        return add_anchor(parser, anchor, node, before);
    }
    return true;
}

static bool read_documents(struct parser *parser, struct document_node **end)
{
    while (next_event(parser)) {
        if (parser->event.type == YAML_STREAM_END_EVENT) {
            return true;
        }

        if (parser->event.type == YAML_DOCUMENT_START_EVENT) {
            *end = command_alloc(parser->memory, sizeof **end);
            if (!next_event(parser) || !read_node(parser, *end, 0)) {
                return false;
            }
            end = &(*end)->next;
        }
    }
    return false;
}

static bool parse_text(char *text, struct arena *memory, struct document_node *list, struct document_error *error)
{
    struct parser parser = {.text = text, .memory = memory, .error = error};
    if (text[strspn(text, " \t\n")] == '{') {
        json_to_yaml(text);
    }

    if (yaml_parser_initialize(&parser.yaml) == 0) {
        command_end_without_memory();
    }
    yaml_parser_set_input_string(&parser.yaml, (const unsigned char *)text, strlen(text));

    bool is_read = read_documents(&parser, &list->first);
    yaml_event_delete(&parser.event);
    yaml_parser_delete(&parser.yaml);
    return is_read;
}

bool document_read(FILE *file, struct arena *memory, struct document_node **out, struct document_error *error)
{
    struct buf text = BUF_INIT;
    *out = command_alloc(memory, sizeof **out);
    (*out)->kind = DOCUMENT_LIST;
    bool is_read = read_text(file, &text, error) && parse_text((char *)text.data, memory, *out, error);
    buf_deinit(&text);
    return is_read;
}

/* ---- finding values ---- */

const struct document_node *document_find(const struct document_node *node, const char *keys)
{
    for (; node != NULL && keys[0] != '\0'; keys += strspn(keys, " ")) {
        const qvt_slice key = qvt_slice_make(keys, strcspn(keys, " "));
        node = node->kind == DOCUMENT_MAP ? node->first : NULL;
        while (node != NULL && !qvt_slice_equal(qvt_slice_text(node->key), key)) {
            node = node->next;
        }
        keys += key.len;
    }
    return node;
}

const struct document_node *document_first(const struct document_node *node, const char *keys)
{
    const struct document_node *found = document_find(node, keys);
    return found != NULL ? found->first : NULL;
}

char *document_text(const struct document_node *node, const char *keys)
{
    const struct document_node *found = document_find(node, keys);
    return command_or_empty(found != NULL && !found->is_null ? found->text : NULL);
}

bool document_has_text(const struct document_node *node, const char *keys, const char *text)
{
    return strcmp(document_text(node, keys), text) == 0;
}
