/* Most connections last only milliseconds, so a list of the open ones would miss them. With sock_diag(7), Linux also
 * reports each connection that closes, and how many bytes it has carried.
 *
 * A sandbox or a small kernel may lack sock_diag. The watch then reads /proc/net/tcp. That file has no sizes, so each
 * connection in it may be a user's. */
#define _GNU_SOURCE /* SO_ATTACH_FILTER */
#include "qvtctl/wrapper/port_watch.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/minmax.h"

/* States of a TCP socket, as the kernel numbers them. */
enum { STATE_ESTABLISHED = 1, STATE_CLOSE_WAIT = 8, STATE_LISTEN = 10 };

/* The kernel puts at most so much into one datagram. */
enum { DATAGRAM_BYTES_MAX = 32768 };

/* ---- sock_diag ---- */

/* Netlink pads each message and each attribute to a multiple of four bytes. */
static size_t padded(size_t size_bytes)
{
    return (size_bytes + 3) / 4 * 4;
}

/* Finds the counters among the attributes of a socket. What the kernel leaves out stays as it is in *info. */
static void read_counters(const uint8_t *bytes, size_t len, struct tcp_info *info)
{
    struct nlattr head;
    for (size_t at = 0; at + sizeof head <= len; at += padded(head.nla_len)) {
        memcpy(&head, bytes + at, sizeof head);
        if (head.nla_len < sizeof head || head.nla_len > len - at) {
            return;
        }
        if (head.nla_type == INET_DIAG_INFO) {
            memcpy(info, bytes + at + sizeof head, min_size(head.nla_len - sizeof head, sizeof *info));
        }
    }
}

static void record_socket(struct port_watch *watch, const uint8_t *bytes, size_t len, int64_t now_ms)
{
    struct inet_diag_msg message;
    if (len < sizeof message) {
        return;
    }

    memcpy(&message, bytes, sizeof message);
    if (message.idiag_state == STATE_LISTEN) {
        watch->sees_listener = true;
        return;
    }

    struct tcp_info info = {.tcpi_bytes_received = UINT64_MAX};
    read_counters(bytes + sizeof message, len - sizeof message, &info);
    const struct port_connection connection = {.received_bytes = info.tcpi_bytes_received,
                                               .received_ms = now_ms - info.tcpi_last_data_recv,
                                               .sent_ms = now_ms - info.tcpi_last_data_sent};
    port_use_record(&watch->use, &connection, now_ms);
}

/* Records all sockets that the kernel has sent. False: it has dropped some, or has refused the question. */
static bool read_sockets(struct port_watch *watch, int source, int64_t now_ms)
{
    uint8_t bytes[DATAGRAM_BYTES_MAX];
    for (ssize_t got; (got = recv(source, bytes, sizeof bytes, MSG_DONTWAIT)) > 0;) {
        const size_t len = (size_t)got;
        struct nlmsghdr head;
        for (size_t at = 0; at + sizeof head <= len; at += padded(head.nlmsg_len)) {
            memcpy(&head, bytes + at, sizeof head);
            if (head.nlmsg_len < sizeof head || head.nlmsg_len > len - at || head.nlmsg_type == NLMSG_ERROR) {
                return false;
            }
            if (head.nlmsg_type == SOCK_DIAG_BY_FAMILY) {
                record_socket(watch, bytes + at + sizeof head, head.nlmsg_len - sizeof head, now_ms);
            }
        }
    }
    return errno == EAGAIN;
}

/* A program that hangs closes no connection, so the proxy's checks stay in CLOSE_WAIT. */
static bool list_family(struct port_watch *watch, uint8_t family, int64_t now_ms)
{
    const struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {
        .head = {.nlmsg_len = sizeof request,
                 .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                 .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        .body = {.sdiag_family = family,
                 .sdiag_protocol = IPPROTO_TCP,
                 .idiag_ext = 1 << (INET_DIAG_INFO - 1),
                 .idiag_states = 1 << STATE_ESTABLISHED | 1 << STATE_CLOSE_WAIT | 1 << STATE_LISTEN,
                 .id.idiag_sport = htons(watch->port)},
    };

    const int kernel = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (kernel < 0) {
        return false;
    }
    const bool is_listed = send(kernel, &request, sizeof request, 0) > 0 && read_sockets(watch, kernel, now_ms);
    (void)close(kernel);
    return is_listed;
}

static bool list_sockets(struct port_watch *watch, int64_t now_ms)
{
    return list_family(watch, AF_INET, now_ms) && list_family(watch, AF_INET6, now_ms);
}

/* Returns the socket, or -1. The filter drops the connections of other ports, which would fill the socket's buffer. */
static int subscribe_to_closings(uint16_t port)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, sizeof(struct nlmsghdr) + offsetof(struct inet_diag_msg, id.idiag_sport)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, port, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, DATAGRAM_BYTES_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    const struct sock_fprog filter = {sizeof steps / sizeof steps[0], steps};
    const struct sockaddr_nl groups = {
        .nl_family = AF_NETLINK,
        .nl_groups = 1 << (SKNLGRP_INET_TCP_DESTROY - 1) | 1 << (SKNLGRP_INET6_TCP_DESTROY - 1),
    };

    const int closings = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (closings < 0) {
        return -1;
    }
    if (setsockopt(closings, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0 ||
        bind(closings, (const struct sockaddr *)&groups, sizeof groups) != 0) {
        (void)close(closings);
        return -1;
    }
    return closings;
}

/* ---- /proc ---- */

static void poll_proc(struct port_watch *watch, int64_t now_ms)
{
    const struct port_connection unknown = {.received_bytes = UINT64_MAX, .received_ms = now_ms, .sent_ms = now_ms};
    struct port_clients open, all;
    port_list_clients(watch->port, &open, &all);

    for (size_t i = 0; i < PORT_CLIENT_WORDS; i++) {
        const uint64_t arrived = all.bits[i] & ~watch->known.bits[i];
        if (open.bits[i] != 0 || arrived != 0) {
            port_use_record(&watch->use, &unknown, now_ms);
        }
    }

    watch->known = all;
    watch->sees_listener |= (all.bits[0] & 1) != 0; /* a listener is listed with the client port 0 */
}

/* ---- the watch ---- */

void port_watch_start(struct port_watch *watch, uint16_t port, uint32_t check_bytes, int64_t now_ms)
{
    *watch = (struct port_watch){.is_running = true, .port = port, .closings = -1, .use.since_ms = now_ms};
    if (list_sockets(watch, now_ms) && watch->sees_listener) {
        watch->closings = subscribe_to_closings(port);
    }

    if (watch->closings >= 0) {
        watch->use.check_bytes = check_bytes;
    } else {
        struct port_clients open;
        port_list_clients(port, &open, &watch->known);
    }
}

void port_watch_poll(struct port_watch *watch, int64_t now_ms)
{
    if (watch->closings < 0) {
        poll_proc(watch, now_ms);
    } else if (!read_sockets(watch, watch->closings, now_ms) || !list_sockets(watch, now_ms)) {
        port_use_record_gap(&watch->use, now_ms);
    }
}

void port_watch_stop(struct port_watch *watch)
{
    if (watch->is_running && watch->closings >= 0) {
        (void)close(watch->closings);
    }
    watch->is_running = false;
}
