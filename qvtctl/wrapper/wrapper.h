/* Runs a program that knows nothing of qvt, and is its silo. */
#ifndef QVT_QVTCTL_WRAPPER_WRAPPER_H
#define QVT_QVTCTL_WRAPPER_WRAPPER_H

#include "qvtctl/wrapper/handover.h"
#include "qvtctl/wrapper/membership.h"

/* Commands may be NULL. Everything is borrowed. */
struct wrapper_options {
    char *const *program; /* the program's name and arguments, and then NULL */
    struct membership_options membership;
    /* NULL, or membership.silo.address: an empty text of NET_ADDRESS_TEXT_MAX that the wrapper fills, and
     * changes if the machine loses the address. */
    char *found_address;
    struct tracker_poller *poller;
    struct handover *handover; /* NULL: slots move at once, if the types have homes */
    int stop_signal;           /* the signal that stops the program; 0: the one that the wrapper got */
    char *check;
    char *calls;
    char *on_drain;
    uint32_t interval_ms;
    uint32_t check_timeout_ms;
    uint32_t drain_timeout_ms;
    uint32_t pinned_timeout_ms; /* replaces drain_timeout_ms while a drain waits for pinned users */
    uint32_t pin_idle_ms;
};

/* Returns when the program has ended and the silo has left. The result is the exit code for qvtctl. The process must
 * not have another thread or child. Nearly all signals stay blocked afterwards. */
int wrapper_run(const struct wrapper_options *options);

#endif
