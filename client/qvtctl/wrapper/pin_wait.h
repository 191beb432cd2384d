/* Knows when the silo last had a user that a proxy has pinned to it. Proxies and trackers forget these users when they
 * restart, so the wrapper tracks them from its start. Times are those of session_now_ms. */
#ifndef QVT_CLIENT_QVTCTL_WRAPPER_PIN_WAIT_H
#define QVT_CLIENT_QVTCTL_WRAPPER_PIN_WAIT_H

#include "client/qvtctl/wrapper/lookout.h"
#include "client/qvtctl/wrapper/port.h"

/* Start from all zero. */
struct pin_wait {
    int64_t used_ms; /* when the silo may last have had a pinned user; 0: it never had one */
    int64_t looked_ms;
    uint64_t proxies_digest;
    bool has_digest, has_unseen;
    struct port_clients unseen; /* the connections that were open when a proxy last started or ended */
    struct port_clients known;  /* all connections at the last look */
};

/* Applies the lookout's last answers. In a drain, also looks for connections that no proxy reports. */
void pin_wait_update(struct pin_wait *wait, const struct lookout *lookout, bool drains, int64_t now_ms);

#endif
