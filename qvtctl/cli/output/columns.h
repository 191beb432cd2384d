/* Lists of messages as tables. A command describes the columns, and this fills the cells. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_COLUMNS_H
#define QVT_QVTCTL_CLI_OUTPUT_COLUMNS_H

#include "qvtctl/cli/output/table.h"

enum { IN_PLAIN = 1 << TABLE_PLAIN, IN_TERMINAL = 1 << TABLE_TERMINAL, IN_WIDE = 1 << TABLE_WIDE };

struct column {
    const char *header; /* NULL ends the columns */
    const char *field;  /* a field of the row's message; NULL: `cell` gets the whole row */
    /* Adds the cell for the field's value. NULL: a text, a number, an enum or a time shows as it is, and a bool as
     * "yes". */
    void (*cell)(struct text_table *table, const void *value);
    unsigned views; /* which of the IN_ views have the column; 0: all */
    unsigned spare; /* as in struct text_table; 0: no terminal leaves the column out */
};

/* A `cell` for a time: how long ago it was. */
void columns_add_age(struct text_table *table, const void *time);

/* Returns a table with the header, and a row for each message. rows: an array of pointers to messages. */
struct text_table columns_make_table(const struct column *columns, const void *rows, size_t count);

/* Prints that table with table_show. */
enum exit_code columns_show(const struct column *columns, const void *rows, size_t count);

#endif
