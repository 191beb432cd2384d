/* Durations and shares, as people type them. */
#ifndef QVT_BASE_AMOUNT_H
#define QVT_BASE_AMOUNT_H

#include <stdbool.h>
#include <stdint.h>

/* For messages: "'soon' is not " AMOUNT_DURATION */
#define AMOUNT_DURATION "a duration such as 500ms, 10s, 1.5h, 1h30m or 7d"
#define AMOUNT_SHARE "a share from 0% to 100% with at most two decimals, such as 5% or 0.25%"

/* Reads numbers with units, the largest unit first: "1d", "1.5h", "1h30m", "10m0s", "1h 30 min". The units are w, d, h,
 * m or min, s or sec, ms, us or µs, and ns. A number alone means seconds. Parts of a millisecond are dropped, but only
 * 0 becomes 0. Returns false for any other text, and for more than 500 years. */
bool amount_read_duration(const char *text, uint64_t *out_ms);

/* Reads "5%", "12.5%", ".5%", "10 %" or "5" as hundredths of a percent. Returns false for any other text, for more than
 * 100%, and for parts of a hundredth. */
bool amount_read_share(const char *text, uint32_t *out_basis_points);

/* A share for a message, such as "12.5%". The result lives as long as the block around the call. */
struct amount_text {
    char text[16];
};
#define AMOUNT_PERCENT(basis_points) amount_show_share((basis_points), &(struct amount_text){""})
const char *amount_show_share(uint32_t basis_points, struct amount_text *room);

#endif
