/* Passes the messages of HAProxy on to qvtctl's stderr. If HAProxy wrote there itself, a reader that stalls would stop
 * its requests. The relay has a pipe and a thread, which last until the process ends. */
#ifndef QVT_QVTCTL_PROXY_HAPROXY_LOG_RELAY_H
#define QVT_QVTCTL_PROXY_HAPROXY_LOG_RELAY_H

#include <stdbool.h>

/* Call this once, before the other functions. False: the failure was reported. */
bool log_relay_start(void);

/* The descriptor that HAProxy gets as its stderr. */
int log_relay_descriptor(void);

/* Passes on the lines that HAProxy has written so far, so that they stand above qvtctl's next line. */
void log_relay_catch_up(void);

#endif
