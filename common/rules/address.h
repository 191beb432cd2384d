/* Two silos at one address and port: the rules of docs/reference/silos.md as pure functions that the server, the
 * library's local tracker and qvtctl share.
 *
 * Most often, a new process has replaced one that crashed. The silo of the old process is then *displaced*: DRAINING,
 * so that callers do not get it, until it sends a heartbeat. If it does, both silos live and share the address, for
 * example behind a proxy. */
#ifndef QVT_RULES_ADDRESS_H
#define QVT_RULES_ADDRESS_H

#include "rules/placement.h"

#define ADDRESS_TEXT_MAX 256

/* Writes the address so that equal ones have equal bytes, however people wrote them: in lower case, without brackets
 * and without a dot at the end, and an IPv6 address in its shortest form. Returns the length; 0 for an address that is
 * empty or longer than ADDRESS_TEXT_MAX. */
size_t address_normalize(qvt_slice address, char out[ADDRESS_TEXT_MAX]);

/* Returns why no other machine can reach a silo at this address, or NULL if no reason is known. The text is static,
 * and continues a sentence that begins with the address. Pure. */
const char *address_fault(qvt_slice address);

/* Whether callers of both reach the same process. The port 0 stands for no port, and equals none. */
bool address_is_same(qvt_slice one, uint32_t one_port, qvt_slice other, uint32_t other_port);

/* Whether callers may get a silo now, or as soon as operators allow it. Only such a silo can be displaced. */
bool address_is_open(enum proto_silo_status status, enum proto_scheduling scheduling);

/* Whether a new silo displaces the open silos at its address. If two are open, they share the address on purpose:
 * the later one displaced the other, which has sent a heartbeat since. */
bool address_displaces(size_t open);

/* Whether the silo is displaced. displaced_by: as its record says; empty: nobody. */
bool address_is_displaced(enum proto_scheduling scheduling, qvt_slice displaced_by);

/* The scheduling that a displaced silo gets when it is offered again: what operators had set (rules/incarnation.h),
 * or else SCHEDULABLE. */
enum proto_scheduling address_scheduling_after(enum proto_scheduling operator_scheduling);

#endif
