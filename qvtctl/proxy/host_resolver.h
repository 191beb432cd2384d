/* The IP addresses of silos. A proxy may not look up the names of servers that are added while it runs, so qvtctl
 * does. */
#ifndef QVT_QVTCTL_PROXY_HOST_RESOLVER_H
#define QVT_QVTCTL_PROXY_HOST_RESOLVER_H

#include <uv.h>

#include "base/list.h"
#include "qvt/find.h"

struct host_resolver {
    struct list names; /* struct host_name */
    uv_loop_t *loop;
    void (*on_looked_up)(void *data); /* called when a look-up has ended */
    void *data;
};

enum host_state {
    HOST_KNOWN,
    HOST_PENDING, /* the first look-up has only just begun */
    HOST_UNKNOWN  /* the name has no address, or its first look-up takes long */
};

/* Writes the silo's IP address if it is known. Never waits. It looks a name up for each new incarnation, and again from
 * time to time, or soon if the silo is failing its checks. If a later look-up fails, the last address stays. If a name
 * has both kinds of addresses, it gets the one for IPv4. */
enum host_state host_resolver_find(struct host_resolver *resolver, const qvt_found_silo *silo, bool is_failing,
                                   char ip[INET6_ADDRSTRLEN]);

/* Looks the silo's name up again soon, because another program may get its IP address. The address is dropped if the name
 * no longer exists, or if the silo and the look-up both fail. False: the silo has no name. */
bool host_resolver_recheck(struct host_resolver *resolver, const qvt_found_silo *silo, bool is_failing);

/* Forgets the names that nobody has asked for since the last call. Names that are being looked up stay. */
void host_resolver_forget_unused(struct host_resolver *resolver);

/* Cancels the look-ups. The loop must turn once more to free them. */
void host_resolver_deinit(struct host_resolver *resolver);

#endif
