/* The address of a silo, and two silos at one address and port: the rules of docs/reference/silos.md as pure functions
 * that the server, the library's local tracker and qvtctl share.
 *
 * If two silos have one address, a new process has most often replaced one that crashed. The silo of the old process is
 * then *displaced*: DRAINING, so that callers do not get it, until it sends a heartbeat. If it does, both silos live
 * and share the address, for example behind a proxy. */
#ifndef QVT_RULES_ADDRESS_H
#define QVT_RULES_ADDRESS_H

#include "rules/placement.h"

#define ADDRESS_TEXT_MAX 256
#define ADDRESS_WITH_PORT_SIZE (ADDRESS_TEXT_MAX + sizeof "[]:4294967295")

/* Returns NULL if the address can be an IPv4 address, an IPv6 address or a host name of one machine, or the path of a
 * socket. Otherwise returns why callers cannot reach a silo there. That text is static, and continues a sentence that
 * begins with the address. */
const char *address_fault(qvt_slice address);

/* Returns the address as records have it. An IPv6 address is written to `room` in its shortest form (RFC 5952), without
 * brackets, and with a NUL behind it. Any other address is returned as it is. */
qvt_slice address_to_store(qvt_slice address, char room[ADDRESS_TEXT_MAX]);

/* Returns the part of the address that callers can pass to connect. Records that were stored by 0.9.0 may have
 * brackets around it. */
qvt_slice address_without_brackets(qvt_slice address);

/* Writes the address so that equal ones have equal bytes, however people wrote them: without brackets and without a
 * dot at the end, a name in lower case, an IPv6 address in its shortest form, and an IPv4 address in IPv6 as IPv4.
 * Returns the length; 0 for an address that is empty or longer than ADDRESS_TEXT_MAX. */
size_t address_normalize(qvt_slice address, char out[ADDRESS_TEXT_MAX]);

/* Writes HOST:PORT, or [HOST]:PORT for an IPv6 address, with a NUL. Returns `room`. */
const char *address_with_port(qvt_slice address, uint32_t port, char room[ADDRESS_WITH_PORT_SIZE]);

/* Whether the address is the path of a socket, such as /run/orders.sock or unix:orders. */
bool address_is_socket_path(qvt_slice text);

/* Whether the address leads each machine to itself, as 127.0.0.1, ::1 and localhost do. */
bool address_is_loopback(qvt_slice address);

/* A sentence of the advice for two silos at one loopback address. */
#define ADDRESS_LOOPBACK_ADVICE                                                                                        \
    "The address is a loopback address, which every machine and container has for itself: if the silos run on "        \
    "different ones, register the addresses that callers connect to"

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
