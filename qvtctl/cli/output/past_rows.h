/* Shortens the lists that grow with each release. A terminal shows what runs, and only the latest rows about the past.
 *
 * A list first offers each row about the past. Then it asks which of these rows are hidden, and prints the count below
 * its table. Pipes, -o wide and -o name hide nothing. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_PAST_ROWS_H
#define QVT_QVTCTL_CLI_OUTPUT_PAST_ROWS_H

#include <stdbool.h>
#include <stddef.h>

#include "google/protobuf/timestamp.pb-c.h"

enum { PAST_ROWS_SHOWN = 5 };

struct past_row {
    const void *row;
    const Google__Protobuf__Timestamp *ended_at;
};

/* Start from {0}. It borrows the rows and their times. */
struct past_rows {
    size_t count;                            /* how many rows were offered */
    struct past_row latest[PAST_ROWS_SHOWN]; /* the latest first */
};

/* A row whose ended_at is NULL counts as the oldest. */
void past_rows_offer(struct past_rows *past, const void *row, const Google__Protobuf__Timestamp *ended_at);

/* Whether the list leaves out this row, which it has offered. */
bool past_rows_hides(const struct past_rows *past, const void *row);

/* If rows are hidden, prints a line such as "and 7 more dead silos", and how to see them. */
void past_rows_print_count(const struct past_rows *past, const char *plural);

#endif
