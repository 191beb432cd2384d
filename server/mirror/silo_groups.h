/* The silos of a version_set in groups. A find can tell those of one group apart only by their ids, so it judges the group
 * once. Only sets with many members have groups. Private to this folder. */
#ifndef QVT_SERVER_MIRROR_SILO_GROUPS_H
#define QVT_SERVER_MIRROR_SILO_GROUPS_H

#include "rules/placement.h"
#include "server/mirror/silo_order.h"

/* Sets with fewer members have no groups. A power of two. */
#define SILO_GROUPS_MIN 64u

struct silo_group {
    struct silo_order silos; /* at least one */
    enum placement_status status;
    enum placement_scheduling scheduling;
    bool suspect;
    bool unhealthy;
};

/* Start from {0}. */
struct silo_groups {
    struct silo_group *list;
    uint32_t count;
    bool is_kept; /* else the set has few members, or there was no memory for its groups */
};

void silo_groups_deinit(struct silo_groups *groups);

/* The silo has come, as one of `count` members. Begins to keep groups when there are enough members. Without memory there are no
 * groups until the number of members has doubled. */
void silo_groups_join(struct silo_groups *groups, struct silo *silo, struct silo *const *members, uint32_t count);

/* The silo is about to leave, or its record changes from `old` to `silo`. */
void silo_groups_leave(struct silo_groups *groups, const struct silo *silo);
void silo_groups_renew(struct silo_groups *groups, const struct silo *old, struct silo *silo);

#endif
