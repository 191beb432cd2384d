/* The members of an actor type are the silos that serve it. The loop thread keeps them up to date. */
#ifndef QVT_CLIENT_LIB_CACHE_TYPE_MEMBERS_H
#define QVT_CLIENT_LIB_CACHE_TYPE_MEMBERS_H

#include "client/lib/cache/cached_silo.h"

/* A silo of the type, and the index of the type in the silo's versions. The silo is borrowed. */
struct type_member {
    struct cached_silo *silo;
    uint32_t version;
};

static inline const qvt_actor_version *type_member_version(const struct type_member *member)
{
    return &member->silo->versions->set->versions[member->version];
}

/* Invariant: the list is in byte order of silo ids. Start from {0}. */
struct type_members {
    struct type_member *list;
    uint32_t count;
    uint64_t hash; /* equal members have the same hash */
};

void type_members_deinit(struct type_members *members);

/* Adds a silo whose id no member has. NO_MEMORY changes nothing. */
QVT_MUST_CHECK qvt_status type_members_add(struct type_members *members, struct type_member member);

/* Removes the member with this id, if there is one. */
void type_members_remove(struct type_members *members, const char *silo_id);

/* Whether two types have the same silos, and each silo gives both the same version, fingerprint and state schema. The
 * types can then share one host list (host_list.h). Pure; O(silos). */
bool type_members_equal(const struct type_members *a, const struct type_members *b);

#endif
