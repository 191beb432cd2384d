/* Strings of JSON (RFC 8259 §7). */
#include "json/parser.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/hex.h"
#include "base/utf8.h"

bool json_parser_fail(struct json_parser *parser, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    (void)vsnprintf(parser->fault, sizeof(parser->fault), format, list);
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
    unsigned more = character < 0x800 ? 1 : character < 0x10000 ? 2 : 3;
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

bool json_parser_string(struct json_parser *parser, char **out)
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
    return (bits & 0x80u) == 0 || utf8_is_valid(content) || refuse_bytes(parser, content);
}
