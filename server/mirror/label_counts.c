/* Counts the silos of label sets, and lists the values that silos have for some keys.
 *
 * A search takes its candidates from the label index of each version set of the type. The results lie in one arena, and
 * two tables find them by the scope and the text. A label set that no silo has is not remembered, because callers can
 * invent such sets without end, and the index rules them out quickly.
 *
 * The only failure is a lack of memory. The results so far then stay valid. */
#include "server/mirror/label_counts.h"

#include <stdlib.h>

#include "base/array.h"
#include "server/mirror/drains/drain.h"
#include "server/mirror/state.h"

/* This is enough for about 100,000 label sets. */
#define KEPT_BYTES_MAX ((size_t)16 << 20)

/* ---- life ---- */

struct label_counts *mirror_label_counts(const struct mirror *mirror)
{
    return (struct label_counts *)(uintptr_t)&mirror->label_counts;
}

void label_counts_init(struct label_counts *counts, const struct mirror *mirror)
{
    *counts = (struct label_counts){.mirror = mirror, .has_all = true};
    arena_init(&counts->memory, SIZE_MAX);
}

void label_counts_init_among(struct label_counts *counts, const struct mirror *mirror,
                             const struct silo_view *const *silos, uint32_t silo_count)
{
    *counts = (struct label_counts){.mirror = mirror, .silos = silos, .silo_count = silo_count};
    arena_init(&counts->memory, SIZE_MAX);

    counts->index.is_kept = true;
    for (uint32_t i = 0; i < silo_count; i++) {
        label_index_add(&counts->index, &silos[i]->traits.labels, i, silo_count);
    }
}

void label_counts_clear(struct label_counts *counts)
{
    if (counts->memory.used > 0) {
        table_deinit(&counts->sets);
        table_deinit(&counts->values);
        arena_reset(&counts->memory);
    }
}

void label_counts_deinit(struct label_counts *counts)
{
    label_counts_clear(counts);
    label_index_deinit(&counts->index);
    arena_deinit(&counts->memory);
}

bool label_counts_trim(struct label_counts *counts)
{
    const bool is_too_large = counts->memory.used > KEPT_BYTES_MAX;
    if (is_too_large) {
        label_counts_clear(counts);
    }
    return is_too_large;
}

/* ---- the silos of a scope ---- */

struct label_scope label_counts_scope(struct label_counts *counts, qvt_slice actor_type)
{
    struct label_scope scope = {.counts = counts, .type = version_index_type(&counts->mirror->index, actor_type)};
    for (uint32_t i = 0; scope.type != NULL && i < scope.type->set_count; i++) {
        scope.key += table_hash_number(table_hash_number((uintptr_t)scope.type->sets[i].set));
    }
    return scope;
}

/* False: out of memory. */
typedef bool (*labeled_visitor)(void *data, const struct silo_view *silo);

static bool visit_given_silos(const struct label_scope *scope, const struct label_filter *filter, labeled_visitor visit,
                              void *data)
{
    const struct label_counts *counts = scope->counts;
    const qvt_slice actor_type = qvt_slice_make(scope->type->name, scope->type->name_len);
    const struct label_candidates candidates =
        label_index_find(&counts->index, label_filter_text(filter), counts->silo_count);
    for (uint32_t i = 0; i < candidates.count; i++) {
        const struct silo_view *silo = counts->silos[label_candidate(candidates, i)];
        if (label_filter_matches(filter, &silo->traits.labels) &&
            silo_version(counts->mirror, silo, actor_type) != NULL && !visit(data, silo)) {
            return false;
        }
    }
    return true;
}

/* Visits the silos of the scope that have the labels. False: out of memory. */
static bool visit_silos(const struct label_scope *scope, const struct label_filter *filter, labeled_visitor visit,
                        void *data)
{
    if (scope->type == NULL) {
        return true;
    }
    if (!scope->counts->has_all) {
        return visit_given_silos(scope, filter, visit, data);
    }

    for (uint32_t i = 0; i < scope->type->set_count; i++) {
        const struct version_set *set = scope->type->sets[i].set;
        const struct silo_view *silo;
        for (uint32_t cursor = 0; (silo = version_set_next_labeled(set, filter, &cursor)) != NULL;) {
            if (!visit(data, silo)) {
                return false;
            }
        }
    }
    return true;
}

/* ---- one label set ---- */

struct tally_search {
    struct label_counts *counts;
    struct silo_tally *first;
    uint64_t likeness;
};

/* Hashes all that decides which calls the silo takes, now and if a release's drain is cancelled. */
static uint64_t hash_silo(const struct mirror *mirror, const struct silo_view *silo)
{
    uint64_t facts[] = {(uintptr_t)silo_entry(silo)->set, silo->status, silo->scheduling, silo->suspect, 0};
    if (mirror_silo_drains(silo)) {
        const struct mirror_drain drain = mirror_drain(mirror, silo->id);
        facts[4] = 1 + (drain_belongs_to_release(&drain, silo) ? 1 + (uint64_t)silo->operator_scheduling : 0);
    }
    return table_hash(qvt_slice_make(facts, sizeof facts), 0);
}

/* The silos mostly come set by set, so only the newest tallies are tried. */
static struct silo_tally *find_tally(struct silo_tally *tally, const struct silo_view *silo, uint64_t hash)
{
    for (; tally != NULL && silo_entry(tally->silo)->set == silo_entry(silo)->set; tally = tally->next) {
        if (tally->hash == hash) {
            return tally;
        }
    }
    return NULL;
}

static bool tally_silo(void *data, const struct silo_view *silo)
{
    struct tally_search *search = data;
    const uint64_t hash = hash_silo(search->counts->mirror, silo);
    struct silo_tally *tally = find_tally(search->first, silo, hash);
    if (tally == NULL) {
        tally = arena_alloc(&search->counts->memory, sizeof *tally);
        if (tally == NULL) {
            return false;
        }
        *tally = (struct silo_tally){.next = search->first, .silo = silo, .hash = hash};
        search->first = tally;
    }

    tally->count++;
    search->likeness += hash;
    return true;
}

static bool is_same_set(const void *item, const void *key)
{
    const struct label_set *one = item, *other = key;
    return one->scope == other->scope && qvt_slice_equal(one->labels, other->labels);
}

static struct label_set *find_known_set(const struct label_scope *scope, qvt_slice labels)
{
    const struct label_set key = {.labels = labels, .scope = scope->key};
    return table_find(&scope->counts->sets, table_hash(labels, scope->key), is_same_set, &key);
}

/* Finds the set, or counts and adds it. *out is NULL if no silo has the labels. NO_MEMORY. */
static qvt_status keep_set(struct label_set **out, const struct label_scope *scope, qvt_slice labels)
{
    struct label_filter filter;
    *out = find_known_set(scope, labels);
    if (*out != NULL || label_filter_read(&filter, labels, NULL) != QVT_OK) {
        return QVT_OK;
    }

    /* The filter has sorted the labels, so its text may be known. */
    labels = label_filter_text(&filter);
    *out = find_known_set(scope, labels);
    if (*out != NULL) {
        return QVT_OK;
    }

    struct label_counts *counts = scope->counts;
    struct tally_search search = {.counts = counts};
    if (!visit_silos(scope, &filter, tally_silo, &search)) {
        return QVT_NO_MEMORY;
    }
    if (search.first == NULL) {
        return QVT_OK;
    }

    struct label_set *set = arena_alloc(&counts->memory, sizeof *set + labels.len);
    if (set == NULL || table_reserve(&counts->sets, 1) != QVT_OK) {
        return QVT_NO_MEMORY;
    }
    *set = (struct label_set){.labels = qvt_slice_make(memcpy(set + 1, labels.data, labels.len), labels.len),
                              .tallies = search.first,
                              .likeness = search.likeness,
                              .scope = scope->key};
    table_add(&counts->sets, table_hash(labels, scope->key), set);
    *out = set;
    return QVT_OK;
}

const struct label_set *label_counts_find(const struct label_scope *scope, qvt_slice labels)
{
    static const struct label_set WITHOUT_SILOS = {.tallies = NULL};
    const struct label_counts *counts = scope->counts;
    if (!counts->has_all && label_index_find(&counts->index, labels, counts->silo_count).count == 0) {
        return &WITHOUT_SILOS;
    }

    struct label_set *set;
    if (keep_set(&set, scope, labels) != QVT_OK) {
        return NULL;
    }
    return set == NULL ? &WITHOUT_SILOS : set;
}

/* ---- the values of some keys ---- */

struct key_values {
    uint64_t scope;
    qvt_slice keys;
    uint8_t valued_keys;
    struct label_sets sets;
};

struct value_search {
    const struct label_scope *scope;
    const struct key_values *values;
    struct label_set **list;
    size_t count;
};

struct labels_text {
    size_t len;
    uint8_t bytes[LABEL_FILTER_TEXT_MAX];
};

/* Appends the part and then the byte `end`. False: a find could not name the part. */
static bool append_part(struct labels_text *text, qvt_slice part, uint8_t end)
{
    if (part.len >= sizeof text->bytes - text->len || (part.len > 0 && memchr(part.data, ',', part.len) != NULL)) {
        return false;
    }

    if (part.len > 0) {
        memcpy(&text->bytes[text->len], part.data, part.len);
    }
    text->len += part.len;
    text->bytes[text->len++] = end;
    return true;
}

/* Writes the keys with the silo's values, and a comma at the end. False: a find could not ask for them. */
static bool write_labels(struct labels_text *text, const struct key_values *values, const struct silo_view *silo)
{
    qvt_slice key, value;
    unsigned valued_keys = values->valued_keys;
    text->len = 0;

    for (size_t offset = 0; label_filter_next(values->keys, &offset, &key); valued_keys >>= 1) {
        const bool has_value = (valued_keys & 1) != 0 && silo_labels_find(&silo->traits.labels, key, &value);
        if (!append_part(text, key, has_value ? '=' : ',') || (has_value && !append_part(text, value, ','))) {
            return false;
        }
    }
    return text->len > 0;
}

static bool add_value(void *data, const struct silo_view *silo)
{
    struct value_search *search = data;
    struct labels_text text;
    if (!silo_lives(silo) || !write_labels(&text, search->values, silo)) {
        return true;
    }

    struct label_set *set;
    if (keep_set(&set, search->scope, qvt_slice_make(text.bytes, text.len - 1)) != QVT_OK) {
        return false;
    }
    if (set == NULL || set->listed_in == search->values) {
        return true;
    }

    struct label_set **list = array_grow(search->list, search->count, sizeof *list);
    if (list == NULL) {
        return false;
    }
    search->list = list;
    list[search->count++] = set;
    set->listed_in = search->values;
    return true;
}

static int compare_likeness(const void *a, const void *b)
{
    const struct label_set *left = *(struct label_set *const *)a, *right = *(struct label_set *const *)b;
    if (left->likeness != right->likeness) {
        return left->likeness < right->likeness ? -1 : 1;
    }
    return qvt_slice_compare(left->labels, right->labels);
}

static int compare_first_alike(const void *a, const void *b)
{
    const struct label_set *left = *(struct label_set *const *)a, *right = *(struct label_set *const *)b;
    const int order = qvt_slice_compare(left->first_alike, right->first_alike);
    return order != 0 ? order : qvt_slice_compare(left->labels, right->labels);
}

/* A likeness depends on addresses. The second sort gives all trackers the same order. */
static void sort_sets(struct label_set **list, size_t count)
{
    qsort(list, count, sizeof *list, compare_likeness);
    for (size_t i = 0; i < count; i++) {
        const bool follows_alike = i > 0 && list[i - 1]->likeness == list[i]->likeness;
        list[i]->first_alike = follows_alike ? list[i - 1]->first_alike : list[i]->labels;
    }
    qsort(list, count, sizeof *list, compare_first_alike);
}

/* Fills values->sets. False: out of memory. */
static bool search_values(struct key_values *values, const struct label_scope *scope)
{
    struct label_filter filter;
    if (label_filter_read(&filter, values->keys, NULL) != QVT_OK) {
        return true;
    }

    struct value_search search = {.scope = scope, .values = values};
    bool is_complete = visit_silos(scope, &filter, add_value, &search);
    if (is_complete && search.count > 0) {
        sort_sets(search.list, search.count);
        const struct label_set **list = arena_alloc(&scope->counts->memory, search.count * sizeof *list);
        is_complete = list != NULL;
        for (size_t i = 0; is_complete && i < search.count; i++) {
            list[i] = search.list[i];
        }
        values->sets = (struct label_sets){list, search.count};
    }

    free(search.list);
    return is_complete;
}

static bool has_same_keys(const void *item, const void *key)
{
    const struct key_values *one = item, *other = key;
    return one->scope == other->scope && one->valued_keys == other->valued_keys &&
           qvt_slice_equal(one->keys, other->keys);
}

const struct label_sets *label_counts_values(const struct label_scope *scope, qvt_slice keys, uint8_t valued_keys)
{
    struct label_counts *counts = scope->counts;
    const struct key_values wanted = {.scope = scope->key, .keys = keys, .valued_keys = valued_keys};
    const uint64_t hash = table_hash(keys, scope->key + valued_keys);
    struct key_values *values = table_find(&counts->values, hash, has_same_keys, &wanted);
    if (values != NULL) {
        return &values->sets;
    }

    values = arena_alloc(&counts->memory, sizeof *values + keys.len);
    if (values == NULL || table_reserve(&counts->values, 1) != QVT_OK) {
        return NULL;
    }
    *values = wanted;
    if (keys.len > 0) {
        values->keys.data = memcpy(values + 1, keys.data, keys.len);
    }
    if (!search_values(values, scope)) {
        return NULL;
    }

    table_add(&counts->values, hash, values);
    return &values->sets;
}
