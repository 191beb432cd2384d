/* One actor type at one moment: every silo that serves it, and the rules in force. Finds are answered from such a
 * table. It is immutable and shared. */
#ifndef QVT_CLIENT_LIB_CACHE_TYPE_TABLE_H
#define QVT_CLIENT_LIB_CACHE_TYPE_TABLE_H

#include <stdatomic.h>

#include "qvt/find.h"
#include "client/lib/cache/cached_service.h"
#include "client/lib/cache/cached_silo.h"
#include "client/lib/cache/readers.h"
#include "client/lib/codec/watch_message.h"
#include "rules/placement.h"
#include "rules/placement_request.h"
#include "rules/placement_rules.h"
#include "rules/rollouts/rollout_plan.h"

/* What finds need of the state that the tracker keeps for an actor type since its first rollout. Immutable and
 * shared. */
struct rollout_state {
    _Atomic(uint32_t) refs;
    struct placement_state placement;
    struct semver versions[]; /* placement points to these; their texts follow them */
};

/* A copy with one reference. Versions that cannot be parsed are left out. NO_MEMORY. */
QVT_MUST_CHECK qvt_status rollout_state_new(struct rollout_state **out, const struct watched_state *watched);

struct rollout_state *rollout_state_ref(struct rollout_state *state); /* NULL is fine, here and below */
void rollout_state_unref(struct rollout_state *state);                /* any thread */

/* What the rules need; NULL without a state. */
static inline const struct placement_state *rollout_state_placement(const struct rollout_state *state)
{
    return state == NULL ? NULL : &state->placement;
}

struct type_host {
    struct cached_silo *silo;
    const qvt_actor_version *version;
};

/* Describes the host as a result of a find shows it. The texts are borrowed from the host. */
qvt_found_silo type_host_show(const struct type_host *host);

struct type_slot {
    qvt_home home;        /* as a find shows it, but is_here is false */
    uint32_t host;        /* the index of the holder; type_table.count: there is no such silo */
    uint64_t target_term; /* 0: the slot is not moving */
};

/* Invariants: hosts in byte order of silo ids; candidates[i] describes hosts[i]. */
struct type_table {
    _Atomic(uint32_t) refs;
    struct retired_object retired_object;
    const char *actor_type;
    struct placement_candidate *candidates;
    struct placement_candidate *spares; /* the candidates again, but only spares are active (spares.h); may be NULL */
    struct type_host *hosts;
    uint32_t count;
    struct placement_rules rules;
    struct rollout_state *state;     /* NULL: none; with one reference */
    struct type_slot *slots;         /* HOME_SLOTS; NULL: the type has no homes */
    struct placement_groups *groups; /* NULL: the type has homes, or all its actors get the same answer */
    double max_load;                 /* the maxLoad in force, or 0 if no policy sets it */
    bool is_one_way;                 /* a one-way rollout is open. Only a client with on_snapshot learns this */
    struct type_rollout rollout;     /* only a client with on_snapshot learns this */
};

/* A silo of the type, and the index of the type in the silo's versions. */
struct type_member {
    struct cached_silo *silo;
    uint32_t version;
    const struct placement_build *build; /* NULL: the silo belongs to no service; set just before a table is made */
};

/* A table of these members, with one reference and without a state. Name and rules are copied, with their texts.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status type_table_new(struct type_table **out, const char *actor_type,
                                         const struct type_member *members, uint32_t count,
                                         const struct placement_rules *rules);

/* The index of the host with this incarnation. table->count: there is none. */
uint32_t type_table_find_incarnation(const struct type_table *table, uint64_t incarnation);

/* Gives a new table its slots. NO_MEMORY. */
QVT_MUST_CHECK qvt_status type_table_add_homes(struct type_table *table, const struct home_slot slots[HOME_SLOTS]);

/* Gives a new table without homes its groups of slots, after it has got its state. NO_MEMORY. */
QVT_MUST_CHECK qvt_status type_table_add_groups(struct type_table *table);

/* Copies the texts of the rules to this memory, which has room for them, and points the rules to the copies. */
void rules_copy_texts(struct placement_rules *rules, char *texts);

struct type_table *type_table_ref(struct type_table *table);
void type_table_unref(struct type_table *table); /* any thread; NULL is fine */

#endif
