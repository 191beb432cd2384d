/* Puts many silos in order. It reads each id a few times, one after another, where comparing silos two by two would jump
 * between them again and again. */
#ifndef QVT_RULES_PLACEMENT_SORT_H
#define QVT_RULES_PLACEMENT_SORT_H

#include "rules/placement_order.h"

enum {
    PLACEMENT_SORT_MIN = 256,      /* for fewer silos it does not pay */
    PLACEMENT_SORT_GROUPS_MAX = 64 /* kinds of versions */
};

/* Sorts the indexes, best first. false: it did nothing, because there is no memory, or there are too many versions. */
bool placement_sort(const struct placement_order *order, uint32_t *indexes, uint32_t count);

#endif
