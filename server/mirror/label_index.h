/* An index from each label to the silos of one array that have it. A silo is known by its position in that array.
 *
 * The index only saves time. If it is not kept, every silo is a candidate for every label. */
#ifndef QVT_SERVER_MIRROR_LABEL_INDEX_H
#define QVT_SERVER_MIRROR_LABEL_INDEX_H

#include "rules/label_filter.h"
#include "server/record/table.h"

/* A version set with fewer silos needs no index. A power of two. */
#define LABEL_INDEX_SILOS_MIN 64u

/* Start from {0}. To keep the index, set is_kept and add all silos. */
struct label_index {
    struct table lists; /* one for each `key` and for each `key=value` */
    bool is_kept;
};

/* Afterwards, the index is not kept. */
void label_index_deinit(struct label_index *index);

/* Adds a silo of an array of `silo_count`. Gives the index up if memory runs out, or if the silos have too many
 * different labels. */
void label_index_add(struct label_index *index, const struct silo_labels *labels, uint32_t position,
                     uint32_t silo_count);
void label_index_remove(struct label_index *index, const struct silo_labels *labels, uint32_t position);

/* The silos that may have all labels of a filter, in the order of the array. Borrowed until the index changes. */
struct label_candidates {
    uint32_t count;
    const uint32_t *positions; /* NULL: all silos are candidates */
};

/* Returns the silos that have the rarest of the labels. `labels` is the text of a label_filter, and may be empty. */
struct label_candidates label_index_find(const struct label_index *index, qvt_slice labels, uint32_t silo_count);

static inline uint32_t label_candidate(struct label_candidates candidates, uint32_t number)
{
    return candidates.positions == NULL ? number : candidates.positions[number];
}

/* ---- hashes of labels ---- */

/* The hash of `key` or `key=value`. */
uint64_t label_hash(qvt_slice label);

/* A silo's label has the hashes of both texts by which a find can ask for it. */
enum { LABEL_HASHES = 2 };

/* Hashes the first label of *rest, and removes it. Start with silo_labels.encoded. False: none is left. */
bool label_next_hashes(qvt_slice *rest, uint64_t out[LABEL_HASHES]);

#endif
