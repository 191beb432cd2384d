/* Checks, cuts and escapes UTF-8.
 *
 * The checks read ASCII eight bytes at a time, and decode only other characters. Nothing here fails: a check says
 * how much of the text is valid, and escaping writes each other byte as \xNN. */
#include "base/utf8.h"

#include <stdio.h>
#include <string.h>

#include "base/hex.h"

static const char ellipsis[] = "…";

static bool is_continuation(uint8_t byte)
{
    return (byte & 0xc0u) == 0x80u;
}

/* The length a lead byte announces; 0 for bytes that cannot start a character (RFC 3629 §4). */
static size_t announced_len(uint8_t lead)
{
    if (lead < 0x80) {
        return 1;
    }
    if (lead < 0xc2) {
        return 0;
    }
    if (lead < 0xe0) {
        return 2;
    }
    if (lead < 0xf0) {
        return 3;
    }
    return lead < 0xf5 ? 4 : 0;
}

/* Decodes the first character; returns its length, 0 when it is not valid. */
static size_t decode(qvt_slice text, uint32_t *character)
{
    size_t len = text.len == 0 ? 0 : announced_len(text.data[0]);
    if (len == 0 || len > text.len) {
        return 0;
    }

    static const uint8_t lead_bits[] = {0, 0x7f, 0x1f, 0x0f, 0x07};
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint32_t value = text.data[0] & lead_bits[len];
    for (size_t i = 1; i < len; i++) {
        if (!is_continuation(text.data[i])) {
            return 0;
        }
        value = value << 6 | (text.data[i] & 0x3fu);
    }

    if (value < least[len] || value > 0x10ffff || (value >= 0xd800 && value <= 0xdfff)) {
        return 0;
    }
    *character = value;
    return len;
}

static bool is_printable(uint32_t character)
{
    return character >= 0x20 && !(character >= 0x7f && character <= 0x9f) && character != 0x2028 && character != 0x2029;
}

enum { WORD = sizeof(uint64_t) };

static bool is_ascii(const uint8_t bytes[WORD])
{
    return utf8_is_ascii(qvt_slice_make(bytes, WORD));
}

/* Most text is ASCII: eight bytes at a time. */
static size_t ascii_len(qvt_slice text)
{
    size_t len = 0;
    for (; text.len - len >= WORD; len += WORD) {
        if (!is_ascii(text.data + len)) {
            return len;
        }
    }

    if (text.len >= WORD && is_ascii(text.data + text.len - WORD)) { /* the rest, with some of what was before it */
        return text.len;
    }
    while (len < text.len && text.data[len] < 0x80) {
        len++;
    }
    return len;
}

size_t utf8_valid_len(qvt_slice text)
{
    uint32_t character = 0;
    qvt_slice rest = text;
    for (;;) {
        size_t ascii = ascii_len(rest);
        if (ascii == rest.len) {
            return text.len;
        }

        rest = qvt_slice_make(rest.data + ascii, rest.len - ascii);
        size_t len = decode(rest, &character);
        if (len == 0) {
            return text.len - rest.len;
        }
        rest = qvt_slice_make(rest.data + len, rest.len - len);
    }
}

bool utf8_is_valid(qvt_slice text)
{
    return utf8_valid_len(text) == text.len;
}

size_t utf8_printable_len(qvt_slice text)
{
    uint32_t character = 0;
    if (text.len > 0 && text.data[0] >= 0x20 && text.data[0] < 0x7f) {
        return 1;
    }
    size_t len = decode(text, &character);
    return len > 0 && is_printable(character) ? len : 0;
}

/* ASCII without control characters. */
static bool is_plain(const uint8_t bytes[WORD])
{
    const uint64_t ones = UINT64_C(0x0101010101010101), tops = ones << 7;
    uint64_t word;
    memcpy(&word, bytes, sizeof(word));
    bool has_high = ((word | (word + ones)) & tops) != 0; /* 0x7f and above */
    return !has_high && (((word | tops) - ones * 0x20) & tops) == tops;
}

bool utf8_is_printable(qvt_slice text)
{
    while (text.len >= WORD && is_plain(text.data)) {
        text = qvt_slice_make(text.data + WORD, text.len - WORD);
    }

    while (text.len > 0) {
        size_t len = utf8_printable_len(text);
        if (len == 0) {
            return false;
        }
        text = qvt_slice_make(text.data + len, text.len - len);
    }
    return true;
}

size_t utf8_cut(qvt_slice text, size_t max)
{
    if (text.len <= max) {
        return text.len;
    }

    size_t lead = max;
    while (lead > 0 && max - lead < 3 && is_continuation(text.data[lead])) {
        lead--;
    }
    return lead + announced_len(text.data[lead]) > max ? lead : max;
}

/* The length of a tab or a line break at the start of the text, else 0. A terminal writes over the line after a CR that
 * stands alone. */
static size_t layout_len(qvt_slice text)
{
    if (text.len >= 2 && text.data[0] == '\r' && text.data[1] == '\n') {
        return 2;
    }
    return text.len > 0 && (text.data[0] == '\n' || text.data[0] == '\t') ? 1 : 0;
}

/* Removes from *text the part that it has written. */
static size_t escape(qvt_slice *text, enum utf8_lines lines, char *out, size_t cap)
{
    size_t written = 0;
    while (text->len > 0) {
        size_t len = utf8_printable_len(*text);
        if (len == 0 && lines == UTF8_LINES) {
            len = layout_len(*text);
        }
        size_t need = len == 0 ? 4 : len;
        if (need > cap - written) {
            break;
        }

        if (len == 0) {
            out[written] = '\\';
            out[written + 1] = 'x';
            (void)hex_write(out + written + 2, text->data, 1);
            len = 1;
        } else {
            memcpy(out + written, text->data, len);
        }

        written += need;
        *text = qvt_slice_make(text->data + len, text->len - len);
    }
    return written;
}

size_t utf8_escape(qvt_slice text, char *out, size_t cap)
{
    return escape(&text, UTF8_ONE_LINE, out, cap);
}

void utf8_show(qvt_slice text, enum utf8_lines lines, char *out, size_t size)
{
    qvt_slice rest = text;
    size_t len = escape(&rest, lines, out, size - 1);
    if (rest.len == 0) {
        out[len] = '\0';
        return;
    }

    len = escape(&text, lines, out, size - sizeof(ellipsis));
    memcpy(out + len, ellipsis, sizeof(ellipsis));
}

static bool format_at(char *out, size_t size, size_t at, const char *format, va_list arguments) QVT_PRINTF(4, 0);

static bool format_at(char *out, size_t size, size_t at, const char *format, va_list arguments)
{
    int added = vsnprintf(out + at, size - at, format, arguments);
    if (added >= 0 && (size_t)added < size - at) {
        return true;
    }
    size_t len = utf8_cut(qvt_slice_make(out, added < 0 ? at : size - 1), size - sizeof(ellipsis));
    memcpy(out + len, ellipsis, sizeof(ellipsis));
    return false;
}

bool utf8_vformat(char *out, size_t size, const char *format, va_list arguments)
{
    return format_at(out, size, 0, format, arguments);
}

bool utf8_format(char *out, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    bool fits = format_at(out, size, 0, format, arguments);
    va_end(arguments);
    return fits;
}

bool utf8_append(char *out, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    bool fits = format_at(out, size, strlen(out), format, arguments);
    va_end(arguments);
    return fits;
}

const char *utf8_shorten(qvt_slice text, struct utf8_short *room)
{
    utf8_show(text, UTF8_ONE_LINE, room->text, sizeof(room->text));
    return room->text;
}

const char *utf8_quote(qvt_slice text, struct utf8_word *room)
{
    static const char PLAIN[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,/:@";
    const char *shown = UTF8_SHORT(text);
    const char *quote = shown[0] != '\0' && shown[strspn(shown, PLAIN)] == '\0' ? "" : "'";

    (void)utf8_format(room->text, sizeof room->text, "%s", quote);
    for (; *shown != '\0'; shown++) {
        size_t len = strlen(room->text);
        (void)snprintf(room->text + len, sizeof room->text - len, *shown == '\'' ? "'\\'%c" : "%c", *shown);
    }
    (void)utf8_append(room->text, sizeof room->text, "%s", quote);
    return room->text;
}
