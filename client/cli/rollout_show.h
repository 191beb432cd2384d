/* Rollouts as people read them. */
#ifndef QVT_CLIENT_CLI_ROLLOUT_SHOW_H
#define QVT_CLIENT_CLI_ROLLOUT_SHOW_H

#include "client/cli/output/table.h"
#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

/* Prints a row for each actor type of each rollout. */
enum exit_code rollout_show_list(Quark__Version__V1__Rollout *const *rollouts, size_t count);

#endif
