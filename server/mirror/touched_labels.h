/* Says for which labels the last change may have changed the answers of finds, among the types that it touches
 * (touched_types.h). */
#ifndef QVT_SERVER_MIRROR_TOUCHED_LABELS_H
#define QVT_SERVER_MIRROR_TOUCHED_LABELS_H

#include "rules/label_filter.h"
#include "server/mirror/mirror.h"

enum { TOUCHED_LABELS_BITS = 1 << 14 };

/* A part of the mirror. Start from all zero. All members are private. */
struct touched_labels {
    bool has_all;      /* a record has changed that concerns all labels */
    bool has_labels;   /* some bit is set */
    bool has_edge;     /* a silo may be the first or the last one of its versions and build */
    bool has_old_silo; /* the silos or the size of an old build have changed, while another build ran */
    uint32_t lost;     /* such builds lacked at least so many silos of their sizes, before the change and after it */
    uint8_t bits[TOUCHED_LABELS_BITS / 8]; /* a Bloom filter of the labels of the old and the new records */
};

struct mirror_service;
struct silo_entry;

/* The mirror calls this before it applies a change. */
void touched_labels_begin(struct touched_labels *touched);

/* The mirror calls these before it replaces a record. `before` or `now` may be NULL. */
void touched_labels_add_silo(struct mirror *mirror, const struct silo_entry *before, const struct silo_entry *now);
void touched_labels_add_service(struct mirror *mirror, const struct mirror_service *before,
                                const struct mirror_service *now);
void touched_labels_add_state(struct mirror *mirror, const struct placement_state *before,
                              const struct placement_state *now);

/* The mirror calls this for each policy and each record of homes that changes. */
void touched_labels_add_all(struct touched_labels *touched);

/* False: a find with these labels has the same answer as before the last change. `had_silos`
 * says whether that answer had a silo. */
bool touched_labels_concern(const struct mirror *mirror, qvt_slice actor_type, const struct label_filter *labels,
                            bool had_silos);

#endif
