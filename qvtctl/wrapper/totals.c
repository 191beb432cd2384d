#include "qvtctl/wrapper/totals.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"
#define TOTAL_MAX 9007199254740992.0 /* 2^53; above it, a double misses whole numbers */

static bool read_total(const char **text, uint64_t *out)
{
    const char *begin = *text + strspn(*text, BLANKS);
    char *end;
    const double total = strtod(begin, &end);
    if (isdigit((unsigned char)*begin) == 0 || total > TOTAL_MAX || strchr(BLANKS, *end) == NULL) {
        return false;
    }

    *text = end;
    *out = (uint64_t)total;
    return true;
}

bool totals_read(struct totals *totals, const char *text, struct new_calls *out)
{
    struct totals now = {.are_known = true};
    if (!read_total(&text, &now.calls) || !read_total(&text, &now.failures) || text[strspn(text, BLANKS)] != '\0' ||
        now.failures > now.calls) {
        return false;
    }

    *out = (struct new_calls){0, 0};
    if (now.calls == 0 && totals->calls > 0) {
        return true; /* `curl | awk` prints this if curl fails; the next reading must not count all calls again */
    }

    if (totals->are_known && now.calls >= totals->calls && now.failures >= totals->failures) {
        /* A program may count a call when it begins, and its failure only after the next reading. */
        const uint64_t calls = now.calls - totals->calls;
        out->failed = now.failures - totals->failures;
        out->ok = calls > out->failed ? calls - out->failed : 0;
    }
    *totals = now;
    return true;
}
