/* The index from actor types to the silos that have them.
 *
 * Silos with equal versions share one set, unless they belong to different services or builds. version_set_reserve
 * finds the set of a silo or makes it, and reserves room for one more member. The silo joins when its change is
 * committed. A set is freed with its last member, and a type or a version with its last set. A large set also sorts its
 * members into groups, for finds, and indexes their labels.
 *
 * Reserving fails with NO_MEMORY, or with DATA_LOSS if a version cannot be parsed. The index is then as before. If
 * there is no memory for groups or labels, the set does without them, and reads are only slower. */
#include "server/mirror/version_set.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "server/mirror/state.h"

/* ---- the groups of a set ---- */

static void silo_groups_deinit(struct silo_groups *groups)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        silo_order_deinit(&groups->list[i].silos);
    }
    free(groups->list);
    *groups = (struct silo_groups){NULL, 0, false};
}

static bool belongs_to_group(const struct silo_group *group, const struct silo_view *silo)
{
    return group->status == silo->status && group->scheduling == silo->scheduling && group->suspect == silo->suspect &&
           group->unhealthy == silo->unhealthy;
}

static struct silo_group *find_group(const struct silo_groups *groups, const struct silo_view *silo)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        if (belongs_to_group(&groups->list[i], silo)) {
            return &groups->list[i];
        }
    }
    return NULL;
}

static void drop_if_empty(struct silo_groups *groups, struct silo_group *group)
{
    if (group->silos.count == 0) {
        silo_order_deinit(&group->silos);
        *group = groups->list[--groups->count];
    }
}

/* The next silo of the group, if it is among the next records; NULL: it must be searched for. */
static const struct silo_entry *find_next(const struct silo_group *group, const struct silo_entry *silo)
{
    enum { LOOKS = 4 };
    const struct record *record = silo->record->next[0];
    for (unsigned i = 0; i < LOOKS && record != NULL && record->silo != NULL; i++) {
        const struct silo_entry *other = record->silo;
        if (other->set == silo->set && other->runs[SILO_ORDER_GROUP] != NULL && belongs_to_group(group, &other->view)) {
            return other;
        }
        record = record->next[0];
    }
    return NULL;
}

static qvt_status add_to_group(struct silo_groups *groups, struct silo_entry *silo)
{
    struct silo_group *group = find_group(groups, &silo->view);
    if (group == NULL) {
        struct silo_group *list = array_grow(groups->list, groups->count, sizeof(*list));
        if (list == NULL) {
            return QVT_NO_MEMORY;
        }
        groups->list = list;
        group = &list[groups->count++];
        *group = (struct silo_group){
            .silos = {.kind = SILO_ORDER_GROUP},
            .status = silo->view.status,
            .scheduling = silo->view.scheduling,
            .suspect = silo->view.suspect,
            .unhealthy = silo->view.unhealthy,
        };
    }

    return silo_order_add(&group->silos, silo, find_next(group, silo));
}

/* Adds the silos. If memory runs out, the set has no groups any more. */
static void add_to_groups(struct silo_groups *groups, struct silo_entry *const *silos, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (add_to_group(groups, silos[i]) != QVT_OK) {
            silo_groups_deinit(groups);
            return;
        }
    }
}

void silo_groups_join(struct silo_groups *groups, struct silo_entry *silo, struct silo_entry *const *members,
                      uint32_t count)
{
    if (groups->is_kept) {
        add_to_groups(groups, &silo, 1);
    } else if (count >= SILO_GROUPS_MIN && (count & (count - 1)) == 0) {
        groups->is_kept = true;
        for (uint32_t i = 0; i < count; i++) {
            members[i]->runs[SILO_ORDER_GROUP] = NULL; /* the pointer may lead into a group that was given up */
        }
        add_to_groups(groups, members, count);
    }
}

static void silo_groups_leave(struct silo_groups *groups, const struct silo_entry *silo)
{
    if (groups->is_kept) {
        struct silo_group *group = find_group(groups, &silo->view);
        QVT_ASSERT(group != NULL);
        silo_order_remove(&group->silos, silo);
        drop_if_empty(groups, group);
    }
}

static void silo_groups_renew(struct silo_groups *groups, const struct silo_entry *old, struct silo_entry *silo)
{
    if (!groups->is_kept) {
        return;
    }

    struct silo_group *group = find_group(groups, &old->view);
    QVT_ASSERT(group != NULL);
    if (belongs_to_group(group, &silo->view)) {
        silo_order_replace(&group->silos, old, silo);
    } else {
        silo_groups_leave(groups, old);
        add_to_groups(groups, &silo, 1);
    }
}

/* ---- the labels of a set ---- */

static const struct silo_labels *labels_at(const struct version_set *set, uint32_t position)
{
    return &set->members[position]->view.traits.labels;
}

static void index_labels(struct version_set *set, uint32_t position)
{
    label_index_add(&set->labels, labels_at(set, position), position, set->member_count);
}

static void unindex_labels(struct version_set *set, uint32_t position)
{
    label_index_remove(&set->labels, labels_at(set, position), position);
}

/* An index that was given up is begun again when the number of members has doubled. */
static void index_last_member(struct version_set *set)
{
    const uint32_t count = set->member_count;
    const bool begins = !set->labels.is_kept && count >= LABEL_INDEX_SILOS_MIN && (count & (count - 1)) == 0;
    set->labels.is_kept |= begins;
    for (uint32_t i = begins ? 0 : count - 1; set->labels.is_kept && i < count; i++) {
        index_labels(set, i);
    }
}

const struct silo_view *version_set_next_labeled(const struct version_set *set, const struct label_filter *labels,
                                                 uint32_t *cursor)
{
    const qvt_slice text = labels == NULL ? qvt_slice_make(NULL, 0) : label_filter_text(labels);
    const struct label_candidates candidates = label_index_find(&set->labels, text, set->member_count);
    while (*cursor < candidates.count) {
        const struct silo_view *silo = &set->members[label_candidate(candidates, (*cursor)++)]->view;
        if (label_filter_matches(labels, &silo->traits.labels)) {
            return silo;
        }
    }
    return NULL;
}

/* ---- versions, types and sets ---- */

static bool same_schema(const struct version_entry *entry, const struct silo_view_version *version)
{
    return entry->has_schema == version->has_schema && entry->schema.reads_min == version->schema.reads_min &&
           entry->schema.reads_max == version->schema.reads_max && entry->schema.writes == version->schema.writes;
}

static bool is_version(const struct version_entry *entry, const struct silo_view_version *version)
{
    return entry->has_fingerprint == version->has_fingerprint && entry->fingerprint == version->fingerprint &&
           entry->homed == version->homed && same_schema(entry, version) &&
           qvt_slice_equal(qvt_slice_make(entry->text, entry->text_len), version->text);
}

static bool matches_version(const void *item, const void *key)
{
    return is_version(item, key);
}

static qvt_slice copy_text(char *out, qvt_slice text)
{
    if (text.len > 0) {
        memcpy(out, text.data, text.len);
    }
    return qvt_slice_make(out, text.len);
}

static qvt_status new_version(struct version_index *index, const struct silo_view_version *version, uint64_t hash,
                              struct version_entry **out)
{
    QVT_TRY(table_reserve(&index->versions, 1));
    bool is_plain = qvt_slice_equal(version->text, version->plain);
    struct version_entry *entry = malloc(sizeof *entry + version->text.len + (is_plain ? 0 : version->plain.len));
    if (entry == NULL) {
        return QVT_NO_MEMORY;
    }

    entry->text_len = version->text.len;
    entry->shown.text = copy_text(entry->text, version->text);
    entry->shown.plain = entry->shown.text;
    if (!is_plain) {
        entry->shown.plain = copy_text(entry->text + entry->text_len, version->plain);
    }
    if (!semver_read(&entry->semver, qvt_slice_make(entry->text, entry->text_len))) {
        free(entry);
        return QVT_DATA_LOSS;
    }

    entry->refs = 0;
    entry->hash = hash;
    entry->fingerprint = version->fingerprint;
    entry->has_fingerprint = version->has_fingerprint;
    entry->schema = version->schema;
    entry->has_schema = version->has_schema;
    entry->homed = version->homed;

    table_add(&index->versions, hash, entry);
    *out = entry;
    return QVT_OK;
}

/* Finds or makes the shared entry of this version, and adds a reference to it. */
static qvt_status acquire_version(struct version_index *index, const struct silo_view_version *version,
                                  struct version_entry **out)
{
    uint64_t hash = table_hash(version->text, version->fingerprint);
    *out = table_find(&index->versions, hash, matches_version, version);
    if (*out == NULL) {
        QVT_TRY(new_version(index, version, hash, out));
    }
    (*out)->refs++;
    return QVT_OK;
}

static void release_version(struct version_index *index, struct version_entry *entry)
{
    entry->refs--;
    if (entry->refs == 0) {
        table_remove(&index->versions, entry->hash, entry);
        free(entry);
    }
}

static bool has_name(const void *item, const void *key)
{
    const struct actor_type *type = item;
    const qvt_slice *name = key;
    return qvt_slice_equal(qvt_slice_make(type->name, type->name_len), *name);
}

struct actor_type *version_index_type(const struct version_index *index, qvt_slice name)
{
    return table_find(&index->types, table_hash(name, 0), has_name, &name);
}

static qvt_status new_type(struct version_index *index, qvt_slice name, struct actor_type **out)
{
    QVT_TRY(table_reserve(&index->types, 1));
    struct actor_type *type = calloc(1, sizeof *type + name.len);
    if (type == NULL) {
        return QVT_NO_MEMORY;
    }

    if (name.len > 0) {
        memcpy(type->name, name.data, name.len);
    }
    type->name_len = name.len;
    type->hash = table_hash(name, 0);

    table_add(&index->types, type->hash, type);
    *out = type;
    return QVT_OK;
}

static void free_type_if_unused(struct version_index *index, struct actor_type *type)
{
    if (type->set_count == 0) {
        table_remove(&index->types, type->hash, type);
        free(type->sets);
        free(type);
    }
}

/* A build id matters only with a service. */
static uint64_t hash_build(const struct silo_view *silo)
{
    if (!silo->has_service) {
        return 0;
    }

    const struct silo_build build = silo_view_build(silo);
    return table_hash(build.build_id, table_hash(build.service, 0));
}

static uint64_t hash_encoded_versions(const struct silo_view *silo)
{
    return table_hash(silo->versions, hash_build(silo));
}

static bool has_same_bytes(const void *item, const void *key)
{
    const struct version_set *set = item;
    const struct silo_view *silo = key;
    return set->member_count > 0 && qvt_slice_equal(set->members[0]->view.versions, silo->versions) &&
           silo_builds_equal(set->build, silo_view_build(silo));
}

/* Hashes types, versions and fingerprints. same_set also compares the state schemas. */
static uint64_t hash_versions(const struct silo_view *silo)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    uint64_t hash = hash_build(silo);
    while (silo_view_next_version(&versions, &version)) {
        hash = table_hash(version.text, table_hash(version.actor_type, hash ^ version.fingerprint));
    }
    return hash;
}

static bool same_set(const void *item, const void *key)
{
    const struct version_set *set = item;
    const struct silo_view *silo = key;
    if (set->type_count != silo->type_count || !silo_builds_equal(set->build, silo_view_build(silo))) {
        return false;
    }

    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    for (uint32_t i = 0; i < set->type_count; i++) {
        const struct set_type *own = &set->types[i];
        if (!silo_view_next_version(&versions, &version) || !has_name(own->type, &version.actor_type) ||
            !is_version(own->version, &version)) {
            return false;
        }
    }
    return true;
}

/* Finds or makes the type, with room for one more set. NO_MEMORY. */
static qvt_status reserve_type(struct version_index *index, qvt_slice name, struct actor_type **out)
{
    struct actor_type *type = version_index_type(index, name);
    if (type == NULL) {
        QVT_TRY(new_type(index, name, &type));
    }

    struct type_set *sets = array_grow(type->sets, type->set_count, sizeof *sets);
    if (sets == NULL) {
        free_type_if_unused(index, type);
        return QVT_NO_MEMORY;
    }

    type->sets = sets;
    *out = type;
    return QVT_OK;
}

static qvt_status add_type(struct version_index *index, struct version_set *set,
                           const struct silo_view_version *version)
{
    struct set_type *own = &set->types[set->type_count];
    QVT_TRY(acquire_version(index, version, &own->version));
    qvt_status status = reserve_type(index, version->actor_type, &own->type);
    if (status != QVT_OK) {
        release_version(index, own->version);
        return status;
    }

    own->position = own->type->set_count++;
    own->type->sets[own->position] = (struct type_set){set, own->version, .has_schema = version->has_schema};
    set->type_count++;
    return QVT_OK;
}

/* Moves the last set of the type into the gap, and updates that set's position. */
static void remove_type(struct version_index *index, const struct set_type *own)
{
    struct actor_type *type = own->type;
    uint32_t last = --type->set_count;
    if (own->position != last) {
        struct version_set *moved = type->sets[last].set;
        type->sets[own->position] = type->sets[last];
        uint32_t i = 0;
        while (moved->types[i].type != type || moved->types[i].position != last) {
            i++;
            QVT_ASSERT(i < moved->type_count);
        }
        moved->types[i].position = own->position;
    }

    release_version(index, own->version);
    free_type_if_unused(index, type);
}

static uint64_t hash_family(qvt_slice service, uint64_t key)
{
    if (service.len == 0) {
        return key;
    }
    return table_hash(service, 0);
}

static bool has_service(const void *item, const void *service)
{
    return qvt_slice_equal(((const struct version_set *)item)->build.service, *(const qvt_slice *)service);
}

static struct version_set *find_family(const struct version_index *index, qvt_slice service, uint64_t key)
{
    return table_find(&index->families, hash_family(service, key), has_service, &service);
}

const struct version_set *version_family_first(const struct version_index *index, qvt_slice service, uint64_t key)
{
    return find_family(index, service, key);
}

static struct version_set *next_in_family(const struct version_set *set)
{
    return LIST_ENTRY(set->family_link.next, struct version_set, family_link);
}

const struct version_set *version_family_next(const struct version_set *first, const struct version_set *set)
{
    return next_in_family(set) == first ? NULL : next_in_family(set);
}

/* Adds the set to its family. The caller has reserved room in index->families. */
static void join_family(struct version_index *index, struct version_set *set)
{
    struct version_set *first = find_family(index, set->build.service, set->build_key);
    list_init(&set->family_link);
    if (set->build.service.len > 0) {
        index->named_sets++;
    }

    if (first != NULL) {
        list_insert_before(&first->family_link, &set->family_link);
    } else {
        table_add(&index->families, hash_family(set->build.service, set->build_key), set);
    }
}

static void leave_family(struct version_index *index, struct version_set *set)
{
    const uint64_t hash = hash_family(set->build.service, set->build_key);
    if (next_in_family(set) == set) {
        table_remove(&index->families, hash, set);
    } else if (find_family(index, set->build.service, set->build_key) == set) {
        table_replace(&index->families, hash, set, next_in_family(set));
    }

    list_remove(&set->family_link);
    if (set->build.service.len > 0) {
        index->named_sets--;
    }
}

static void free_set(struct version_index *index, struct version_set *set)
{
    for (uint32_t i = 0; i < set->type_count; i++) {
        remove_type(index, &set->types[i]);
    }
    silo_groups_deinit(&set->groups);
    label_index_deinit(&set->labels);
    free(set->members);
    free(set);
}

static qvt_status new_set(struct version_index *index, const struct silo_view *silo, struct version_set **out)
{
    QVT_TRY(table_reserve(&index->sets, 1));
    QVT_TRY(table_reserve(&index->encoded_sets, 1));
    QVT_TRY(table_reserve(&index->build_sets, 1));
    QVT_TRY(table_reserve(&index->families, 1));

    const struct silo_build build = silo_view_build(silo);
    struct version_set *set =
        calloc(1, sizeof *set + silo->type_count * sizeof set->types[0] + build.service.len + build.build_id.len);
    if (set == NULL) {
        return QVT_NO_MEMORY;
    }

    char *texts = (char *)&set->types[silo->type_count];
    set->build =
        (struct silo_build){copy_text(texts, build.service), copy_text(texts + build.service.len, build.build_id)};
    set->build_key = silo_view_key(silo, build);

    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        qvt_status status = add_type(index, set, &version);
        if (status != QVT_OK) {
            free_set(index, set);
            return status;
        }
    }

    set->hash = hash_versions(silo);
    set->encoded_hash = hash_encoded_versions(silo);
    table_add(&index->sets, set->hash, set);
    table_add(&index->encoded_sets, set->encoded_hash, set);
    table_add(&index->build_sets, set->build_key, set);
    join_family(index, set);
    *out = set;
    return QVT_OK;
}

static void free_set_if_unused(struct version_index *index, struct version_set *set)
{
    if (set->member_count + set->reserved == 0) {
        table_remove(&index->sets, set->hash, set);
        table_remove(&index->encoded_sets, set->encoded_hash, set);
        table_remove(&index->build_sets, set->build_key, set);
        leave_family(index, set);
        free_set(index, set);
    }
}

static qvt_status reserve_member(struct version_set *set)
{
    uint32_t needed = set->member_count + set->reserved + 1;
    if (needed > set->member_capacity) {
        uint32_t capacity = needed + needed / 4;
        struct silo_entry **members = realloc(set->members, capacity * sizeof(struct silo_entry *));
        if (members == NULL) {
            return QVT_NO_MEMORY;
        }
        set->members = members;
        set->member_capacity = capacity;
    }

    set->reserved++;
    return QVT_OK;
}

/* Silos of one build nearly always have the same bytes, so their versions need not be decoded. The bytes differ if the
 * silos differ in something that a set ignores, such as the name of an assembly. */
struct version_set *version_set_find(const struct version_index *index, const struct silo_view *silo)
{
    struct version_set *set = table_find(&index->encoded_sets, hash_encoded_versions(silo), has_same_bytes, silo);
    if (set != NULL) {
        return set;
    }
    return table_find(&index->sets, hash_versions(silo), same_set, silo);
}

qvt_status version_set_reserve(struct version_index *index, const struct silo_view *silo, struct version_set **out)
{
    *out = NULL;
    if (silo->type_count == 0) {
        return QVT_OK;
    }

    struct version_set *set = version_set_find(index, silo);
    if (set == NULL) {
        QVT_TRY(new_set(index, silo, &set));
    }

    qvt_status status = reserve_member(set);
    if (status != QVT_OK) {
        free_set_if_unused(index, set);
        return status;
    }

    *out = set;
    return QVT_OK;
}

void version_set_release(struct version_index *index, struct version_set *set)
{
    if (set != NULL) {
        set->reserved--;
        free_set_if_unused(index, set);
    }
}

uint32_t version_set_join(struct version_set *set, struct silo_entry *silo)
{
    QVT_ASSERT(set->reserved > 0);
    set->reserved--;
    set->members[set->member_count++] = silo;
    index_last_member(set);
    return set->member_count - 1;
}

void version_set_update_running(const struct version_set *set)
{
    for (uint32_t i = 0; set->silos.running <= 1 && i < set->type_count; i++) {
        set->types[i].type->sets[set->types[i].position].runs = set->silos.running > 0;
    }
}

void version_set_renew(struct version_set *set, uint32_t position, struct silo_entry *silo)
{
    silo_groups_renew(&set->groups, set->members[position], silo);
    if (qvt_slice_equal(labels_at(set, position)->encoded, silo->view.traits.labels.encoded)) {
        set->members[position] = silo;
        return;
    }

    unindex_labels(set, position);
    set->members[position] = silo;
    index_labels(set, position);
}

struct silo_entry *version_set_leave(struct version_index *index, struct version_set *set, uint32_t position)
{
    silo_groups_leave(&set->groups, set->members[position]);
    unindex_labels(set, position);

    struct silo_entry *last = set->members[--set->member_count];
    bool moves = position != set->member_count;
    if (moves) {
        unindex_labels(set, set->member_count);
        set->members[position] = last;
        index_labels(set, position);
    }
    free_set_if_unused(index, set);
    return moves ? last : NULL;
}

uint32_t actor_type_members(const struct actor_type *type)
{
    uint32_t members = 0;
    for (uint32_t i = 0; i < type->set_count; i++) {
        members += type->sets[i].set->member_count;
    }
    return members;
}

void version_index_deinit(struct version_index *index)
{
    QVT_ASSERT(index->sets.count == 0 && index->types.count == 0 && index->versions.count == 0);
    table_deinit(&index->sets);
    table_deinit(&index->encoded_sets);
    table_deinit(&index->build_sets);
    table_deinit(&index->types);
    table_deinit(&index->versions);
    table_deinit(&index->families);
}
