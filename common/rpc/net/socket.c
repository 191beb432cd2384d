#define _GNU_SOURCE /* struct tcp_info */
#include "rpc/net/socket.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

bool net_socket_prepare(int fd)
{
    int status_flags = fcntl(fd, F_GETFL);
    int flags = fcntl(fd, F_GETFD);
    return status_flags >= 0 && flags >= 0 && fcntl(fd, F_SETFL, status_flags | O_NONBLOCK) == 0 &&
           fcntl(fd, F_SETFD, flags | FD_CLOEXEC) == 0;
}

struct net_socket_peer net_socket_peer(int fd)
{
    struct tcp_info info = {.tcpi_state = TCP_ESTABLISHED};
    socklen_t len = sizeof info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0) {
        return (struct net_socket_peer){.has_closed = false};
    }
    return (struct net_socket_peer){.has_closed = info.tcpi_state != TCP_ESTABLISHED,
                                    .silent_ms = info.tcpi_last_data_recv,
                                    .unsent_ms = info.tcpi_last_data_sent};
}
