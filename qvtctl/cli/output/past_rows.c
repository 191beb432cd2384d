#include "qvtctl/cli/output/past_rows.h"

#include "qvtctl/cli/output/table.h"

static bool is_later(const Google__Protobuf__Timestamp *time, const Google__Protobuf__Timestamp *other)
{
    if (time == NULL || other == NULL) {
        return time != NULL;
    }
    if (time->seconds != other->seconds) {
        return time->seconds > other->seconds;
    }
    return time->nanos > other->nanos;
}

void past_rows_offer(struct past_rows *past, const void *row, const Google__Protobuf__Timestamp *ended_at)
{
    struct past_row unplaced = {row, ended_at};
    for (size_t i = 0; i < PAST_ROWS_SHOWN; i++) {
        const struct past_row placed = past->latest[i];
        if (placed.row == NULL || is_later(unplaced.ended_at, placed.ended_at)) {
            past->latest[i] = unplaced;
            unplaced = placed;
        }
    }
    past->count++;
}

/* A single further row is shown, because the count would take a line too. */
static bool is_shortened(const struct past_rows *past)
{
    return table_columns() == TABLE_TERMINAL && past->count > PAST_ROWS_SHOWN + 1;
}

bool past_rows_hides(const struct past_rows *past, const void *row)
{
    for (size_t i = 0; i < PAST_ROWS_SHOWN; i++) {
        if (past->latest[i].row == row) {
            return false;
        }
    }
    return is_shortened(past);
}

void past_rows_print_count(const struct past_rows *past, const char *plural)
{
    if (is_shortened(past)) {
        output_format("and %zu more %s (-o wide shows all)\n", past->count - PAST_ROWS_SHOWN, plural);
    }
}
