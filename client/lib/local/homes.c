#include "client/lib/local/homes.h"

qvt_status local_homes_take(struct local_cluster *cluster, const qvt_homes_options *options, qvt_error *error)
{
    local_lock();
    const bool is_free = cluster->homes == NULL;
    if (is_free) {
        cluster->homes = options;
    }
    local_unlock();
    if (!is_free) {
        return qvt_error_set(
            error, QVT_FAILED_PRECONDITION, NULL,
            "the local tracker gives homes to one silo only; for several, set QVT_ENDPOINTS to HOST:PORT");
    }
    return QVT_OK;
}

void local_homes_hold(struct local_cluster *cluster, uint64_t incarnation)
{
    local_lock();
    cluster->holder = incarnation;
    local_cluster_notify(cluster);
    local_unlock();
}

void local_homes_give(struct local_cluster *cluster, const qvt_homes_options *options)
{
    local_lock();
    if (cluster->homes == options) {
        cluster->homes = NULL;
        cluster->holder = 0;
        local_cluster_notify(cluster);
    }
    local_unlock();
}
