/* Finds the id of a silo whose flags name only its port. */
#ifndef QVT_QVTCTL_WRAPPER_IDENTITY_H
#define QVT_QVTCTL_WRAPPER_IDENTITY_H

#include <stdint.h>

#include "base/arena.h"

enum { CONTAINER_SHORT_ID_SIZE = 13 };

/* Writes the short id of the Docker container that this process runs in, or "". */
void identity_find_container(char out[CONTAINER_SHORT_ID_SIZE]);

/* Returns "HOST_PORT", or the host name alone for the port 0. No pod has an underscore in its name. Containers may
 * share a host name, so "_CONTAINER" follows the port if the container's id is known and is not the host name. */
char *identity_find_id(struct arena *memory, uint32_t port);

#endif
