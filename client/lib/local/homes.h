/* Homes in the local tracker: one silo of the cluster has homed types, and holds all their slots. */
#ifndef QVT_CLIENT_LIB_LOCAL_HOMES_H
#define QVT_CLIENT_LIB_LOCAL_HOMES_H

#include "client/lib/local/cluster.h"

/* The types of the options have homes until local_homes_give. FAILED_PRECONDITION: another silo has homed types. */
QVT_MUST_CHECK qvt_status local_homes_take(struct local_cluster *cluster, const qvt_homes_options *options,
                                           qvt_error *error);

/* That silo has registered with this incarnation. */
void local_homes_hold(struct local_cluster *cluster, uint64_t incarnation);

/* Does nothing if local_homes_take refused these options. */
void local_homes_give(struct local_cluster *cluster, const qvt_homes_options *options);

#endif
