#include "rules/rollouts/build_name.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define KEY_MARK '@'

static void format_key(char out[BUILD_KEY_DIGITS_MAX + 1], uint64_t key)
{
    (void)snprintf(out, BUILD_KEY_DIGITS_MAX + 1, "%016" PRIx64, key);
}

void build_name_with_key(char out[BUILD_NAME_SIZE], qvt_slice plain, uint64_t key, int digits)
{
    char hex[BUILD_KEY_DIGITS_MAX + 1];
    format_key(hex, key);
    (void)snprintf(out, BUILD_NAME_SIZE, "%.*s%c%.*s", (int)plain.len, (const char *)plain.data, KEY_MARK, digits, hex);
}

qvt_slice build_name_without_key(qvt_slice name)
{
    if (name.len == 0 || memchr(name.data, KEY_MARK, name.len) == NULL) {
        return name;
    }

    size_t digits = 0;
    while (isxdigit(name.data[name.len - digits - 1])) {
        digits++;
    }

    const bool has_mark = name.data[name.len - digits - 1] == KEY_MARK;
    if (!has_mark || digits < BUILD_KEY_DIGITS_MIN || digits > BUILD_KEY_DIGITS_MAX) {
        return name;
    }
    return qvt_slice_make(name.data, name.len - digits - 1);
}

bool build_has_plain_name(qvt_slice build_id, qvt_slice version, qvt_slice name)
{
    if (name.len >= build_id.len) {
        return qvt_slice_equal(build_id.len > 0 ? build_id : version, name);
    }
    const uint8_t *tail = build_id.data + build_id.len - name.len;
    return tail[-1] == BUILD_ID_SEPARATOR && qvt_slice_equal(qvt_slice_make(tail, name.len), name);
}

bool build_is_called(uint64_t key, qvt_slice build_id, qvt_slice version, qvt_slice name)
{
    if (build_has_plain_name(build_id, version, name)) {
        return true;
    }

    const qvt_slice plain = build_name_without_key(name);
    if (plain.len == name.len || !build_has_plain_name(build_id, version, plain)) {
        return false;
    }

    char hex[BUILD_KEY_DIGITS_MAX + 1];
    format_key(hex, key);
    return memcmp(hex, name.data + plain.len + 1, name.len - plain.len - 1) == 0;
}
