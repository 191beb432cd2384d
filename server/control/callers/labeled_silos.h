/* Counts the silos that a deployment must keep for callers who need an old build only for its labels.
 *
 * These are the old silos that had the labels when the rollout began. Those that have them now would not do. If the new
 * build has dropped a label, the deployment could then replace one labeled silo after another. */
#ifndef QVT_SERVER_CONTROL_CALLERS_LABELED_SILOS_H
#define QVT_SERVER_CONTROL_CALLERS_LABELED_SILOS_H

#include "server/control/callers/queries.h"
#include "server/control/silo_set.h"

struct labeled_silos {
    const struct mirror *mirror;
    const rollout_message *rollout; /* NULL: nothing is counted */
    struct type_offers offers;
    struct table label_sets; /* a struct demand_query for each label set that was counted */
    struct silo_set running; /* the old silos that have one of these sets */
    uint32_t gone;           /* at most so many further ones had one when the rollout began */
};

/* Nothing is counted unless a deployment is replacing this build, and its rollout has recorded the labels. */
void labeled_silos_init(struct labeled_silos *silos, const struct mirror *mirror, const struct mirror_service *service,
                        uint64_t build_key);
void labeled_silos_deinit(struct labeled_silos *silos);

/* Counts the silos for a query that depends on the build, and borrows the query. False: nothing was counted, for example
 * because the new build's version cannot serve the query either. */
bool labeled_silos_add(struct labeled_silos *silos, const struct demand_query *query);

uint32_t labeled_silos_count(const struct labeled_silos *silos);

#endif
