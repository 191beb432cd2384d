#include "server/mirror/cluster.h"

#include "base/check.h"
#include "base/minmax.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/mirror/state.h"

static qvt_status put_state(const struct mirror *mirror, struct buf *out)
{
    const struct mirror_counts *counts = &mirror->counts;
    uint32_t dead = counts->silos_by_status[SILO_STATUS_DEAD];
    QVT_TRY(wire_put_uint(out, CLUSTER_INFO_FIELD_SILOS, counts->silos - dead));
    QVT_TRY(wire_put_uint(out, CLUSTER_INFO_FIELD_DEAD_SILOS, dead));
    return wire_put_uint(out, CLUSTER_INFO_FIELD_POLICIES, counts->policies);
}

qvt_status cluster_info_encode(const struct mirror *mirror, const struct cluster_info *info, struct buf *out)
{
    const struct change *last = NULL;
    if (mirror != NULL) {
        last = mirror_change(mirror, mirror->head.revision);
    }

    QVT_TRY(wire_put_text(out, CLUSTER_INFO_FIELD_CLUSTER, qvt_slice_text(info->name)));
    if (mirror != NULL) {
        char text[POSITION_TEXT_MAX] = "";
        unsigned len = position_format(text, mirror->head.revision, mirror->head.token);
        QVT_TRY(change_encode_position(&mirror->head, qvt_slice_make(text, len), CLUSTER_INFO_FIELD_POSITION, out));
    }
    if (last != NULL) {
        QVT_TRY(wire_put_time_us(out, CLUSTER_INFO_FIELD_CHANGED_AT, last->time_us));
    }

    if (mirror != NULL) {
        QVT_TRY(put_state(mirror, out));
    }

    if (info->age_ms > 0) {
        QVT_TRY(wire_put_time_us(out, CLUSTER_INFO_FIELD_AGE, (int64_t)info->age_ms * 1000));
    }
    if (last != NULL) {
        int64_t ago_us = info->now_us - last->time_us;
        QVT_TRY(wire_put_time_us(out, CLUSTER_INFO_FIELD_CHANGED_AGO, longer_of(ago_us, 0)));
    }
    return QVT_OK;
}
