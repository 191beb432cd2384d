#include "server/app/listening.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include "rpc/net/address.h"

static bool kernel_lacks_ipv6(void)
{
    const int probe = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) {
        return errno == EAFNOSUPPORT;
    }

    close(probe);
    return false;
}

void listening_address(char out[LISTENING_ADDRESS_MAX], const char *text)
{
    if (strncasecmp(text, "localhost:", strlen("localhost:")) == 0) {
        snprintf(out, LISTENING_ADDRESS_MAX, "127.0.0.1%s", text + strlen("localhost"));
    } else if (strncmp(text, "[::]:", strlen("[::]:")) == 0 && kernel_lacks_ipv6()) {
        snprintf(out, LISTENING_ADDRESS_MAX, "0.0.0.0%s", text + strlen("[::]"));
    } else {
        snprintf(out, LISTENING_ADDRESS_MAX, "%s", text);
    }
}

int listening_hold(char out[LISTENING_ADDRESS_MAX], const char *text)
{
    struct sockaddr_storage address;
    listening_address(out, text);
    if (net_address_parse(&address, out) != QVT_OK) {
        errno = EINVAL;
        return -1;
    }

    socklen_t len = address.ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int on = 1;
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
        bind(fd, (const struct sockaddr *)&address, len) == 0 &&
        getsockname(fd, (struct sockaddr *)&address, &len) == 0) {
        net_address_format(out, &address);
        return fd;
    }

    int why = errno;
    if (fd >= 0) {
        close(fd);
    }
    errno = why;
    return -1;
}

static bool is_exposed(const char *listen)
{
    char text[LISTENING_ADDRESS_MAX];
    struct sockaddr_storage address;
    listening_address(text, listen);
    return net_address_parse(&address, text) == QVT_OK && !net_address_is_loopback(&address);
}

/* Everybody on the way can read a token that crosses a network in clear text. */
static qvt_status refuse(const struct settings *settings, const char *flag, const char *listen, qvt_error *error)
{
    const char *what = settings->auth_file == NULL ? "where anyone may do everything without --auth-file"
                                                   : "where tokens would be read on their way";
    return qvt_error_set(
        error, QVT_FAILED_PRECONDITION, NULL,
        "--%s %s is beyond loopback, %s: listen on 127.0.0.1 or [::1], give --tls-cert and --auth-file or "
        "--tls-client-auth require, or give --insecure if the network keeps strangers out",
        flag, listen, what);
}

qvt_status listening_check(const struct settings *settings, qvt_error *error)
{
    bool is_private = settings->tls.certificate_file != NULL;
    bool is_guarded = settings->auth_file != NULL || settings->tls.client_auth == QVT_RPC_TLS_CLIENT_AUTH_REQUIRE;
    if (settings->insecure || (is_private && is_guarded)) {
        return QVT_OK;
    }

    if (is_exposed(settings->grpc_listen)) {
        return refuse(settings, "grpc-listen", settings->grpc_listen, error);
    }
    if (is_exposed(settings->http_listen)) {
        return refuse(settings, "http-listen", settings->http_listen, error);
    }
    return QVT_OK;
}

bool listening_is_open_to_pages(const struct settings *settings)
{
    return settings->auth_file == NULL && settings->tls.certificate_file == NULL && !is_exposed(settings->http_listen);
}
