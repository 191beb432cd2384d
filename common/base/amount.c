/* Computes with whole numbers, because strtod depends on the locale, and 1.001 * 1000 is a little less than 1001. */
#include "base/amount.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/trim.h"

#define MILLISECOND_NS UINT64_C(1000000)
#define SECOND_NS (1000 * MILLISECOND_NS)
#define DAY_NS (86400 * SECOND_NS)
#define LONGEST_NS (500 * 365 * DAY_NS)

/* The text without the blanks at its ends. `at` moves on while the text is read. */
struct cursor {
    const char *at, *end;
};

/* The digits before and behind the point. */
struct decimal {
    qvt_slice whole, fraction;
};

static struct cursor cursor_of(const char *text)
{
    qvt_slice value = trim_blanks(qvt_slice_text(text));
    return (struct cursor){(const char *)value.data, (const char *)value.data + value.len};
}

static void skip_blanks(struct cursor *cursor)
{
    qvt_slice rest = trim_blanks(qvt_slice_make(cursor->at, (size_t)(cursor->end - cursor->at)));
    cursor->at = cursor->end - rest.len;
}

/* Reads the longest run of these characters. None of them may be a blank. */
static qvt_slice read_run(struct cursor *cursor, const char *characters)
{
    qvt_slice run = qvt_slice_make(cursor->at, strspn(cursor->at, characters));
    cursor->at += run.len;
    return run;
}

/* Reads "12", "12.5" or ".5", and the blanks after it. */
static bool read_decimal(struct cursor *cursor, struct decimal *out)
{
    static const char digits[] = "0123456789";
    *out = (struct decimal){.whole = read_run(cursor, digits)};
    bool has_point = *cursor->at == '.';
    if (has_point) {
        cursor->at++;
        out->fraction = read_run(cursor, digits);
    }
    skip_blanks(cursor);
    return has_point ? out->fraction.len > 0 : out->whole.len > 0;
}

/* Multiplies the number by the factor, and rounds down. *is_exact: nothing was lost. False: the product is above
 * max. */
static bool multiply(struct decimal number, uint64_t factor, uint64_t max, uint64_t *out, bool *is_exact)
{
    uint64_t whole = 0, fraction = 0;
    *is_exact = true;
    for (size_t i = 0; i < number.whole.len; i++) {
        uint64_t digit = (uint64_t)(number.whole.data[i] - '0');
        if (whole > max / factor / 10) {
            return false;
        }
        whole = whole * 10 + digit;
    }

    for (size_t i = number.fraction.len; i-- > 0;) {
        fraction += (uint64_t)(number.fraction.data[i] - '0') * factor;
        *is_exact = *is_exact && fraction % 10 == 0;
        fraction /= 10;
    }

    *out = whole * factor + fraction;
    return whole <= max / factor && *out <= max;
}

/* Reads a unit and the blanks after it. Returns its nanoseconds, or 0 if no unit is there. */
static uint64_t read_unit(struct cursor *cursor)
{
    static const struct {
        const char *name;
        uint64_t ns;
    } units[] = {/* A name comes before those that it begins with. */
                 {"w", 7 * DAY_NS},
                 {"d", DAY_NS},
                 {"h", 3600 * SECOND_NS},
                 {"min", 60 * SECOND_NS},
                 {"ms", MILLISECOND_NS},
                 {"m", 60 * SECOND_NS},
                 {"sec", SECOND_NS},
                 {"s", SECOND_NS},
                 {"us", 1000},
                 {"µs", 1000},
                 {"ns", 1}};

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        size_t len = strlen(units[i].name);
        if (strncmp(cursor->at, units[i].name, len) == 0) {
            cursor->at += len;
            skip_blanks(cursor);
            return units[i].ns;
        }
    }
    return 0;
}

bool amount_read_duration(const char *text, uint64_t *out_ms)
{
    struct cursor cursor = cursor_of(text);
    uint64_t sum_ns = 0, unit_before = UINT64_MAX;

    do {
        struct decimal number;
        uint64_t ns;
        bool is_exact;
        if (!read_decimal(&cursor, &number)) {
            return false;
        }

        bool is_alone = unit_before == UINT64_MAX && cursor.at == cursor.end;
        uint64_t unit = SECOND_NS;
        if (!is_alone) {
            unit = read_unit(&cursor);
        }
        if (unit == 0 || unit >= unit_before || !multiply(number, unit, LONGEST_NS - sum_ns, &ns, &is_exact)) {
            return false;
        }

        sum_ns += ns;
        if (sum_ns == 0 && !is_exact) {
            sum_ns = 1; /* less than a nanosecond is still more than 0 */
        }
        unit_before = unit;
    } while (cursor.at < cursor.end);

    /* 0 often means "never", so a very short time must not become 0. */
    *out_ms = sum_ns > 0 && sum_ns < MILLISECOND_NS ? 1 : sum_ns / MILLISECOND_NS;
    return true;
}

bool amount_read_share(const char *text, uint32_t *out_basis_points)
{
    struct cursor cursor = cursor_of(text);
    struct decimal number;
    uint64_t basis_points;
    bool is_exact;
    if (!read_decimal(&cursor, &number) || !multiply(number, 100, 10000, &basis_points, &is_exact) || !is_exact) {
        return false;
    }

    *out_basis_points = (uint32_t)basis_points;
    return cursor.at + (*cursor.at == '%' ? 1 : 0) == cursor.end;
}

const char *amount_show_share(uint32_t basis_points, struct amount_text *room)
{
    uint32_t whole = basis_points / 100, hundredths = basis_points % 100;
    if (hundredths == 0) {
        snprintf(room->text, sizeof room->text, "%" PRIu32 "%%", whole);
    } else if (hundredths % 10 == 0) {
        snprintf(room->text, sizeof room->text, "%" PRIu32 ".%" PRIu32 "%%", whole, hundredths / 10);
    } else {
        snprintf(room->text, sizeof room->text, "%" PRIu32 ".%02" PRIu32 "%%", whole, hundredths);
    }
    return room->text;
}
