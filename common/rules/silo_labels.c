#include "rules/silo_labels.h"

#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/wire_list.h"
#include "base/wire_write.h"
#include "quark/version/v1/silo.fields.h"
#include "rules/label.h"

/* Reads the first entry of *rest, and removes it. False: none is left. */
static bool next_label(qvt_slice *rest, struct label *out)
{
    out->has_value = true;
    return wire_next_entry(rest, SILO_INFO_FIELD_LABELS, &out->key, &out->value);
}

/* ---- the Bloom filter ---- */

/* Sets four bits for the text, and returns its hash. */
static uint64_t add_text(struct label_bloom *bloom, qvt_slice text, uint64_t seed)
{
    const uint64_t hash = XXH64(text.data, text.len, seed);
    for (int shift = 0; shift < 64; shift += 16) {
        const uint64_t bit = (hash >> shift) % (LABEL_BLOOM_WORDS * 64);
        bloom->words[bit / 64] |= UINT64_C(1) << (bit % 64);
    }
    return hash;
}

static void add_label(struct label_bloom *bloom, const struct label *label)
{
    const uint64_t key_hash = add_text(bloom, label->key, 0);
    if (label->has_value) {
        (void)add_text(bloom, label->value, key_hash);
    }
}

void label_bloom_add(struct label_bloom *bloom, qvt_slice label)
{
    const struct label parts = label_split(label);
    add_label(bloom, &parts);
}

/* ---- the labels of a silo ---- */

struct silo_labels silo_labels_read(qvt_slice encoded)
{
    struct silo_labels labels = {.encoded = encoded};
    for (struct label label; next_label(&encoded, &label);) {
        add_label(&labels.bloom, &label);
    }
    return labels;
}

bool silo_labels_find(const struct silo_labels *labels, qvt_slice key, qvt_slice *value)
{
    qvt_slice rest = labels->encoded;
    for (struct label label; next_label(&rest, &label);) {
        if (qvt_slice_equal(label.key, key)) {
            *value = label.value;
            return true;
        }
    }
    return false;
}

bool silo_labels_have(const struct silo_labels *labels, qvt_slice label)
{
    const struct label wanted = label_split(label);
    qvt_slice value;
    return silo_labels_find(labels, wanted.key, &value) && (!wanted.has_value || qvt_slice_equal(value, wanted.value));
}

size_t silo_label_size(qvt_slice key, qvt_slice value)
{
    enum { FIELDS = 3, HEAD_BYTES_MAX = 7 };
    return FIELDS * HEAD_BYTES_MAX + key.len + value.len;
}

uint8_t *silo_label_encode(uint8_t *out, qvt_slice key, qvt_slice value)
{
    uint8_t *begin = wire_begin_message(out, SILO_INFO_FIELD_LABELS);
    uint8_t *end = wire_write_text(begin, MAP_ENTRY_FIELD_KEY, key);
    end = wire_write_text(end, MAP_ENTRY_FIELD_VALUE, value);
    return wire_end_message(begin, end);
}
