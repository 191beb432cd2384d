/* Lets a layer above the replica add moves to the plan of a type with homes. */
#ifndef QVT_SERVER_REPLICA_HOME_RULE_H
#define QVT_SERVER_REPLICA_HOME_RULE_H

#include "server/mirror/homes/homes.h"
#include "server/replica/replica.h"

/* Gets the result of home_plan, and may begin more moves in it. After an error, the plan is dropped. */
typedef qvt_status (*replica_home_rule)(void *data, qvt_slice actor_type, struct mirror_homes *homes);

/* False during the hold, while the store does not answer, and while the mirror may lack a change of this replica. */
bool replica_may_plan_homes(const struct replica *replica);

/* Plans the type now, with the rule. Call it only if replica_may_plan_homes is true. Does nothing while an earlier plan
 * of the type is pending. */
void replica_plan_homes(struct replica *replica, qvt_slice actor_type, replica_home_rule rule, void *data);

#endif
