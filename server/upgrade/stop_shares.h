/* Private to server/upgrade: the part of the stop check that looks at the versions of an actor type and their shares of its
 * actors. It does not matter here who called. */
#ifndef QVT_SERVER_UPGRADE_STOP_SHARES_H
#define QVT_SERVER_UPGRADE_STOP_SHARES_H

#include "server/upgrade/type_silos.h"

struct stop_shares {
    struct stop_row current; /* SAFE: there is nothing to say */
    struct stop_row target;
    bool undoes_rollback; /* the last good silos stop, and those that remain have a version that was rolled back */
};

/* Judges the type that `silos` has read, by the rules that are in force after the stop. */
struct stop_shares stop_shares_judge(const struct type_silos *silos, qvt_slice actor_type,
                                     const struct placement_rules *rules);

#endif
