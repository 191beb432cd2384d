/* Finds the id and the address of a silo whose flags name only its port. */
#ifndef QVT_QVTCTL_WRAPPER_IDENTITY_H
#define QVT_QVTCTL_WRAPPER_IDENTITY_H

#include "qvt/client.h"
#include "base/arena.h"
#include "rpc/net/address.h"

enum { CONTAINER_SHORT_ID_SIZE = 13 };

/* Writes the short id of the Docker container that this process runs in, or "". */
void identity_find_container(char out[CONTAINER_SHORT_ID_SIZE]);

/* Returns "HOST_PORT", or the host name alone for the port 0. No pod has an underscore in its name. Containers may
 * share a host name, so "_CONTAINER" follows the port if the container's id is known and is not the host name. */
char *identity_find_id(struct arena *memory, uint32_t port);

/* Writes the address from which this machine reaches the client's trackers, because proxies are on that network too.
 * The trackers need not run. It does not wait for slow look-ups. False: no tracker has an address with a route yet, so
 * ask again later. */
bool identity_find_address(char out[NET_ADDRESS_TEXT_MAX], const qvt_client_options *client);

#endif
