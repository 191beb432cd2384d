#include "qvtctl/proxy/haproxy/listener.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum families { ONLY_IPV4, ONLY_IPV6, BOTH_FAMILIES };

/* Says which clients can reach a listener at [::]. Without an option, the sysctl net.ipv6.bindv6only decides. */
static enum families find_families(const struct haproxy_config *config)
{
    if (haproxy_config_has_listen_option(config, "v6only")) {
        return ONLY_IPV6;
    }

    const int probe = socket(AF_INET6, SOCK_STREAM, 0);
    if (probe < 0) {
        return errno == EAFNOSUPPORT ? ONLY_IPV4 : BOTH_FAMILIES;
    }

    int is_v6only = 0;
    (void)getsockopt(probe, IPPROTO_IPV6, IPV6_V6ONLY, &is_v6only, &(socklen_t){sizeof is_v6only});
    (void)close(probe);

    if (is_v6only && !haproxy_config_has_listen_option(config, "v4v6")) {
        return ONLY_IPV6;
    }
    return BOTH_FAMILIES;
}

void listener_format_addresses(const struct haproxy_config *config, char out[LISTENER_TEXT_SIZE])
{
    const char *address = config->listen;
    (void)snprintf(out, LISTENER_TEXT_SIZE, "%s", address);
    if (strncmp(address, "[::]:", 5) != 0 && strncmp(address, ":::", 3) != 0) {
        return;
    }

    const char *port = strrchr(address, ':') + 1;
    const enum families families = find_families(config);
    if (families == BOTH_FAMILIES) {
        (void)snprintf(out, LISTENER_TEXT_SIZE, "0.0.0.0:%s,%s v6only", port, address);
    } else if (families == ONLY_IPV4) {
        (void)snprintf(out, LISTENER_TEXT_SIZE, "0.0.0.0:%s", port);
    }
}
