/* Turns the totals that --calls prints into the calls since the last reading. Pure. */
#ifndef QVT_QVTCTL_WRAPPER_TOTALS_H
#define QVT_QVTCTL_WRAPPER_TOTALS_H

#include <stdbool.h>
#include <stdint.h>

/* The last reading. Starts zeroed. */
struct totals {
    bool are_known;
    uint64_t calls; /* all calls, including the failed ones */
    uint64_t failures;
};

struct new_calls {
    uint64_t ok;
    uint64_t failed;
};

/* Reads "CALLS FAILURES", each a number such as 12, 12.0 or 1.5e+06. The first reading has no new calls. Neither has
 * one in which a total went down, because the program has reset its counters. False: the text is something else, and
 * nothing changes. */
bool totals_read(struct totals *totals, const char *text, struct new_calls *out);

#endif
