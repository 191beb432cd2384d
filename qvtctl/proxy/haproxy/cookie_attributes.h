/* Chooses the attributes of the cookies that the proxy sets. Pure. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_COOKIE_ATTRIBUTES_H
#define QVT_QVTCTL_PROXY_HAPROXY_COOKIE_ATTRIBUTES_H

#include "qvtctl/proxy/haproxy/config.h"

struct cookie_attributes {
    char text[2 * HAPROXY_NAME_MAX]; /* begins with a semicolon */
};

/* `own` is the value of --cookie-attributes, or "". These attributes replace the defaults with the same name. But the
 * cookie always gets what browsers demand for the prefix of its name. */
struct cookie_attributes cookie_attributes_choose(const char *cookie, const char *own);

#endif
