#include "base/hex.h"

#include <arpa/inet.h>
#include <string.h>

static const char digits[] = "0123456789abcdef";

int hex_value(uint8_t digit)
{
    if (digit >= '0' && digit <= '9') {
        return digit - '0';
    }
    return digit >= 'a' && digit <= 'f' ? digit - 'a' + 10 : -1;
}

int hex_value_any_case(uint8_t digit)
{
    return hex_value(digit >= 'A' && digit <= 'F' ? digit | 0x20 : digit);
}

char *hex_write(char *out, const void *bytes, size_t len)
{
    const uint8_t *at = bytes;
    for (size_t i = 0; i < len; i++) {
        *out++ = digits[at[i] >> 4];
        *out++ = digits[at[i] & 15];
    }
    return out;
}

/* Eight digits at a time: each goes into a byte of its own, and those above 9 are moved on to the letters. */
static char *write_half(char *out, uint32_t number)
{
    uint64_t each = number;
    each = (each | each << 16) & UINT64_C(0x0000ffff0000ffff);
    each = (each | each << 8) & UINT64_C(0x00ff00ff00ff00ff);
    each = (each | each << 4) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    uint64_t is_letter = (each + UINT64_C(0x0606060606060606)) >> 4 & UINT64_C(0x0101010101010101);
    each += UINT64_C(0x3030303030303030) + is_letter * ('a' - '0' - 10);
    const uint32_t text[] = {htonl((uint32_t)(each >> 32)), htonl((uint32_t)each)};
    memcpy(out, text, sizeof text);
    return out + sizeof text;
}

char *hex_write_u64(char *out, uint64_t number)
{
    out = write_half(out, (uint32_t)(number >> 32));
    return write_half(out, (uint32_t)number);
}

bool hex_read(void *out, size_t len, qvt_slice text)
{
    uint8_t *bytes = out;
    for (size_t i = 0; i < len; i++) {
        if (i >= text.len / 2) {
            return false;
        }
        int high = hex_value(text.data[2 * i]);
        if (high < 0) {
            return false;
        }
        int low = hex_value(text.data[2 * i + 1]);
        if (low < 0) {
            return false;
        }

        bytes[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}
