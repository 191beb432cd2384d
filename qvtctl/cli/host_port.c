#include "qvtctl/cli/host_port.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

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
