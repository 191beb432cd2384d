#include "tests/simulation/labels.h"

/* Row i describes the label with bit i. Callers ask for any GPU, but for a certain tenant. */
static struct {
    char key[8];
    char value[8];
    char asked[16];
} texts[LABELS] = {{"gpu", "a100", "gpu"}, {"tenant", "acme", "tenant=acme"}, {"owner", "ops", "owner"}};

void labels_fill_silo(silo_info_message *silo, struct label_entries *storage, unsigned labels)
{
    silo->labels = storage->entries;
    silo->n_labels = 0;
    for (unsigned i = 0; i < LABELS; i++) {
        if ((labels >> i & 1u) != 0) {
            quark__version__v1__silo_info__labels_entry__init(&storage->entry[i]);
            storage->entry[i].key = texts[i].key;
            storage->entry[i].value = texts[i].value;
            storage->entries[silo->n_labels++] = &storage->entry[i];
        }
    }
}

size_t labels_fill_request(char *out[LABELS], unsigned labels)
{
    size_t count = 0;
    for (unsigned i = 0; i < LABELS; i++) {
        if ((labels >> i & 1u) != 0) {
            out[count++] = texts[i].asked;
        }
    }
    return count;
}

unsigned labels_of_silo(const struct silo_view *silo)
{
    unsigned labels = 0;
    for (unsigned i = 0; i < LABELS; i++) {
        labels |= silo_view_has_label(silo, texts[i].asked) ? 1u << i : 0;
    }
    return labels;
}
