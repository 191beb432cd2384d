#include "base/check.h"
#include "rules/capabilities.h"
#include "server/mirror/state.h"

const struct registry_silo *registry_silo(const struct registry *registry, qvt_slice silo_id)
{
    const struct record *record = records_find(registry, RECORD_SILO, silo_id);
    return record == NULL ? NULL : &record->silo->view;
}

static const struct registry_silo *as_silo(const struct record *record)
{
    return record == NULL || record->silo == NULL ? NULL : &record->silo->view;
}

struct incarnation registry_incarnation(const struct registry_silo *silo)
{
    if (silo == NULL) {
        return (struct incarnation){.number = 0};
    }
    return (struct incarnation){
        .instance_id = silo->instance_id,
        .number = silo->incarnation,
        .registered_at_us = silo->registered_at_us,
        .status = silo->status,
        .scheduling = silo->scheduling,
        .mark = silo->mark,
        .suspect = silo->suspect,
        .unhealthy = silo->unhealthy,
    };
}

const struct registry_silo *registry_silo_after(const struct registry *registry, qvt_slice after)
{
    return as_silo(records_after(registry, RECORD_SILO, after));
}

const struct registry_silo *registry_silo_next(const struct registry_silo *silo)
{
    const struct silo *inner = silo_entry(silo);
    return as_silo(inner->record->next[0]);
}

static const struct registry_silo *skip_incapable(const struct registry_silo *silo)
{
    while (silo != NULL && !capabilities_are_listed(silo->status, silo->type_count)) {
        silo = registry_silo_next(silo);
    }
    return silo;
}

const struct registry_silo *registry_capable_after(const struct registry *registry, qvt_slice after)
{
    return skip_incapable(registry_silo_after(registry, after));
}

const struct registry_silo *registry_capable_next(const struct registry_silo *silo)
{
    return skip_incapable(registry_silo_next(silo));
}

static bool has_forgotten(const struct registry *registry, const struct list *dead, bool is_marked, uint32_t count,
                          int64_t now_us)
{
    return !list_is_empty(dead) &&
           limits_forget_dead(&registry->limits, is_marked, count,
                              LIST_ENTRY(dead->next, struct silo, dead_link)->view.dead_since_us, now_us);
}

bool registry_must_purge(const struct registry *registry, int64_t now_us)
{
    uint32_t marked = registry->counts.dead_marked;
    uint32_t dead = registry->counts.silos_by_status[PLACEMENT_DEAD] - marked;
    return has_forgotten(registry, &registry->dead, false, dead, now_us) ||
           has_forgotten(registry, &registry->dead_marked, true, marked, now_us);
}

bool registry_silo_has_label(const struct registry_silo *silo, qvt_slice label)
{
    const uint8_t *equals = label.len == 0 ? NULL : memchr(label.data, '=', label.len);
    qvt_slice key = equals == NULL ? label : qvt_slice_make(label.data, (size_t)(equals - label.data));
    qvt_slice wanted = equals == NULL ? qvt_slice_make(NULL, 0) : qvt_slice_make(equals + 1, label.len - key.len - 1);
    qvt_slice rest = image_value(silo->image);
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        if (field.number == SILO_INFO_FIELD_LABELS) {
            qvt_slice found;
            qvt_slice value;
            silo_view_entry(field.bytes, &found, &value);
            if (qvt_slice_equal(found, key)) {
                return equals == NULL || qvt_slice_equal(value, wanted);
            }
        }
    }
    return false;
}

bool registry_silo_version(const struct registry_silo *silo, qvt_slice actor_type, qvt_slice *info)
{
    qvt_slice rest = silo->versions;
    struct wire_field field;
    while (wire_next(&rest, &field)) {
        qvt_slice name;
        silo_view_entry(field.bytes, &name, info);
        if (field.number == SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS && qvt_slice_equal(name, actor_type)) {
            return true;
        }
    }
    return false;
}

const struct version_entry *silo_version(const struct registry *registry, const struct registry_silo *silo,
                                         qvt_slice actor_type)
{
    const struct version_set *set = silo_entry(silo)->set;
    const struct actor_type *type = version_index_type(&registry->index, actor_type);
    /* Each of the two lists names the other one, so the shorter one is enough. */
    for (uint32_t i = 0; type != NULL && set != NULL && i < set->type_count && i < type->set_count; i++) {
        if (set->types[i].type == type) {
            return set->types[i].version;
        }
        if (type->sets[i].set == set) {
            return type->sets[i].version;
        }
    }
    return NULL;
}

const struct semver *registry_silo_semver(const struct registry *registry, const struct registry_silo *silo,
                                          qvt_slice actor_type)
{
    const struct version_entry *version = silo_version(registry, silo, actor_type);
    return version == NULL ? NULL : &version->semver;
}

qvt_status registry_silo_append_versions(const struct registry_silo *silo, uint32_t field, struct buf *out)
{
    qvt_slice rest = image_value(silo->image);
    struct wire_field entry;
    while (wire_next(&rest, &entry)) {
        if (entry.number == SILO_INFO_FIELD_ACTOR_TYPE_VERSIONS) {
            QVT_TRY(wire_put_bytes(out, field, entry.bytes));
        }
    }
    return QVT_OK;
}

uint32_t registry_candidate_count(const struct registry *registry, qvt_slice actor_type)
{
    const struct actor_type *type = version_index_type(&registry->index, actor_type);
    return type == NULL ? 0 : actor_type_members(type);
}

bool registry_next_type(const struct registry *registry, size_t *cursor, qvt_slice *actor_type)
{
    const struct actor_type *type = table_next(&registry->index.types, cursor);
    if (type != NULL) {
        *actor_type = qvt_slice_make(type->name, type->name_len);
    }
    return type != NULL;
}

const struct registry_policy *registry_policy(const struct registry *registry, qvt_slice actor_type)
{
    const struct record *record = records_find(registry, RECORD_POLICY, actor_type);
    return record == NULL ? NULL : &record->policy->view;
}

const struct registry_policy *registry_policy_for(const struct registry *registry, qvt_slice actor_type,
                                                  struct placement_rules *rules)
{
    const struct registry_policy *own = registry_policy(registry, actor_type);
    const struct registry_policy *general = registry_policy(registry, qvt_slice_make(NULL, 0));
    *rules = placement_rules_in_force(own == NULL ? NULL : &own->rules, general == NULL ? NULL : &general->rules);
    return own != NULL ? own : general;
}

static const struct registry_policy *as_policy(const struct record *record)
{
    return record == NULL || record->policy == NULL ? NULL : &record->policy->view;
}

const struct registry_policy *registry_policy_after(const struct registry *registry, qvt_slice after)
{
    return as_policy(records_after(registry, RECORD_POLICY, after));
}

const struct registry_policy *registry_policy_next(const struct registry_policy *policy)
{
    const struct policy *inner = (const struct policy *)(const void *)policy;
    return as_policy(inner->record->next[0]);
}

struct image *registry_record_after(const struct registry *registry, uint32_t kind, qvt_slice key)
{
    const struct record *record = records_after(registry, kind, key);
    return record == NULL ? NULL : record->image;
}

bool registry_is_deleted(const struct registry *registry)
{
    const struct change *last = registry_change(registry, registry->head.revision);
    return last != NULL && last->event == CHANGE_CLUSTER_DELETED;
}
