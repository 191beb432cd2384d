/* Which silos have which actor types. Silos of one deployment have the same versions, so the index goes from a type to
 * the sets of versions that contain it, and from a set to its silos; a silo costs one entry, however many types it has.
 * Private to this folder. */
#ifndef QVT_SERVER_MIRROR_VERSION_SET_H
#define QVT_SERVER_MIRROR_VERSION_SET_H

#include "base/list.h"
#include "rules/placement.h"
#include "rules/rollouts/builds.h"
#include "rules/semver.h"
#include "server/mirror/label_index.h"
#include "server/mirror/mirror.h"
#include "server/mirror/silo_order.h"
#include "server/record/silo_view.h"
#include "server/record/table.h"

struct silo_entry;
struct version_set;

/* Sets with fewer members have no groups. A power of two. */
#define SILO_GROUPS_MIN 64u

/* Members of a set that a find can tell apart only by their ids. A find judges such a group once. */
struct silo_group {
    struct silo_order silos; /* at least one */
    enum proto_silo_status status;
    enum proto_scheduling scheduling;
    bool suspect;
    bool unhealthy;
};

/* Start from {0}. */
struct silo_groups {
    struct silo_group *list;
    uint32_t count;
    bool is_kept; /* false: the set has few members, or there was no memory for its groups */
};

/* The silo has joined, and the set now has `count` members. Begins to keep groups when there are enough members.
 * Without memory there are no groups until the number of members has doubled. */
void silo_groups_join(struct silo_groups *groups, struct silo_entry *silo, struct silo_entry *const *members,
                      uint32_t count);

/* One (text, fingerprint, state schema) of the cluster: parsed and kept once, freed with the last type that has it. */
struct version_entry {
    uint64_t hash;
    uint64_t fingerprint;
    struct state_schema schema;
    bool has_fingerprint;
    bool has_schema;
    uint8_t homed; /* enum proto_homed (homes.h) */
    uint32_t refs;
    struct semver semver; /* borrows from text */
    struct mirror_version shown;
    size_t text_len;
    char text[]; /* the version as the silos wrote it, followed by shown.plain if that differs */
};

/* A set that contains the type, and at which version. */
struct type_set {
    struct version_set *set;
    const struct version_entry *version;
    /* These two are copied from the set and the version. With them, a search can skip a thousand sets of dead silos
     * without loading these sets. */
    bool runs; /* a silo of the set is not DEAD */
    bool has_schema;
};

struct actor_type {
    uint64_t hash;
    struct type_set *sets;
    uint32_t set_count;
    size_t name_len;
    char name[];
};

struct set_type {
    struct actor_type *type;
    struct version_entry *version;
    uint32_t position; /* in type->sets */
};

/* The silos that have the same versions and the same build. */
struct version_set {
    uint64_t hash;
    uint64_t encoded_hash;       /* a hash of the versions as they are encoded in the record of the set's first silo */
    struct silo_entry **members; /* in no order */
    uint32_t member_count;
    uint32_t member_capacity;
    uint32_t reserved; /* members that an apply in progress may add */
    struct build_silos silos;
    uint32_t claims;         /* members whose records have a claim (server/record/silo_claim.h) */
    int64_t started_us;      /* when the youngest of all members started */
    struct silo_build build; /* the build's texts are stored after `types` */
    uint64_t build_key;      /* rules/rollouts/build_key.h */
    /* Links the sets of one service, or the sets without a service that have the same types. */
    struct list family_link;
    uint64_t judged_for; /* identifies the rollout for which rollout_silos.c has cached has_required_types */
    bool has_required_types;
    struct silo_groups groups; /* the members, grouped for finds */
    struct label_index labels; /* of the members */
    uint32_t type_count;
    struct set_type types[];
};

/* Start from {0}. */
struct version_index {
    struct table sets;
    struct table encoded_sets; /* the same sets, by encoded_hash */
    struct table build_sets;   /* the same sets, by build_key */
    struct table types;
    struct table versions;
    struct table families; /* one set of each family */
    uint32_t named_sets;   /* how many sets have silos that name a service */
};

/* The index must have no sets left. */
void version_index_deinit(struct version_index *index);

/* The set of the silos with the same versions and the same build as this one, with room reserved for one more member;
 * NULL if it has no versions. NO_MEMORY; DATA_LOSS: a version cannot be read. */
QVT_MUST_CHECK qvt_status version_set_reserve(struct version_index *index, const struct silo_view *silo,
                                              struct version_set **out);

/* Finds the same set as version_set_reserve, but reserves nothing. NULL: there is none. */
struct version_set *version_set_find(const struct version_index *index, const struct silo_view *silo);

/* Undoes version_set_reserve; NULL is fine. */
void version_set_release(struct version_index *index, struct version_set *set);

/* Makes the silo a member, in the room that was reserved; returns its position. It joins set->groups once its record
 * is in the chain. */
uint32_t version_set_join(struct version_set *set, struct silo_entry *silo);

/* Updates type_set.runs in the set's types. Call it after set->silos has changed. */
void version_set_update_running(const struct version_set *set);

/* Replaces the member at `position`, whose record has changed. */
void version_set_renew(struct version_set *set, uint32_t position, struct silo_entry *silo);

/* Takes the member at `position` out; returns the silo that moves there instead, or NULL. */
struct silo_entry *version_set_leave(struct version_index *index, struct version_set *set, uint32_t position);

/* Returns the next member that has the labels, or NULL. Start with 0. `labels` may be NULL. In a large set, all calls
 * together look only at the members with the rarest of these labels. */
const struct silo_view *version_set_next_labeled(const struct version_set *set, const struct label_filter *labels,
                                                 uint32_t *cursor);

/* A family is the sets of one service. If `service` is empty, it is the sets without a service that have this key.
 * These two functions return them one after the other, and then NULL. */
const struct version_set *version_family_first(const struct version_index *index, qvt_slice service, uint64_t key);
const struct version_set *version_family_next(const struct version_set *first, const struct version_set *set);

struct actor_type *version_index_type(const struct version_index *index, qvt_slice name);

/* How many silos have the type. */
uint32_t actor_type_members(const struct actor_type *type);

#endif
