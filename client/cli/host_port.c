#include "client/cli/host_port.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/trim.h"
#include "client/cli/request.h"
#include "client/cli/output/report.h"

bool host_port_read(struct host_port *out, const char *text)
{
    const char *colon = strrchr(text, ':');
    bool has_port = colon != NULL && (strchr(text, ':') == colon || (colon > text && colon[-1] == ']'));
    *out = (struct host_port){.host = qvt_slice_text(text)};
    if (!has_port) {
        return true;
    }
    errno = 0;
    unsigned long port = strtoul(colon + 1, NULL, 10);
    out->host.len = (size_t)(colon - text);
    out->port = (uint32_t)port;
    return colon[1 + strspn(colon + 1, "0123456789")] == '\0' && errno == 0 && port >= 1 && port <= 65535;
}

enum exit_code host_port_split(const struct invocation *invocation, const Quark__Version__V1__SiloInfo *silo)
{
    struct host_port typed;
    const qvt_slice address = qvt_slice_text(silo->address);
    const bool is_bracketed = address.len > 0 && silo->address[address.len - 1] == ']';
    if (strchr(silo->address, '/') != NULL || is_bracketed || trim_blanks(address).len < address.len) {
        return EXIT_DONE; /* no port can be cut off, and the tracker says what is wrong */
    }
    if (!host_port_read(&typed, silo->address)) {
        return report(EXIT_USAGE, "--address: the port must be a number from 1 to 65535");
    }
    if (typed.port != 0 && silo->port != 0 && silo->port != typed.port) {
        return report(EXIT_USAGE, "--address says port %u, and --port %u", (unsigned)typed.port, (unsigned)silo->port);
    }
    if (typed.port != 0) {
        silo->address[typed.host.len] = '\0';
        *(uint32_t *)place_of(invocation->memory, invocation->request, "silo.port").member = typed.port;
    }
    return EXIT_DONE;
}
