#include "client/lib/cache/type_members.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/text_hash.h"

void type_members_deinit(struct type_members *members)
{
    free(members->list);
}

/* ---- adding and removing ---- */

/* The hash of all members is the sum of these hashes, so a change need not read the other members. */
static uint64_t hash_member(const struct type_member *member)
{
    const qvt_actor_version *version = type_member_version(member);
    const uint64_t hash = text_mix(text_hash(version->version, strlen(version->version)), member->silo->incarnation);
    return text_mix(hash, version->contract_fingerprint);
}

/* The index of the silo among the members, or the index where it would be inserted. */
static uint32_t index_of(const struct type_members *members, const char *silo_id)
{
    uint32_t low = 0;
    uint32_t high = members->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(members->list[middle].silo->silo_id, silo_id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

qvt_status type_members_add(struct type_members *members, struct type_member member)
{
    struct type_member *list = array_grow(members->list, members->count, sizeof *list);
    if (list == NULL) {
        return QVT_NO_MEMORY;
    }
    members->list = list;

    const uint32_t index = index_of(members, member.silo->silo_id);
    memmove(&list[index + 1], &list[index], (members->count - index) * sizeof *list);
    list[index] = member;
    members->count++;
    members->hash += hash_member(&member);
    return QVT_OK;
}

void type_members_remove(struct type_members *members, const char *silo_id)
{
    struct type_member *list = members->list;
    const uint32_t index = index_of(members, silo_id);
    if (index == members->count || strcmp(list[index].silo->silo_id, silo_id) != 0) {
        return;
    }

    members->hash -= hash_member(&list[index]);
    members->count--;
    memmove(&list[index], &list[index + 1], (members->count - index) * sizeof *list);
}

/* ---- comparing ---- */

/* Compares all that host_list_add reads of a version. */
static bool is_same_version(const qvt_actor_version *a, const qvt_actor_version *b)
{
    const bool has_same_fingerprint = a->has_contract_fingerprint == b->has_contract_fingerprint &&
                                      a->contract_fingerprint == b->contract_fingerprint;
    const bool has_same_schema = a->has_state_schema == b->has_state_schema && a->reads_min == b->reads_min &&
                                 a->reads_max == b->reads_max && a->writes == b->writes;
    return has_same_fingerprint && has_same_schema && strcmp(a->version, b->version) == 0;
}

bool type_members_equal(const struct type_members *a, const struct type_members *b)
{
    if (a->count != b->count) {
        return false;
    }

    /* Neighbours mostly share their list of versions, which is then compared once. */
    const struct version_list *compared = NULL;
    for (uint32_t i = 0; i < a->count; i++) {
        const struct cached_silo *silo = a->list[i].silo;
        if (silo != b->list[i].silo) {
            return false;
        }
        if (silo->versions != compared &&
            !is_same_version(type_member_version(&a->list[i]), type_member_version(&b->list[i]))) {
            return false;
        }
        compared = silo->versions;
    }
    return true;
}
