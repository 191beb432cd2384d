/* Private to server/control: which silos of an actor type the finds of a query offer now.
 *
 * type_silos.h counts every silo that could serve a query. A find often offers fewer, because it also follows the
 * selector, the shares of builds and the homes, and leaves out suspect silos. */
#ifndef QVT_SERVER_CONTROL_DRAINS_OFFERED_GROUPS_H
#define QVT_SERVER_CONTROL_DRAINS_OFFERED_GROUPS_H

#include "server/control/drains/type_silos.h"

/* The two kinds of finds get different answers. These are bits, so that a group can be offered to both. */
enum find_kind {
    FIND_WITH_ACTOR = 1, /* the finds for all actors together */
    FIND_WITHOUT_ACTOR = 2
};

struct offered_groups {
    uint8_t *kinds; /* for each group of the type's silos: the kinds of finds that offer it for the last query */
    /* Private. */
    const struct type_silos *silos;
    const struct type_offers *holders;
    struct placement_groups slots;
    struct placement_candidate *parts; /* two for each group: its silos with the query's labels, and the others */
    uint32_t *part_sizes;
};

/* `silos` has read the type for a plan that changes nothing, and `holders` comes from type_offers_read_holders. Both
 * are borrowed. NO_MEMORY. Call offered_groups_deinit in any case. */
QVT_MUST_CHECK qvt_status offered_groups_init(struct offered_groups *offered, const struct type_silos *silos,
                                              const struct type_offers *holders);
void offered_groups_deinit(struct offered_groups *offered);

/* Sets `kinds`. A rest, or a query that the rules refuse, is offered nothing. */
void offered_groups_ask(struct offered_groups *offered, const struct demand_query *query);

#endif
