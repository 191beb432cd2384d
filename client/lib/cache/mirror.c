/* Keeps the records of a watch, so that the cache can make a table for each actor type.
 *
 * A silo's record replaces the previous one, and the silo joins the members of each watched type that it serves. A
 * policy, a state or a block of homes is stored with its type. A service affects the types of its silos. Each of
 * these changes sets the affected types dirty. mirror_refresh then makes a new table for a dirty type.
 *
 * The only failure is NO_MEMORY. After a failed put, the mirror may lack a record, so its owner must fill a new one.
 * After a failed refresh, the type stays dirty. */
#include "client/lib/cache/mirror.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"

struct mirror_policy {
    struct placement_rules rules;
    double max_load;
    char texts[]; /* actor type, range, target of the ramp */
};

const char *mirror_type_name(const void *item)
{
    return ((const struct mirror_type *)item)->name;
}

static const char *silo_name(const void *item)
{
    return ((const struct cached_silo *)item)->silo_id;
}

static const char *service_name(const void *item)
{
    return ((const struct cached_service *)item)->name;
}

static const char *policy_name(const void *item)
{
    return ((const struct mirror_policy *)item)->texts;
}

void mirror_init(struct mirror *mirror)
{
    *mirror = (struct mirror){.silos = {NULL, 0, 0}};
    list_init(&mirror->adopters);
    list_init(&mirror->dirty);
}

static void free_silo(void *item)
{
    cached_silo_unref(item);
}

static void free_service(void *item)
{
    cached_build_unref(&((struct cached_service *)item)->unlisted);
}

static void free_type(void *item)
{
    struct mirror_type *type = item;
    type_table_unref(type->table);
    rollout_state_unref(type->state);
    free(type->slots);
    free(type->members);
    free(type);
}

void mirror_deinit(struct mirror *mirror)
{
    table_release_all(&mirror->silos, free_silo);
    table_release_all(&mirror->policies, free);
    table_release_all(&mirror->rollouts, free);
    table_release_all(&mirror->services, free_service);
    table_release_all(&mirror->types, free_type);
    version_pool_deinit(&mirror->pool);
}

void mirror_free(struct mirror *mirror)
{
    if (mirror != NULL) {
        mirror_deinit(mirror);
        free(mirror);
    }
}

static void set_dirty(struct mirror *mirror, struct mirror_type *type)
{
    if (list_is_empty(&type->dirty)) {
        list_push_back(&mirror->dirty, &type->dirty);
    }
}

struct mirror_type *mirror_type(const struct mirror *mirror, const char *actor_type)
{
    return table_find_named(&mirror->types, mirror_type_name, actor_type);
}

qvt_status mirror_add_type(struct mirror *mirror, const char *actor_type)
{
    size_t size = strlen(actor_type) + 1;
    if (mirror_type(mirror, actor_type) != NULL) {
        return QVT_OK;
    }

    struct mirror_type *type = calloc(1, sizeof *type + size);
    if (type == NULL) {
        return QVT_NO_MEMORY;
    }
    memcpy(type->name, actor_type, size);
    list_init(&type->dirty);

    if (table_add_named(&mirror->types, type->name, type) != QVT_OK) {
        free(type);
        return QVT_NO_MEMORY;
    }
    set_dirty(mirror, type);
    return QVT_OK;
}

/* The index of the silo among the members, or the index where it would be inserted. */
static uint32_t index_of(const struct mirror_type *type, const char *silo_id)
{
    uint32_t low = 0;
    uint32_t high = type->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(type->members[middle].silo->silo_id, silo_id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static qvt_status join(struct mirror_type *type, const struct type_member *member)
{
    struct type_member *members = array_grow(type->members, type->count, sizeof *members);
    if (members == NULL) {
        return QVT_NO_MEMORY;
    }
    type->members = members;

    uint32_t index = index_of(type, member->silo->silo_id);
    memmove(&type->members[index + 1], &type->members[index], (type->count - index) * sizeof *member);
    type->members[index] = *member;
    type->count++;
    return QVT_OK;
}

static void leave(struct mirror_type *type, const char *silo_id)
{
    uint32_t index = index_of(type, silo_id);
    if (index < type->count && strcmp(type->members[index].silo->silo_id, silo_id) == 0) {
        type->count--;
        memmove(&type->members[index], &type->members[index + 1], (type->count - index) * sizeof *type->members);
    }
}

static void leave_all(struct mirror *mirror, const struct cached_silo *silo)
{
    const struct version_set *set = silo->versions->set;
    for (size_t i = 0; i < set->count; i++) {
        struct mirror_type *type = mirror_type(mirror, set->versions[i].actor_type);
        if (type != NULL) {
            leave(type, silo->silo_id);
            set_dirty(mirror, type);
        }
    }
}

static qvt_status join_all(struct mirror *mirror, struct cached_silo *silo)
{
    const struct version_set *set = silo->versions->set;
    for (uint32_t i = 0; i < set->count; i++) {
        struct mirror_type *type = mirror_type(mirror, set->versions[i].actor_type);
        if (type != NULL) {
            set_dirty(mirror, type);
            QVT_TRY(join(type, &(struct type_member){silo, i, NULL}));
        }
    }
    return QVT_OK;
}

static void remove_silo(struct mirror *mirror, const char *silo_id)
{
    struct cached_silo *silo = table_find_named(&mirror->silos, silo_name, silo_id);
    if (silo != NULL) {
        leave_all(mirror, silo);
        table_remove_named(&mirror->silos, silo_id, silo);
        free_silo(silo);
    }
}

static qvt_status put_silo(struct mirror *mirror, const qvt_silo_info *info)
{
    struct cached_silo *silo;
    remove_silo(mirror, info->silo_id);
    QVT_TRY(cached_silo_new(&silo, &mirror->pool, info));
    if (table_add_named(&mirror->silos, silo->silo_id, silo) != QVT_OK) {
        cached_silo_unref(silo);
        return QVT_NO_MEMORY;
    }
    return join_all(mirror, silo);
}

/* Sets the types dirty to which a policy applies. The cluster's default policy applies to all. */
static void set_governed_dirty(struct mirror *mirror, const char *actor_type)
{
    if (actor_type[0] != '\0') {
        struct mirror_type *type = mirror_type(mirror, actor_type);
        if (type != NULL) {
            set_dirty(mirror, type);
        }
        return;
    }

    struct mirror_type *type;
    for (size_t cursor = 0; (type = table_next(&mirror->types, &cursor)) != NULL;) {
        set_dirty(mirror, type);
    }
}

static void remove_policy(struct mirror *mirror, const char *actor_type)
{
    struct mirror_policy *policy = table_find_named(&mirror->policies, policy_name, actor_type);
    if (policy != NULL) {
        table_remove_named(&mirror->policies, actor_type, policy);
        free(policy);
        set_governed_dirty(mirror, actor_type);
    }
}

static qvt_status put_policy(struct mirror *mirror, const qvt_policy *policy)
{
    size_t type_size = strlen(policy->actor_type) + 1;
    qvt_slice range = qvt_slice_text(policy->range);
    qvt_slice target = qvt_slice_text(policy->has_ramp ? policy->ramp_target_version : "");
    struct mirror_policy *copy = calloc(1, sizeof *copy + type_size + range.len + target.len);
    if (copy == NULL) {
        return QVT_NO_MEMORY;
    }

    memcpy(copy->texts, policy->actor_type, type_size);
    copy->rules = (struct placement_rules){
        .mode = (enum proto_compatibility_mode)policy->mode,
        .selector = (enum proto_selector)policy->selector,
        .range = range,
        .ramp_target = target,
        .ramp_basis_points = policy->ramp_basis_points,
        .has_no_older = policy->has_no_older,
        .no_older = policy->no_older,
    };
    copy->max_load = policy->max_load;
    rules_copy_texts(&copy->rules, copy->texts + type_size);

    remove_policy(mirror, policy->actor_type);
    if (table_add_named(&mirror->policies, copy->texts, copy) != QVT_OK) {
        free(copy);
        return QVT_NO_MEMORY;
    }
    set_governed_dirty(mirror, policy->actor_type);
    return QVT_OK;
}

/* Takes over the reference to the state; NULL: the type has none any more. */
static void set_state(struct mirror *mirror, const char *actor_type, struct rollout_state *state)
{
    struct mirror_type *type = mirror_type(mirror, actor_type);
    if (type == NULL) {
        rollout_state_unref(state);
        return;
    }
    rollout_state_unref(type->state);
    type->state = state;
    set_dirty(mirror, type);
}

static qvt_status put_homes(struct mirror *mirror, const struct watched_state *watched)
{
    struct mirror_type *type = mirror_type(mirror, watched->actor_type);
    if (type == NULL) {
        return QVT_OK;
    }

    if (type->slots == NULL) {
        type->slots = calloc(HOME_SLOTS, sizeof *type->slots);
        if (type->slots == NULL) {
            return QVT_NO_MEMORY;
        }
    }

    memcpy(&type->slots[(size_t)watched->block * HOME_BLOCK_SLOTS], watched->slots,
           HOME_BLOCK_SLOTS * sizeof *watched->slots);
    set_dirty(mirror, type);
    return QVT_OK;
}

/* The tracker deletes all blocks of a type together. */
static void remove_homes(struct mirror *mirror, const char *key)
{
    qvt_slice name;
    uint32_t block;
    if (!home_key_read(qvt_slice_text(key), &name, &block)) {
        return;
    }

    struct mirror_type *type = mirror_type(mirror, (const char *)name.data);
    if (type != NULL) {
        free(type->slots);
        type->slots = NULL;
        set_dirty(mirror, type);
    }
}

/* ---- services ---- */

static struct cached_service *find_service(const struct mirror *mirror, const char *name)
{
    return table_find_named(&mirror->services, service_name, name);
}

static bool has_silo(const struct cached_service *service, const struct cached_silo *silo)
{
    if (silo->service[0] != '\0') {
        return strcmp(silo->service, service->name) == 0;
    }
    return service->unnamed != NULL && service->unnamed->key == silo->build_key;
}

/* NULL: the silo belongs to no service. The name of a service without a record has no effect. */
static const struct placement_build *find_build(const struct mirror *mirror, const struct cached_silo *silo)
{
    static const struct placement_build local = {.slots = ROLLOUT_SLOTS, .standing = STANDING_PROVEN};
    if (silo->service[0] != '\0') {
        const struct cached_service *service = find_service(mirror, silo->service);
        if (service != NULL) {
            return cached_service_build(service, silo->build_key);
        }
        return mirror->is_local ? &local : NULL;
    }

    for (struct list *node = mirror->adopters.next; node != &mirror->adopters; node = node->next) {
        const struct cached_service *service = LIST_ENTRY(node, struct cached_service, adopting);
        if (has_silo(service, silo)) {
            return &service->unnamed->placement;
        }
    }
    return NULL;
}

static void set_served_dirty(struct mirror *mirror, const struct cached_service *service)
{
    struct mirror_type *type;
    for (size_t cursor = 0; (type = table_next(&mirror->types, &cursor)) != NULL;) {
        for (uint32_t i = 0; i < type->count && list_is_empty(&type->dirty); i++) {
            if (has_silo(service, type->members[i].silo)) {
                set_dirty(mirror, type);
            }
        }
    }
}

static void remove_service(struct mirror *mirror, const char *name)
{
    struct cached_service *service = find_service(mirror, name);
    if (service != NULL) {
        set_served_dirty(mirror, service);
        list_remove(&service->adopting);
        table_remove_named(&mirror->services, name, service);
        free_service(service);
    }
}

static qvt_status put_service(struct mirror *mirror, const struct watched_state *watched)
{
    struct cached_service *service;
    remove_service(mirror, watched->actor_type);
    QVT_TRY(cached_service_new(&service, watched->actor_type, watched->service));
    if (table_add_named(&mirror->services, service->name, service) != QVT_OK) {
        free_service(service);
        return QVT_NO_MEMORY;
    }

    if (service->unnamed != NULL) {
        list_push_back(&mirror->adopters, &service->adopting);
    }
    set_served_dirty(mirror, service);
    return QVT_OK;
}

/* ---- what proxies need of rollouts ---- */

static bool has_number(const void *item, const void *number)
{
    return ((const struct watched_rollout *)item)->number == *(const uint64_t *)number;
}

static struct watched_rollout *find_rollout(const struct mirror *mirror, uint64_t number)
{
    return table_find(&mirror->rollouts, number, has_number, &number);
}

/* The mirror keeps only open rollouts, so kept is NULL for the others. */
static bool is_rollout_unchanged(const struct watched_rollout *kept, const struct watched_rollout *watched)
{
    if (kept == NULL) {
        return !watched->is_open;
    }
    return watched->is_open && watched->is_one_way == kept->is_one_way &&
           watched->is_for_testers == kept->is_for_testers && strcmp(watched->tester_token, kept->tester_token) == 0;
}

/* Most changes of a rollout are notes, which need no new tables. */
static qvt_status put_rollout(struct mirror *mirror, const struct watched_rollout *watched)
{
    struct watched_rollout *kept = find_rollout(mirror, watched->number);
    if (is_rollout_unchanged(kept, watched)) {
        return QVT_OK;
    }

    set_governed_dirty(mirror, "");
    if (kept != NULL) {
        table_remove(&mirror->rollouts, kept->number, kept);
        free(kept);
    }

    if (watched->is_open) {
        if (table_reserve(&mirror->rollouts, 1) != QVT_OK) {
            return QVT_NO_MEMORY;
        }
        kept = malloc(sizeof *kept);
        if (kept == NULL) {
            return QVT_NO_MEMORY;
        }
        *kept = *watched;
        table_add(&mirror->rollouts, kept->number, kept);
    }
    return QVT_OK;
}

static double max_load_of(const struct mirror *mirror, const char *name)
{
    const struct mirror_policy *policy = table_find_named(&mirror->policies, policy_name, name);
    return policy == NULL ? 0 : policy->max_load;
}

static void add_rollouts(const struct mirror *mirror, struct type_table *table)
{
    const struct placement_state *state = rollout_state_placement(table->state);
    const double own = max_load_of(mirror, table->actor_type);
    if (own > 0) {
        table->max_load = own;
    } else {
        table->max_load = max_load_of(mirror, "");
    }

    const struct watched_rollout *open = NULL;
    if (placement_has_rollout(state)) {
        open = find_rollout(mirror, state->rollout);
    }
    table->is_one_way = open != NULL && open->is_one_way;

    for (uint32_t i = 0; mirror->rollouts.count > 0 && i < table->count; i++) {
        const struct placement_build *build = table->candidates[i].build;
        if (build == NULL || build->service == NULL) {
            continue;
        }

        const struct cached_service *service = build->service;
        open = find_rollout(mirror, service->rollout);
        table->is_one_way |= open != NULL && open->is_one_way;

        /* If several services offer the type, the newest rollout counts. A type with homes has no testers. */
        if (open != NULL && open->number > table->rollout.number) {
            table->rollout = (struct type_rollout){open->number, service->target, open->is_for_testers, ""};
            if (table->slots == NULL) {
                memcpy(table->rollout.tester_token, open->tester_token, sizeof open->tester_token);
            }
        }
    }
}

/* ---- records that the store has lost ---- */

static void take_silo(struct mirror *mirror, void *item)
{
    if (join_all(mirror, item) == QVT_OK) {
        mirror->has_lost_records = true;
    } else {
        remove_silo(mirror, silo_name(item));
    }
}

static void take_service(struct mirror *mirror, void *item)
{
    struct cached_service *service = item;
    if (service->unnamed != NULL) {
        list_push_back(&mirror->adopters, &service->adopting);
    }
}

/* Moves the items of `from` whose names `to` lacks, and calls on_taken for each one unless that is NULL. */
static void take_missing(struct mirror *mirror, struct table *to, struct table *from, table_name_of name_of,
                         void (*on_taken)(struct mirror *, void *))
{
    void *item;
    /* The items come in the order of their hashes. In a smaller table, many of them would collide. */
    (void)!table_reserve(to, from->count);
    for (size_t cursor = 0; (item = table_next(from, &cursor)) != NULL;) {
        const char *name = name_of(item);
        if (table_find_named(to, name_of, name) == NULL && table_add_named(to, name, item) == QVT_OK) {
            table_remove_at(from, &cursor);
            if (on_taken != NULL) {
                on_taken(mirror, item);
            }
        }
    }
}

/* A slot without a term has had no holder in the new store. */
static void take_type(struct mirror_type *type, struct mirror_type *earlier)
{
    if (type->state == NULL) {
        type->state = rollout_state_ref(earlier->state);
    }
    if (type->slots == NULL) {
        type->slots = earlier->slots;
        earlier->slots = NULL;
    }

    for (uint32_t i = 0; earlier->slots != NULL && i < HOME_SLOTS; i++) {
        if (type->slots[i].term == 0) {
            type->slots[i] = earlier->slots[i];
        }
    }
}

/* All types of the mirror are dirty, because it has no tables yet. */
void mirror_take_lost(struct mirror *mirror, struct mirror *earlier)
{
    take_missing(mirror, &mirror->silos, &earlier->silos, silo_name, take_silo);
    if (!mirror->has_lost_records) {
        return;
    }

    take_missing(mirror, &mirror->policies, &earlier->policies, policy_name, NULL);
    take_missing(mirror, &mirror->services, &earlier->services, service_name, take_service);

    struct mirror_type *before;
    for (size_t cursor = 0; (before = table_next(&earlier->types, &cursor)) != NULL;) {
        struct mirror_type *type = mirror_type(mirror, before->name);
        if (type != NULL) {
            take_type(type, before);
        }
    }
}

/* ---- records and tables ---- */

qvt_status mirror_put_state(struct mirror *mirror, const struct watched_state *watched)
{
    struct rollout_state *state;
    if (watched->of_rollout.number != 0) {
        return put_rollout(mirror, &watched->of_rollout);
    }
    if (watched->service != NULL) {
        return put_service(mirror, watched);
    }
    if (watched->slots != NULL) {
        return put_homes(mirror, watched);
    }

    QVT_TRY(rollout_state_new(&state, watched));
    set_state(mirror, watched->actor_type, state);
    return QVT_OK;
}

qvt_status mirror_put(struct mirror *mirror, const qvt_record *record)
{
    if (record->silo != NULL) {
        return put_silo(mirror, record->silo);
    }
    if (record->policy != NULL) {
        return put_policy(mirror, record->policy);
    }
    return QVT_OK;
}

void mirror_remove(struct mirror *mirror, const qvt_record_key *key)
{
    if (key->kind == QVT_RECORD_SILO) {
        remove_silo(mirror, key->key);
    } else if (key->kind == QVT_RECORD_POLICY) {
        remove_policy(mirror, key->key);
    } else if (key->kind == QVT_RECORD_ACTOR_TYPE) {
        set_state(mirror, key->key, NULL);
    } else if (key->kind == QVT_RECORD_HOMES) {
        remove_homes(mirror, key->key);
    } else if (key->kind == QVT_RECORD_SERVICE) {
        remove_service(mirror, key->key);
    }
}

static const struct placement_rules *rules_of(const struct mirror *mirror, const char *actor_type)
{
    struct mirror_policy *policy = table_find_named(&mirror->policies, policy_name, actor_type);
    return policy == NULL ? NULL : &policy->rules;
}

qvt_status mirror_refresh(struct mirror *mirror, struct mirror_type *type, struct type_table **old)
{
    struct type_table *table;
    struct placement_rules rules = placement_rules_in_force(rules_of(mirror, type->name), rules_of(mirror, ""));
    *old = NULL;
    for (uint32_t i = 0; i < type->count; i++) {
        type->members[i].build = find_build(mirror, type->members[i].silo);
    }

    QVT_TRY(type_table_new(&table, type->name, type->members, type->count, &rules));
    table->state = rollout_state_ref(type->state);

    qvt_status status;
    if (type->slots != NULL) {
        status = type_table_add_homes(table, type->slots);
    } else {
        status = type_table_add_groups(table);
    }
    if (status != QVT_OK) {
        type_table_unref(table);
        return QVT_NO_MEMORY;
    }
    add_rollouts(mirror, table);

    *old = type->table;
    type->table = table;
    list_remove(&type->dirty);
    return QVT_OK;
}
