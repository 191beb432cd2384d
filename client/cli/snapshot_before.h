/* Snapshots of trackers that cannot make them. */
#ifndef QVT_CLIENT_CLI_SNAPSHOT_BEFORE_H
#define QVT_CLIENT_CLI_SNAPSHOT_BEFORE_H

#include "client/cli/session.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

/* Makes the snapshot from the cluster's lists of policies and silos. It has no settings, and does not say who set the records.
 * It lives in the session's memory. */
QVT_MUST_CHECK qvt_status snapshot_before(struct session *session, char *cluster, Quark__Version__V1__Snapshot **out,
                                          qvt_error *error);

#endif
