/* Takes silos out of several sorted lists, in order of ids. */
#ifndef QVT_SERVER_SERVICE_SILO_MERGE_H
#define QVT_SERVER_SERVICE_SILO_MERGE_H

#include "server/mirror/registry.h"

/* A list of silos in order of ids, and what its owner knows it by. */
struct silo_list {
    const struct registry_silo *const *at;
    const struct registry_silo *const *end;
    size_t number;
};

/* A heap: the run whose first silo has the lowest id is at 0. The owner gives the room, for as many runs as are added. */
struct silo_merge {
    struct silo_list *runs;
    size_t count;
};

/* An empty run is left out. */
void silo_merge_add(struct silo_merge *merge, struct silo_list run);

/* The next silo; *number: of its run. NULL: none is left. */
const struct registry_silo *silo_merge_next(struct silo_merge *merge, size_t *number);

#endif
