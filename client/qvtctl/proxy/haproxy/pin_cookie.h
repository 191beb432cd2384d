/* --pin-cookie: the pin travels as a prefix of the value of the program's own cookie, as in JSESSIONID=PIN~VALUE. */
#ifndef QVT_CLIENT_QVTCTL_PROXY_HAPROXY_PIN_COOKIE_H
#define QVT_CLIENT_QVTCTL_PROXY_HAPROXY_PIN_COOKIE_H

#include "client/qvtctl/proxy/haproxy/config.h"

/* The Lua actions that the rules call. They expect the backend's short name in the variable `name`. */
extern const char PIN_COOKIE_ACTIONS[];

/* These rules take the prefixes out of the request, and put the first one into txn.qvt_prefix and txn.qvt_pin. */
void pin_cookie_print_reading(FILE *out, const struct haproxy_config *config);

/* This rule adds the prefix if the answer sets the cookie. It must follow the rule that sets txn.qvt_new_pin. */
void pin_cookie_print_writing(FILE *out, const struct haproxy_config *config);

#endif
