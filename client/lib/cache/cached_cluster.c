/* Keeps the records of a watch, so that the cache can make a table for each actor type.
 *
 * A silo's record replaces the previous one, and the silo joins the members of each watched type that it serves. A
 * policy, a state or a block of homes is stored with its type. A service affects the types of its silos. Each of
 * these changes sets the affected types dirty. cached_cluster_refresh then makes a new table for each dirty type. It
 * makes a new host list only if the type's members or their builds have changed, and only one for all types with equal
 * members.
 *
 * The only failure is NO_MEMORY. After a failed put, the cached cluster may lack a record, so its owner must fill a new
 * one. After a failed refresh, some types stay dirty. */
#include "client/lib/cache/cached_cluster.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/lib/cache/spares.h"

struct cached_cluster_policy {
    struct placement_rules rules;
    double max_load;
    char texts[]; /* actor type, range, target of the ramp */
};

const char *cached_type_name(const void *item)
{
    return ((const struct cached_type *)item)->name;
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
    return ((const struct cached_cluster_policy *)item)->texts;
}

void cached_cluster_init(struct cached_cluster *cached)
{
    *cached = (struct cached_cluster){.silos = {NULL, 0, 0}};
    list_init(&cached->adopters);
    list_init(&cached->dirty);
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
    struct cached_type *type = item;
    type_table_unref(type->table);
    rollout_state_unref(type->state);
    free(type->slots);
    host_list_unref(type->hosts);
    type_members_deinit(&type->members);
    free(type);
}

void cached_cluster_deinit(struct cached_cluster *cached)
{
    table_release_all(&cached->silos, free_silo);
    table_release_all(&cached->policies, free);
    table_release_all(&cached->rollouts, free);
    table_release_all(&cached->services, free_service);
    table_release_all(&cached->types, free_type);
    version_pool_deinit(&cached->pool);
}

void cached_cluster_free(struct cached_cluster *cached)
{
    if (cached != NULL) {
        cached_cluster_deinit(cached);
        free(cached);
    }
}

static void set_dirty(struct cached_cluster *cached, struct cached_type *type)
{
    if (list_is_empty(&type->dirty)) {
        list_push_back(&cached->dirty, &type->dirty);
    }
}

/* Call it when the type's members or their builds change. */
static void outdate_hosts(struct cached_cluster *cached, struct cached_type *type)
{
    host_list_unref(type->hosts);
    type->hosts = NULL;
    set_dirty(cached, type);
}

struct cached_type *cached_cluster_type(const struct cached_cluster *cached, const char *actor_type)
{
    return table_find_named(&cached->types, cached_type_name, actor_type);
}

qvt_status cached_cluster_add_type(struct cached_cluster *cached, const char *actor_type)
{
    size_t size = strlen(actor_type) + 1;
    if (cached_cluster_type(cached, actor_type) != NULL) {
        return QVT_OK;
    }

    struct cached_type *type = calloc(1, sizeof *type + size);
    if (type == NULL) {
        return QVT_NO_MEMORY;
    }
    memcpy(type->name, actor_type, size);
    list_init(&type->dirty);

    if (table_add_named(&cached->types, type->name, type) != QVT_OK) {
        free(type);
        return QVT_NO_MEMORY;
    }
    set_dirty(cached, type);
    return QVT_OK;
}

static void remove_silo_from_types(struct cached_cluster *cached, const struct cached_silo *silo)
{
    const struct version_set *set = silo->versions->set;
    for (size_t i = 0; i < set->count; i++) {
        struct cached_type *type = cached_cluster_type(cached, set->versions[i].actor_type);
        if (type != NULL) {
            outdate_hosts(cached, type);
            type_members_remove(&type->members, silo->silo_id);
        }
    }
}

static qvt_status add_silo_to_types(struct cached_cluster *cached, struct cached_silo *silo)
{
    const struct version_set *set = silo->versions->set;
    for (uint32_t i = 0; i < set->count; i++) {
        struct cached_type *type = cached_cluster_type(cached, set->versions[i].actor_type);
        if (type != NULL) {
            outdate_hosts(cached, type);
            QVT_TRY(type_members_add(&type->members, (struct type_member){silo, i}));
        }
    }
    return QVT_OK;
}

static void remove_silo(struct cached_cluster *cached, const char *silo_id)
{
    struct cached_silo *silo = table_find_named(&cached->silos, silo_name, silo_id);
    if (silo != NULL) {
        remove_silo_from_types(cached, silo);
        table_remove_named(&cached->silos, silo_id, silo);
        free_silo(silo);
    }
}

static qvt_status put_silo(struct cached_cluster *cached, const qvt_silo_info *info)
{
    struct cached_silo *silo;
    remove_silo(cached, info->silo_id);
    QVT_TRY(cached_silo_new(&silo, &cached->pool, info));
    if (table_add_named(&cached->silos, silo->silo_id, silo) != QVT_OK) {
        cached_silo_unref(silo);
        return QVT_NO_MEMORY;
    }
    return add_silo_to_types(cached, silo);
}

/* Sets the types dirty to which a policy applies. The cluster's default policy applies to all. */
static void set_governed_dirty(struct cached_cluster *cached, const char *actor_type)
{
    if (actor_type[0] != '\0') {
        struct cached_type *type = cached_cluster_type(cached, actor_type);
        if (type != NULL) {
            set_dirty(cached, type);
        }
        return;
    }

    struct cached_type *type;
    for (size_t cursor = 0; (type = table_next(&cached->types, &cursor)) != NULL;) {
        set_dirty(cached, type);
    }
}

static void remove_policy(struct cached_cluster *cached, const char *actor_type)
{
    struct cached_cluster_policy *policy = table_find_named(&cached->policies, policy_name, actor_type);
    if (policy != NULL) {
        table_remove_named(&cached->policies, actor_type, policy);
        free(policy);
        set_governed_dirty(cached, actor_type);
    }
}

static qvt_status put_policy(struct cached_cluster *cached, const qvt_policy *policy)
{
    size_t type_size = strlen(policy->actor_type) + 1;
    qvt_slice range = qvt_slice_text(policy->range);
    qvt_slice target = qvt_slice_text(policy->has_ramp ? policy->ramp_target_version : "");
    struct cached_cluster_policy *copy = calloc(1, sizeof *copy + type_size + range.len + target.len);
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

    remove_policy(cached, policy->actor_type);
    if (table_add_named(&cached->policies, copy->texts, copy) != QVT_OK) {
        free(copy);
        return QVT_NO_MEMORY;
    }
    set_governed_dirty(cached, policy->actor_type);
    return QVT_OK;
}

/* Takes over the reference to the state; NULL: the type has none any more. */
static void set_state(struct cached_cluster *cached, const char *actor_type, struct rollout_state *state)
{
    struct cached_type *type = cached_cluster_type(cached, actor_type);
    if (type == NULL) {
        rollout_state_unref(state);
        return;
    }
    rollout_state_unref(type->state);
    type->state = state;
    set_dirty(cached, type);
}

static qvt_status put_homes(struct cached_cluster *cached, const struct watched_state *watched)
{
    struct cached_type *type = cached_cluster_type(cached, watched->actor_type);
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
    set_dirty(cached, type);
    return QVT_OK;
}

/* The tracker deletes all blocks of a type together. */
static void remove_homes(struct cached_cluster *cached, const char *key)
{
    qvt_slice name;
    uint32_t block;
    if (!home_key_read(qvt_slice_text(key), &name, &block)) {
        return;
    }

    struct cached_type *type = cached_cluster_type(cached, (const char *)name.data);
    if (type != NULL) {
        free(type->slots);
        type->slots = NULL;
        set_dirty(cached, type);
    }
}

/* ---- services ---- */

static struct cached_service *find_service(const struct cached_cluster *cached, const char *name)
{
    return table_find_named(&cached->services, service_name, name);
}

static bool has_silo(const struct cached_service *service, const struct cached_silo *silo)
{
    if (silo->service[0] != '\0') {
        return strcmp(silo->service, service->name) == 0;
    }
    return service->unnamed != NULL && service->unnamed->key == silo->build_key;
}

/* NULL: the silo belongs to no service. The name of a service without a record has no effect. */
static const struct placement_build *find_build(const struct cached_cluster *cached, const struct cached_silo *silo)
{
    static const struct placement_build local = {.slots = ROLLOUT_SLOTS, .standing = STANDING_PROVEN};
    if (silo->service[0] != '\0') {
        const struct cached_service *service = find_service(cached, silo->service);
        if (service != NULL) {
            return cached_service_build(service, silo->build_key);
        }
        return cached->is_local ? &local : NULL;
    }

    for (struct list *node = cached->adopters.next; node != &cached->adopters; node = node->next) {
        const struct cached_service *service = LIST_ENTRY(node, struct cached_service, adopting);
        if (has_silo(service, silo)) {
            return &service->unnamed->placement;
        }
    }
    return NULL;
}

static void outdate_served_types(struct cached_cluster *cached, const struct cached_service *service)
{
    struct cached_type *type;
    for (size_t cursor = 0; (type = table_next(&cached->types, &cursor)) != NULL;) {
        for (uint32_t i = 0; i < type->members.count && type->hosts != NULL; i++) {
            if (has_silo(service, type->members.list[i].silo)) {
                outdate_hosts(cached, type);
            }
        }
    }
}

static void remove_service(struct cached_cluster *cached, const char *name)
{
    struct cached_service *service = find_service(cached, name);
    if (service != NULL) {
        outdate_served_types(cached, service);
        list_remove(&service->adopting);
        table_remove_named(&cached->services, name, service);
        free_service(service);
    }
}

static qvt_status put_service(struct cached_cluster *cached, const struct watched_state *watched)
{
    struct cached_service *service;
    remove_service(cached, watched->actor_type);
    QVT_TRY(cached_service_new(&service, watched->actor_type, watched->service));
    if (table_add_named(&cached->services, service->name, service) != QVT_OK) {
        free_service(service);
        return QVT_NO_MEMORY;
    }

    if (service->unnamed != NULL) {
        list_push_back(&cached->adopters, &service->adopting);
    }
    outdate_served_types(cached, service);
    return QVT_OK;
}

/* ---- what proxies need of rollouts ---- */

static bool has_number(const void *item, const void *number)
{
    return ((const struct watched_rollout *)item)->number == *(const uint64_t *)number;
}

static struct watched_rollout *find_rollout(const struct cached_cluster *cached, uint64_t number)
{
    return table_find(&cached->rollouts, number, has_number, &number);
}

/* The cached cluster keeps only open rollouts, so kept is NULL for the others. */
static bool is_rollout_unchanged(const struct watched_rollout *kept, const struct watched_rollout *watched)
{
    if (kept == NULL) {
        return !watched->is_open;
    }
    return watched->is_open && watched->is_one_way == kept->is_one_way &&
           watched->is_for_testers == kept->is_for_testers && strcmp(watched->tester_token, kept->tester_token) == 0;
}

/* Most changes of a rollout are notes, which need no new tables. */
static qvt_status put_rollout(struct cached_cluster *cached, const struct watched_rollout *watched)
{
    struct watched_rollout *kept = find_rollout(cached, watched->number);
    if (is_rollout_unchanged(kept, watched)) {
        return QVT_OK;
    }

    set_governed_dirty(cached, "");
    if (kept != NULL) {
        table_remove(&cached->rollouts, kept->number, kept);
        free(kept);
    }

    if (watched->is_open) {
        if (table_reserve(&cached->rollouts, 1) != QVT_OK) {
            return QVT_NO_MEMORY;
        }
        kept = malloc(sizeof *kept);
        if (kept == NULL) {
            return QVT_NO_MEMORY;
        }
        *kept = *watched;
        table_add(&cached->rollouts, kept->number, kept);
    }
    return QVT_OK;
}

static double max_load_of(const struct cached_cluster *cached, const char *name)
{
    const struct cached_cluster_policy *policy = table_find_named(&cached->policies, policy_name, name);
    return policy == NULL ? 0 : policy->max_load;
}

static void add_rollouts(const struct cached_cluster *cached, struct type_table *table)
{
    const struct placement_state *state = rollout_state_placement(table->state);
    const double own = max_load_of(cached, table->actor_type);
    if (own > 0) {
        table->max_load = own;
    } else {
        table->max_load = max_load_of(cached, "");
    }

    const struct watched_rollout *open = NULL;
    if (placement_has_rollout(state)) {
        open = find_rollout(cached, state->rollout);
    }
    table->is_one_way = open != NULL && open->is_one_way;

    for (uint32_t i = 0; cached->rollouts.count > 0 && i < table->hosts->count; i++) {
        const struct placement_build *build = table->hosts->candidates[i].build;
        if (build == NULL || build->service == NULL) {
            continue;
        }

        const struct cached_service *service = build->service;
        open = find_rollout(cached, service->rollout);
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

static void take_silo(struct cached_cluster *cached, void *item)
{
    if (add_silo_to_types(cached, item) == QVT_OK) {
        cached->has_lost_records = true;
    } else {
        remove_silo(cached, silo_name(item));
    }
}

static void take_service(struct cached_cluster *cached, void *item)
{
    struct cached_service *service = item;
    if (service->unnamed != NULL) {
        list_push_back(&cached->adopters, &service->adopting);
    }
}

/* Moves the items of `from` whose names `to` lacks, and calls on_taken for each one unless that is NULL. */
static void move_missing_items(struct cached_cluster *cached, struct table *to, struct table *from,
                               table_name_of name_of, void (*on_taken)(struct cached_cluster *, void *))
{
    void *item;
    /* The items come in the order of their hashes. In a smaller table, many of them would collide. */
    (void)!table_reserve(to, from->count);
    for (size_t cursor = 0; (item = table_next(from, &cursor)) != NULL;) {
        const char *name = name_of(item);
        if (table_find_named(to, name_of, name) == NULL && table_add_named(to, name, item) == QVT_OK) {
            table_remove_at(from, &cursor);
            if (on_taken != NULL) {
                on_taken(cached, item);
            }
        }
    }
}

/* A slot without a term has had no holder in the new store. */
static void take_type(struct cached_type *type, struct cached_type *earlier)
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

/* All types of the cached cluster are dirty, because it has no tables yet. */
void cached_cluster_take_lost(struct cached_cluster *cached, struct cached_cluster *earlier)
{
    move_missing_items(cached, &cached->silos, &earlier->silos, silo_name, take_silo);
    if (!cached->has_lost_records) {
        return;
    }

    move_missing_items(cached, &cached->policies, &earlier->policies, policy_name, NULL);
    move_missing_items(cached, &cached->services, &earlier->services, service_name, take_service);

    struct cached_type *before;
    for (size_t cursor = 0; (before = table_next(&earlier->types, &cursor)) != NULL;) {
        struct cached_type *type = cached_cluster_type(cached, before->name);
        if (type != NULL) {
            take_type(type, before);
        }
    }
}

/* ---- records of any kind ---- */

qvt_status cached_cluster_put_state(struct cached_cluster *cached, const struct watched_state *watched)
{
    struct rollout_state *state;
    if (watched->of_rollout.number != 0) {
        return put_rollout(cached, &watched->of_rollout);
    }
    if (watched->service != NULL) {
        return put_service(cached, watched);
    }
    if (watched->slots != NULL) {
        return put_homes(cached, watched);
    }

    QVT_TRY(rollout_state_new(&state, watched));
    set_state(cached, watched->actor_type, state);
    return QVT_OK;
}

qvt_status cached_cluster_put(struct cached_cluster *cached, const qvt_record *record)
{
    if (record->silo != NULL) {
        return put_silo(cached, record->silo);
    }
    if (record->policy != NULL) {
        return put_policy(cached, record->policy);
    }
    return QVT_OK;
}

void cached_cluster_remove(struct cached_cluster *cached, const qvt_record_key *key)
{
    if (key->kind == QVT_RECORD_SILO) {
        remove_silo(cached, key->key);
    } else if (key->kind == QVT_RECORD_POLICY) {
        remove_policy(cached, key->key);
    } else if (key->kind == QVT_RECORD_ACTOR_TYPE) {
        set_state(cached, key->key, NULL);
    } else if (key->kind == QVT_RECORD_HOMES) {
        remove_homes(cached, key->key);
    } else if (key->kind == QVT_RECORD_SERVICE) {
        remove_service(cached, key->key);
    }
}

/* ---- tables ---- */

static const struct placement_rules *rules_of(const struct cached_cluster *cached, const char *actor_type)
{
    struct cached_cluster_policy *policy = table_find_named(&cached->policies, policy_name, actor_type);
    return policy == NULL ? NULL : &policy->rules;
}

static qvt_status make_hosts(struct host_list **out, const struct cached_cluster *cached,
                             const struct type_members *members)
{
    struct host_list *hosts;
    QVT_TRY(host_list_new(&hosts, members->count));
    for (uint32_t i = 0; i < members->count; i++) {
        host_list_add(hosts, &members->list[i], find_build(cached, members->list[i].silo));
    }

    if (spares_add(hosts) != QVT_OK) {
        host_list_unref(hosts);
        return QVT_NO_MEMORY;
    }
    *out = hosts;
    return QVT_OK;
}

static bool has_members(const void *type, const void *members)
{
    return type_members_equal(&((const struct cached_type *)type)->members, members);
}

/* Gives the type a host list, unless it has one. `makers` has the types that have made a list in this refresh, by the
 * hashes of their members. */
static qvt_status refresh_hosts(const struct cached_cluster *cached, struct cached_type *type, struct table *makers)
{
    if (type->hosts != NULL) {
        return QVT_OK;
    }

    const struct cached_type *maker = table_find(makers, type->members.hash, has_members, &type->members);
    if (maker != NULL) {
        type->hosts = host_list_ref(maker->hosts);
        return QVT_OK;
    }

    QVT_TRY(table_reserve(makers, 1));
    QVT_TRY(make_hosts(&type->hosts, cached, &type->members));
    table_add(makers, type->members.hash, type);
    return QVT_OK;
}

static qvt_status make_table(struct type_table **out, const struct cached_cluster *cached,
                             const struct cached_type *type)
{
    struct type_table *table;
    struct placement_rules rules = placement_rules_in_force(rules_of(cached, type->name), rules_of(cached, ""));
    QVT_TRY(type_table_new(&table, type->name, type->hosts, &rules));
    table->state = rollout_state_ref(type->state);

    qvt_status status;
    if (type->slots != NULL) {
        status = type_table_add_homes(table, type->slots);
    } else {
        status = type_table_add_groups(table);
    }
    if (status != QVT_OK) {
        type_table_unref(table);
        return status;
    }

    add_rollouts(cached, table);
    *out = table;
    return QVT_OK;
}

/* The caller takes over the reference to the type's old table. NO_MEMORY: the type stays dirty, and keeps its table. */
static qvt_status refresh_type(const struct cached_cluster *cached, struct cached_type *type, struct table *makers)
{
    QVT_TRY(refresh_hosts(cached, type, makers));
    QVT_TRY(make_table(&type->table, cached, type));
    list_remove(&type->dirty);
    return QVT_OK;
}

qvt_status cached_cluster_refresh(struct cached_cluster *cached, struct retire_list *replaced)
{
    struct table makers = {0};
    qvt_status status = QVT_OK;
    while (status == QVT_OK && !list_is_empty(&cached->dirty)) {
        struct cached_type *type = LIST_ENTRY(cached->dirty.next, struct cached_type, dirty);
        struct type_table *old = type->table;
        status = refresh_type(cached, type, &makers);
        if (status == QVT_OK && old != NULL) {
            type_table_retire(old, replaced);
        }
    }

    table_deinit(&makers);
    return status;
}
