#include "rules/scan.h"

#include "base/check.h"

qvt_status scan_refuse(const char **why, const char *rule)
{
    *why = rule;
    return QVT_INVALID_ARGUMENT;
}

qvt_status scan_number(struct scan *scan, uint32_t *out, const char **why)
{
    const uint8_t *text = scan->text.data;
    size_t at = scan->at;
    uint64_t value = 0;
    for (; at < scan->text.len && text[at] >= '0' && text[at] <= '9'; at++) {
        value = value * 10 + (text[at] - (uint64_t)'0');
        if (value > UINT32_MAX) {
            return scan_refuse(why, "a numeric part must not exceed 4294967295");
        }
    }

    if (at == scan->at) {
        return scan_refuse(why, "a numeric part must consist of digits");
    }
    scan->at = at;
    *out = (uint32_t)value;
    return QVT_OK;
}

static bool is_identifier_character(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '-';
}

static qvt_status identifier(struct scan *scan, bool is_prerelease, const char **why)
{
    size_t start = scan->at;
    while (is_identifier_character(scan_peek(scan))) {
        scan->at++;
    }
    if (scan->at > start) {
        return QVT_OK;
    }

    if (is_prerelease) {
        return scan_refuse(why, "a pre-release identifier must be one or more of [0-9A-Za-z-]");
    }
    return scan_refuse(why, "a build identifier must be one or more of [0-9A-Za-z-]");
}

qvt_status scan_prerelease(struct scan *scan, qvt_slice *out, const char **why)
{
    size_t start = scan->at;
    do {
        QVT_TRY(identifier(scan, true, why));
    } while (scan_take(scan, '.'));
    *out = qvt_slice_make(scan->text.data + start, scan->at - start);
    return QVT_OK;
}

qvt_status scan_build(struct scan *scan, const char **why)
{
    do {
        QVT_TRY(identifier(scan, false, why));
    } while (scan_take(scan, '.'));
    return QVT_OK;
}
