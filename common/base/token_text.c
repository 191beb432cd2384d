#include "base/token_text.h"

#include <string.h>

#include "base/trim.h"

qvt_slice token_text_find(const char *text)
{
    qvt_slice all = trim_blanks(qvt_slice_text(text));
    const char *begin = strstr(text, "qvt_");
    if (begin == NULL || (begin > text && strchr(" \t\"'=:", begin[-1]) == NULL)) {
        return all;
    }
    size_t len = strcspn(begin, " \t\r\n\"'");
    const char *rest = begin + len + strspn(begin + len, " \t\r\n\"'");
    return *rest == '\0' || *rest == '#' ? trim_blanks(qvt_slice_make(begin, len)) : all;
}
