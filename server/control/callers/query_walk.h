/* Goes through the finds that count as asked for one actor type.
 *
 * If the quota had no room for a find with labels, the demand keeps only their keys (demand_query.valued_keys). Each
 * value that a living silo of the type has for these keys then counts as asked. The walk returns one query for each
 * such label set, or the query with the bare keys if there is none. Every check for which the values matter uses this
 * walk:
 *
 *     for (struct query_walk walk = query_walk_begin(mirror, type); query_walk_next(&walk);) {
 *         judge(&walk.query, walk.asked->callers);
 *     }
 */
#ifndef QVT_SERVER_CONTROL_CALLERS_QUERY_WALK_H
#define QVT_SERVER_CONTROL_CALLERS_QUERY_WALK_H

#include "server/mirror/label_counts.h"
#include "server/control/callers/demand.h"

struct query_walk {
    struct demand_query query;       /* its labels are borrowed as from the label counts, or from the demand */
    const struct asked_query *asked; /* has the callers. All label sets of one query follow each other */
    size_t index;                    /* of `asked` in the type's list */
    struct label_sets values;        /* all label sets that `asked` stands for; none: it stands for itself */
    bool has_failed;                 /* there was no memory, so a query had bare keys in place of its label sets */
    bool keeps_keys; /* set it at the start if the values do not matter; queries then keep their bare keys */
    /* Private. */
    const struct demand_type *type;
    struct label_scope scope;
    size_t next_query;
    size_t next_value;
    const struct demand_query *compared;
    uint64_t compared_likeness;
};

struct query_walk query_walk_begin(const struct mirror *mirror, const struct demand_type *type);

/* The same, but only the silos of these counts give values, and count for the functions below. */
struct query_walk query_walk_among(struct label_counts *counts, const struct demand_type *type);

/* Moves to the next query, or returns false after the last one. */
bool query_walk_next(struct query_walk *walk);

/* Skips the other label sets of `asked`, and makes the query with its bare keys the present one. */
void query_walk_skip_values(struct query_walk *walk);

/* The silos that have the labels of the present query, which must have some. NULL: out of memory. */
const struct label_set *query_walk_silos(const struct query_walk *walk);

/* The next two functions spare work if many tenants have silos that are alike (label_counts.h). They suit a check that
 * does not care which silos it counts. */

/* Whether the present query differs only in its labels from the query at the last call, and their silos are alike. The
 * result for that query then holds again. */
bool query_walk_repeats(struct query_walk *walk);

/* Skips the following label sets of `asked` that are alike to the present one. Returns them, with the present one in
 * front. Returns none if `asked` stands for itself. */
struct label_sets query_walk_skip_alike(struct query_walk *walk);

#endif
