/* Lets the states of actor types follow their silos. It writes their sizes and overflows (server/mirror/type_shares.h), and finds
 * a new current version for a type whose current one nobody offers. Every tracker of the cluster does so. */
#ifndef QVT_SERVER_UPGRADE_ACTOR_TYPE_H
#define QVT_SERVER_UPGRADE_ACTOR_TYPE_H

#include "server/upgrade/acks.h"

/* How long no silo may offer the current version of a type. */
#define TYPES_ORPHANED_US INT64_C(600000000)

struct types {
    struct replica *replica;
    struct store *store;
    struct acks *acks;
    struct orphan *orphans;
    size_t orphan_count;
    bool has_news; /* silos or states have changed since the last look */
    int64_t may_look_us;
    int64_t next_us;     /* when to look even without news */
    bool is_busy;        /* a command is under way */
    struct image *image; /* what it borrows; may be NULL */
};

/* Everything is borrowed. The types must stay until the replica is closed. */
void types_init(struct types *types, struct replica *replica, struct store *store, struct acks *acks);
void types_deinit(struct types *types);

/* The mirror shows the change now. NULL: it was loaded anew. */
void types_note(struct types *types, const struct change *change);

void types_turn(struct types *types, int64_t now_us);
int64_t types_deadline_us(const struct types *types);

#endif
