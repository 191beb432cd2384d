#include "rules/etag.h"

#include <string.h>

static bool is_among(const char *list, qvt_slice etag)
{
    static const char BETWEEN[] = ", ";
    for (const char *at = list + strspn(list, BETWEEN); *at != '\0'; at += strspn(at, BETWEEN)) {
        qvt_slice each = qvt_slice_make(at, strcspn(at, BETWEEN));
        if (etag.len != 0 && (qvt_slice_equal(each, etag) || qvt_slice_equal(each, qvt_slice_text("*")))) {
            return true;
        }
        at += each.len;
    }
    return false;
}

bool etag_meets(const char *condition, qvt_slice etag)
{
    if (*condition == '\0') {
        return true;
    }
    if (*condition == '!') {
        return !is_among(condition + 1, etag);
    }
    return is_among(condition, etag);
}
