#include "server/propose/rollouts/from_labels.h"

#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "quark/version/v1/silo.read.h"
#include "rules/label_filter.h"
#include "server/mirror/rollouts/service.h"
#include "server/record/table.h"

/* The texts are borrowed from the record of a silo. */
struct counted_label {
    qvt_slice key;
    qvt_slice value;
    bool has_value; /* otherwise the label is a key with any value */
    uint32_t silos;
};

struct label_counter {
    uint64_t build_key;
    struct table labels; /* struct counted_label */
    struct arena memory;
    bool has_user_label;
    bool has_failed;
};

/* ---- counting ---- */

static int compare_texts(const struct counted_label *a, const struct counted_label *b)
{
    const int order = qvt_slice_compare(a->key, b->key);
    if (order != 0) {
        return order;
    }
    if (a->has_value != b->has_value) {
        return a->has_value ? 1 : -1;
    }
    return qvt_slice_compare(a->value, b->value);
}

static bool is_same_label(const void *item, const void *key)
{
    return compare_texts(item, key) == 0;
}

static void count_label(struct label_counter *counter, struct counted_label label)
{
    if (label.key.len + label.has_value + label.value.len > LABEL_FILTER_BYTES_MAX) {
        return; /* no find can ask for it */
    }

    const uint64_t hash = table_hash(label.value, table_hash(label.key, label.has_value));
    struct counted_label *counted = table_find(&counter->labels, hash, is_same_label, &label);
    if (counted == NULL) {
        counted = arena_alloc(&counter->memory, sizeof *counted);
        if (counted == NULL || table_reserve(&counter->labels, 1) != QVT_OK) {
            counter->has_failed = true;
            return;
        }
        *counted = label;
        table_add(&counter->labels, hash, counted);
    }
    counted->silos++;
}

static void count_silo(void *data, const struct silo_view *silo)
{
    struct label_counter *counter = data;
    if (!silo_lives(silo) || mirror_silo_build_key(silo) != counter->build_key) {
        return;
    }

    counter->has_user_label |= silo_view_has_user_label(silo);
    qvt_slice rest = silo->traits.labels.encoded, key, value;
    while (silo_info_next_labels(&rest, &key, &value)) {
        count_label(counter, (struct counted_label){.key = key});
        count_label(counter, (struct counted_label){.key = key, .value = value, .has_value = true});
    }
}

/* ---- the record ---- */

/* The most common label comes first. */
static int compare_labels(const void *one, const void *other)
{
    const struct counted_label *a = one, *b = other;
    if (a->silos != b->silos) {
        return a->silos > b->silos ? -1 : 1;
    }
    return compare_texts(a, b);
}

/* NULL: out of memory. */
static struct counted_label *sort_labels(struct label_counter *counter)
{
    struct counted_label *sorted = arena_alloc(&counter->memory, counter->labels.count * sizeof *sorted);
    if (sorted == NULL) {
        return NULL;
    }

    size_t cursor = 0;
    for (size_t i = 0; i < counter->labels.count; i++) {
        sorted[i] = *(const struct counted_label *)table_next(&counter->labels, &cursor);
    }
    qsort(sorted, counter->labels.count, sizeof *sorted, compare_labels);
    return sorted;
}

/* NULL: out of memory. */
static label_count_message *describe_label(struct rollout_draft *edit, const struct counted_label *label)
{
    label_count_message *message = rollout_draft_alloc(edit, sizeof *message);
    char *text = rollout_draft_alloc(edit, label->key.len + sizeof "=" + label->value.len);
    if (message == NULL || text == NULL) {
        return NULL;
    }

    memcpy(text, label->key.data, label->key.len);
    if (label->has_value) {
        text[label->key.len] = '=';
    }
    if (label->value.len > 0) {
        memcpy(text + label->key.len + 1, label->value.data, label->value.len);
    }

    quark__version__v1__label_count__init(message);
    message->label = text;
    message->silos = label->silos;
    return message;
}

static qvt_status record_counts(struct rollout_draft *edit, struct label_counter *counter)
{
    const struct counted_label *sorted = sort_labels(counter);
    if (sorted == NULL) {
        return QVT_NO_MEMORY;
    }

    const uint32_t others = counter->labels.count > LABEL_COUNTS_MAX ? sorted[LABEL_COUNTS_MAX].silos : 1;
    size_t count = 0;
    while (count < counter->labels.count && sorted[count].silos > others) {
        count++;
    }

    label_counts_message *counts = rollout_draft_alloc(edit, sizeof *counts);
    label_count_message **list = rollout_draft_alloc(edit, (count + 1) * sizeof *list);
    if (counts == NULL || list == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        list[i] = describe_label(edit, &sorted[i]);
        if (list[i] == NULL) {
            return QVT_NO_MEMORY;
        }
    }

    quark__version__v1__label_counts__init(counts);
    counts->labels = list;
    counts->n_labels = count;
    counts->others = others;
    edit->rollout->from_labels = counts;
    return QVT_OK;
}

qvt_status rollout_count_labels(struct rollout_draft *edit, const rollout_message *replaced)
{
    /* The deployment of the replaced rollout may have ended labeled silos already. */
    rollout_message *rollout = edit->rollout;
    if (replaced != NULL && replaced->from_labels != NULL && replaced->from_build->key == rollout->from_build->key) {
        rollout->from_labels = replaced->from_labels;
        return QVT_OK;
    }

    const struct mirror *mirror = edit->draft->batch->mirror;
    const struct mirror_service *service = mirror_service(mirror, qvt_slice_text(rollout->service));
    struct label_counter counter = {.build_key = rollout->from_build->key};
    arena_init(&counter.memory, SIZE_MAX);
    if (service != NULL) {
        mirror_visit_service_silos(mirror, service, count_silo, &counter);
    }

    qvt_status status = counter.has_failed ? QVT_NO_MEMORY : QVT_OK;
    if (status == QVT_OK && counter.has_user_label && counter.labels.count > 0) {
        status = record_counts(edit, &counter);
    }
    table_deinit(&counter.labels);
    arena_deinit(&counter.memory);
    return status;
}
