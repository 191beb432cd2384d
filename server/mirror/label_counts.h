/* Counts the silos that have a set of labels, and remembers the result. Actor types with the same silos share it. So a
 * label set is counted once after a change of the silos, however many types, queries and requests ask for it. */
#ifndef QVT_SERVER_MIRROR_LABEL_COUNTS_H
#define QVT_SERVER_MIRROR_LABEL_COUNTS_H

#include "base/arena.h"
#include "server/mirror/label_index.h"
#include "server/mirror/mirror.h"

/* Silos that have the same versions and build, and take the same calls. */
struct silo_tally {
    struct silo_tally *next;
    const struct silo_view *silo; /* one of them */
    uint32_t count;
    uint64_t hash; /* private: equal for all these silos */
};

/* A set of labels, and the silos of a type that have them all. */
struct label_set {
    qvt_slice labels;                 /* the text of a label_filter; may be empty if no silo has them */
    const struct silo_tally *tallies; /* dead silos too; NULL: no silo has the labels */
    uint64_t likeness;                /* a hash of what the tallies count. Two sets are *alike* if it is equal */
    /* Private. */
    uint64_t scope;
    const void *listed_in;
    qvt_slice first_alike;
};

/* Label sets in the order of their texts, except that sets which are alike follow the first of them at once. */
struct label_sets {
    const struct label_set *const *list;
    size_t count;
};

/* The remembered results. All members are private. */
struct label_counts {
    const struct mirror *mirror;
    bool has_all; /* all silos of the mirror count; otherwise only `silos` do */
    const struct silo_view *const *silos;
    uint32_t silo_count;
    struct label_index index; /* of `silos` */
    struct table sets;        /* struct label_set */
    struct table values;      /* the results of label_counts_values */
    struct arena memory;
};

/* The counts among all silos. Their results are borrowed until a silo or a drain changes, or until label_counts_trim.
 * To remember results does not count as a change of the mirror. */
struct label_counts *mirror_label_counts(const struct mirror *mirror);

/* Begins to count among all silos of the mirror. */
void label_counts_init(struct label_counts *counts, const struct mirror *mirror);

/* Begins to count among these silos of the mirror, which must not change meanwhile. The array is borrowed. */
void label_counts_init_among(struct label_counts *counts, const struct mirror *mirror,
                             const struct silo_view *const *silos, uint32_t silo_count);
void label_counts_deinit(struct label_counts *counts);

/* Forgets all results. */
void label_counts_clear(struct label_counts *counts);

/* Forgets all results if they take too much memory, and returns whether it did. Callers can ask for new labels without
 * end, so call this regularly. */
bool label_counts_trim(struct label_counts *counts);

/* The silos of one actor type. All members are private. */
struct label_scope {
    struct label_counts *counts;
    const struct actor_type *type;
    uint64_t key; /* equal for types that have the same silos */
};

struct label_scope label_counts_scope(struct label_counts *counts, qvt_slice actor_type);

/* Counts the silos that have the labels. No silo has labels that a find could not ask for. NULL: out of memory. */
const struct label_set *label_counts_find(const struct label_scope *scope, qvt_slice labels);

/* Lists the label sets with these keys that living silos have. `keys` is the text of a label_filter. If bit i of
 * `valued_keys` is set, key i gets the silo's value. Values that a find could not ask for are left out. NULL: out of
 * memory. */
const struct label_sets *label_counts_values(const struct label_scope *scope, qvt_slice keys, uint8_t valued_keys);

#endif
