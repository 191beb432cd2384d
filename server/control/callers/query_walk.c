#include "server/control/callers/query_walk.h"

struct query_walk query_walk_among(struct label_counts *counts, const struct demand_type *type)
{
    return (struct query_walk){.type = type, .scope = label_counts_scope(counts, type->name)};
}

struct query_walk query_walk_begin(const struct mirror *mirror, const struct demand_type *type)
{
    return query_walk_among(mirror_label_counts(mirror), type);
}

static void begin_query(struct query_walk *walk)
{
    walk->index = walk->next_query++;
    walk->asked = walk->type->list[walk->index];
    walk->query = walk->asked->query;
    walk->values = (struct label_sets){.count = 0};
    walk->next_value = 0;
    if (walk->query.valued_keys == 0 || walk->keeps_keys) {
        return;
    }

    const struct label_sets *values = label_counts_values(&walk->scope, walk->query.labels, walk->query.valued_keys);
    walk->query.valued_keys = 0;
    if (values == NULL) {
        walk->has_failed = true;
    } else {
        walk->values = *values;
    }
}

bool query_walk_next(struct query_walk *walk)
{
    if (walk->next_value == walk->values.count) {
        if (walk->next_query == walk->type->count) {
            return false;
        }
        begin_query(walk);
    }

    if (walk->values.count > 0) {
        walk->query.labels = walk->values.list[walk->next_value++]->labels;
    }
    return true;
}

void query_walk_skip_values(struct query_walk *walk)
{
    walk->query.labels = walk->asked->query.labels;
    walk->values = (struct label_sets){.count = 0};
    walk->next_value = 0;
}

const struct label_set *query_walk_silos(const struct query_walk *walk)
{
    if (walk->values.count > 0) {
        return walk->values.list[walk->next_value - 1];
    }
    return label_counts_find(&walk->scope, walk->query.labels);
}

static bool differ_only_in_labels(const struct demand_query *a, const struct demand_query *b)
{
    return qvt_slice_equal(a->version, b->version) && qvt_slice_equal(a->range, b->range) && a->mode == b->mode &&
           a->selector == b->selector && a->has_fingerprint == b->has_fingerprint && a->fingerprint == b->fingerprint &&
           a->has_no_older == b->has_no_older && a->no_older == b->no_older;
}

bool query_walk_repeats(struct query_walk *walk)
{
    const struct label_set *set = walk->query.labels.len == 0 ? NULL : query_walk_silos(walk);
    if (set == NULL) {
        walk->compared = NULL;
        return false;
    }

    const bool repeats = walk->compared != NULL && walk->compared_likeness == set->likeness &&
                         differ_only_in_labels(walk->compared, &walk->query);
    walk->compared = &walk->asked->query;
    walk->compared_likeness = set->likeness;
    return repeats;
}

struct label_sets query_walk_skip_alike(struct query_walk *walk)
{
    if (walk->values.count == 0) {
        return walk->values;
    }

    const struct label_set *const *list = walk->values.list;
    const size_t first = walk->next_value - 1;
    while (walk->next_value < walk->values.count && list[walk->next_value]->likeness == list[first]->likeness) {
        walk->next_value++;
    }
    return (struct label_sets){&list[first], walk->next_value - first};
}
