/* The file of --state. It has a head with a checksum, and then a struct known_routes as it is in memory. */
#ifndef QVT_QVTCTL_PROXY_STATE_FILE_H
#define QVT_QVTCTL_PROXY_STATE_FILE_H

#include "qvtctl/cli/command.h"
#include "qvtctl/proxy/known_routes.h"

struct state_file {
    const char *path;
    uint64_t subject; /* a hash of the cluster, the type, the version and the range */
    uint64_t saved;   /* a hash of what the file has, without its revision */
    bool has_warned;
};

/* Reports an error if the path cannot be written. Sets *out if the file has routes for this request; the caller frees
 * them. Warns if it has something else. The path is borrowed. */
enum exit_code state_file_open(struct state_file *file, const char *path, const char *cluster,
                               const qvt_find_request *request, struct known_routes **out);

/* Replaces the file in one step, if more than the revision has changed. A failure is only a warning. */
void state_file_save(struct state_file *file, const struct known_routes *known);

#endif
