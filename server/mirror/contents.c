#include "server/mirror/state.h"

/* How many sets of versions a look for the log passes: a silo with versions of its own for each of many silos would make every
 * registration slow. */
enum { SETS_MAX = 256 };

bool contents_differ(const struct version_contents *one, const struct version_contents *other)
{
    return one->has_fingerprint && other->has_fingerprint && one->fingerprint != other->fingerprint &&
           semver_compare(one->semver, other->semver) == 0;
}

static const struct registry_silo *find_living(const struct version_set *set, silo_filter counts, const void *data)
{
    for (uint32_t i = 0; i < set->member_count; i++) {
        const struct registry_silo *member = &set->members[i]->view;
        if (member->status != PLACEMENT_DEAD && counts(data, member)) {
            return member;
        }
    }
    return NULL;
}

const struct registry_silo *contents_find_other(const struct actor_type *type, const struct version_contents *own,
                                                uint32_t most_sets, silo_filter counts, const void *data)
{
    const struct registry_silo *other = NULL;
    for (uint32_t i = 0; other == NULL && i < type->set_count && i < most_sets; i++) {
        const struct version_entry *entry = type->sets[i].version;
        const struct version_contents its = {&entry->semver, entry->fingerprint, entry->has_fingerprint};
        other = contents_differ(own, &its) ? find_living(type->sets[i].set, counts, data) : NULL;
    }
    return other;
}

static bool is_not(const void *silo, const struct registry_silo *other)
{
    return other != silo;
}

bool registry_other_contents(const struct registry_silo *silo, struct registry_other_contents *out)
{
    const struct version_set *set = silo_entry(silo)->set;
    if (set == NULL || set->member_count > 1 || silo->status == PLACEMENT_DEAD) {
        return false;
    }
    for (uint32_t i = 0; i < set->type_count; i++) {
        const struct actor_type *type = set->types[i].type;
        const struct version_entry *entry = set->types[i].version;
        const struct version_contents own = {&entry->semver, entry->fingerprint, entry->has_fingerprint};
        const struct registry_silo *other = contents_find_other(type, &own, SETS_MAX, is_not, silo);
        if (other != NULL) {
            *out = (struct registry_other_contents){qvt_slice_make(type->name, type->name_len),
                                                    qvt_slice_make(entry->text, entry->text_len), other->id};
            return true;
        }
    }
    return false;
}
