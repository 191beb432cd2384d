/* Records of snapshots as people read them. */
#ifndef QVT_CLIENT_CLI_SNAPSHOT_SHOW_H
#define QVT_CLIENT_CLI_SNAPSHOT_SHOW_H

#include "client/cli/output/table.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

/* "policy Order", "default policy", "silo orders-1" as a cell. */
void snapshot_show_name(struct table *table, Quark__Version__V1__RecordKind kind, const char *key);

/* "2026-12-24T11:05:29Z", or "" without a time, in room of at least 32 bytes. */
const char *snapshot_show_time(const Google__Protobuf__Timestamp *time, char room[32]);

#endif
