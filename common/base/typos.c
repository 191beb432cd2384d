#include "base/typos.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/minmax.h"

/* Only so many letters of each word are compared. */
enum { LETTERS_MAX = 128 };

#define VARIABLE_PREFIX "QVT"

static bool is_same_letter(char a, char b)
{
    return tolower((unsigned char)a) == tolower((unsigned char)b);
}

/* The Damerau-Levenshtein distance, in which no letter is edited twice. */
static size_t distance(const char *a, size_t a_len, const char *b, size_t b_len)
{
    size_t rows[3][LETTERS_MAX + 1];
    size_t *before = rows[0], *last = rows[1], *now = rows[2];
    for (size_t j = 0; j <= b_len; j++) {
        before[j] = last[j] = j;
    }

    for (size_t i = 1; i <= a_len; i++) {
        now[0] = i;
        for (size_t j = 1; j <= b_len; j++) {
            const size_t replaced = last[j - 1] + (is_same_letter(a[i - 1], b[j - 1]) ? 0 : 1);
            now[j] = min_size(min_size(last[j], now[j - 1]) + 1, replaced);
            if (i > 1 && j > 1 && is_same_letter(a[i - 1], b[j - 2]) && is_same_letter(a[i - 2], b[j - 1])) {
                now[j] = min_size(now[j], before[j - 2] + 1);
            }
        }

        size_t *free_row = before;
        before = last;
        last = now;
        now = free_row;
    }
    return last[b_len];
}

size_t typos_count(const char *typed, const char *name)
{
    if (typed == NULL) {
        return TYPOS_TOO_MANY;
    }

    const size_t name_len = strnlen(name, LETTERS_MAX);
    const size_t typos = distance(typed, strnlen(typed, LETTERS_MAX), name, name_len);
    return typos * 3 <= name_len ? typos : TYPOS_TOO_MANY;
}

bool typos_is_nearer(const char *typed, const char *name, size_t *fewest)
{
    const size_t typos = typos_count(typed, name);
    if (typos >= *fewest) {
        return false;
    }
    *fewest = typos;
    return true;
}

/* Returns how many letters it has written. */
static size_t copy_without_underscores(char out[LETTERS_MAX], qvt_slice text)
{
    size_t len = 0;
    for (size_t i = 0; i < text.len && len < LETTERS_MAX; i++) {
        if (text.data[i] != '_') {
            out[len++] = (char)text.data[i];
        }
    }
    return len;
}

bool typos_is_near_miss(qvt_slice typed, const char *variable)
{
    const size_t prefix_len = strlen(VARIABLE_PREFIX);
    if (typed.len < prefix_len || strncasecmp((const char *)typed.data, VARIABLE_PREFIX, prefix_len) != 0) {
        return false;
    }

    char a[LETTERS_MAX], b[LETTERS_MAX];
    const size_t a_len = copy_without_underscores(a, typed);
    const size_t b_len = copy_without_underscores(b, qvt_slice_text(variable));
    return distance(a, a_len, b, b_len) <= 1;
}
