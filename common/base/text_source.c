#include "base/text_source.h"

enum { NOT_UTF16 = 2 };

void text_source_init(struct text_source *source, FILE *file)
{
    uint8_t *first = source->ahead;
    *source = (struct text_source){.file = file, .high = NOT_UTF16};
    source->ahead_len = (unsigned)fread(first, 1, 3, file);

    if (source->ahead_len == 3 && first[0] == 0xef && first[1] == 0xbb && first[2] == 0xbf) {
        source->ahead_at = 3;
    } else if (source->ahead_len >= 2) {
        bool has_bom = (first[0] == 0xff && first[1] == 0xfe) || (first[0] == 0xfe && first[1] == 0xff);
        source->ahead_at = has_bom ? 2 : 0;
        if (has_bom) {
            source->high = first[0] == 0xff ? 1 : 0;
        } else if ((first[0] == 0) != (first[1] == 0)) {
            /* RFC 4627 §3: these texts begin with an ASCII character, so the zero byte tells the encoding. */
            source->high = first[0] == 0 ? 0 : 1;
        }
    }
}

static int next_byte(struct text_source *source)
{
    if (source->ahead_at < source->ahead_len) {
        return source->ahead[source->ahead_at++];
    }
    return getc(source->file);
}

/* The next 16 bits, or EOF. If the file ends after 8 bits, returns a surrogate that is invalid on its own. */
static long next_unit(struct text_source *source)
{
    int first = next_byte(source);
    if (first == EOF) {
        return EOF;
    }

    int second = next_byte(source);
    if (second == EOF) {
        return 0xdc00;
    }
    return source->high == 0 ? first << 8 | second : second << 8 | first;
}

static unsigned encoded_len(uint32_t c)
{
    if (c < 0x80) {
        return 1;
    }
    if (c < 0x800) {
        return 2;
    }
    return c < 0x10000 ? 3 : 4;
}

static void put_character(struct text_source *source, uint32_t c)
{
    static const uint8_t LEADS[] = {0, 0, 0xc0, 0xe0, 0xf0};
    unsigned len = encoded_len(c);
    for (unsigned i = len; i > 1; i--) {
        source->character[i - 1] = (uint8_t)(0x80 | (c & 0x3f));
        c >>= 6;
    }
    source->character[0] = (uint8_t)(LEADS[len] | c);
    source->character_len = len;
    source->character_at = 0;
}

static int next_of_text(struct text_source *source)
{
    if (source->high == NOT_UTF16) {
        return next_byte(source);
    }

    if (source->character_at == source->character_len) {
        long unit = next_unit(source);
        if (unit == EOF) {
            return EOF;
        }

        if (unit >= 0xd800 && unit < 0xe000) {
            if (unit >= 0xdc00) {
                return TEXT_SOURCE_BROKEN;
            }
            long low = next_unit(source);
            if (low < 0xdc00 || low >= 0xe000) {
                return TEXT_SOURCE_BROKEN;
            }
            unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
        }

        put_character(source, (uint32_t)unit);
    }
    return source->character[source->character_at++];
}

int text_source_next(struct text_source *source)
{
    int c = next_of_text(source);
    if (c == '\n' && source->after_cr) {
        c = next_of_text(source);
    }
    source->after_cr = c == '\r';
    return c == '\r' ? '\n' : c;
}
