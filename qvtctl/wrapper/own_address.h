/* Chooses the address of a silo whose flags name only its port, and chooses again if the machine loses that address. */
#ifndef QVT_QVTCTL_WRAPPER_OWN_ADDRESS_H
#define QVT_QVTCTL_WRAPPER_OWN_ADDRESS_H

#include "qvtctl/wrapper/membership.h"
#include "rpc/net/address.h"

/* The kinds of address, worst first. Many programs listen only on IPv4. */
enum own_address_kind { OWN_NONE, OWN_LOOPBACK, OWN_LINK_LOCAL, OWN_IPV6, OWN_IPV4 };

/* Set the first two members, which are borrowed, and leave the others zero. */
struct own_address {
    char *text; /* the silo's address, in NET_ADDRESS_TEXT_MAX bytes that this module fills */
    struct membership *membership;
    enum own_address_kind kind;
    enum own_address_kind first_kind;
    int64_t choice_due_ms; /* 0: the address is fine */
    bool has_logged_fault;
};

/* Chooses the address from which this machine reaches the trackers, because proxies are on that network too. The
 * trackers need not run. It does not wait for slow look-ups. False: no tracker has an address with a route yet, so ask
 * again later. */
bool own_address_choose(struct own_address *own);

/* Moves the silo if the machine has lost the address for some seconds, and has another one. It logs a move. Call it
 * once a second after own_address_choose has succeeded. */
void own_address_follow(struct own_address *own, int64_t now_ms);

#endif
