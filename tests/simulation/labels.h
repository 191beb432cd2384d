/* The labels of a story of --groups. A set of labels is a bit mask. */
#ifndef QVT_TESTS_SIMULATION_LABELS_H
#define QVT_TESTS_SIMULATION_LABELS_H

#include "quark/version/v1/version_tracker.aliases.h"
#include "server/record/silo_view.h"

/* Programs register with the first two labels, and callers ask for them. Only an operator sets LABEL_OWNER. */
enum { LABEL_GPU = 1, LABEL_TENANT = 2, LABEL_OWNER = 4, LABELS = 3 };

/* Each set that a caller may ask for is below this number. */
#define LABELS_ASKED_SETS 4u

/* Returns whether a silo with the labels `own` suits a caller that asks for the labels `asked`. */
static inline bool labels_include(unsigned own, unsigned asked)
{
    return (asked & ~own) == 0;
}

/* The storage for the labels of a SiloInfo. Do not move the struct, because it points into itself. */
struct label_entries {
    silo_info_labels_entry_message entry[LABELS];
    silo_info_labels_entry_message *entries[LABELS];
};

/* Gives the silo these labels. The silo then points into *storage. */
void labels_fill_silo(silo_info_message *silo, struct label_entries *storage, unsigned labels);

/* Writes the texts with which a request asks for these labels, and returns their number. */
size_t labels_fill_request(char *out[LABELS], unsigned labels);

/* Returns the labels of a silo's record. */
unsigned labels_of_silo(const struct silo_view *silo);

#endif
