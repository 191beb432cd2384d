#include "client/qvtctl/wrapper/pin_wait.h"

#include "base/minmax.h"

enum { LOOK_EVERY_MS = 300 };

/* After a reload, connections stay in the old HAProxy, and the next qvtctl cannot see them. Other connections count
 * only while reports are missing, because they may be health checks. Returns whether any connection is open or new. */
static bool look_at_port(struct pin_wait *wait, uint32_t port)
{
    struct port_clients open, all;
    bool is_used = false;
    port_list_clients(port, &open, &all);

    wait->has_unseen = false;
    for (size_t i = 0; i < PORT_CLIENT_WORDS; i++) {
        wait->unseen.bits[i] &= open.bits[i];
        wait->has_unseen |= wait->unseen.bits[i] != 0;
        is_used |= (open.bits[i] | (all.bits[i] & ~wait->known.bits[i])) != 0;
    }

    wait->known = all;
    return is_used;
}

void pin_wait_update(struct pin_wait *wait, const struct lookout *lookout, bool drains, int64_t now_ms)
{
    const struct pins_view pins = lookout_pins(lookout);
    const bool has_other_proxies =
        wait->used_ms != 0 && wait->has_digest && pins.proxies_digest != wait->proxies_digest;
    const bool lacks_reports = pins.lacks_reports || (wait->has_digest && !pins.has_proxies);
    bool is_used = has_other_proxies || pins.is_connected || (lacks_reports && !drains);

    wait->proxies_digest = pins.proxies_digest;
    wait->has_digest = pins.reported_ms != 0;
    wait->used_ms = later_of(wait->used_ms, lookout->pinned_ms);
    if (wait->used_ms == 0) {
        return;
    }

    if (has_other_proxies) {
        port_list_clients(lookout->silo->port, &wait->unseen, &wait->known);
        wait->has_unseen = true;
    }
    if (drains && (wait->has_unseen || lacks_reports) && now_ms - wait->looked_ms >= LOOK_EVERY_MS) {
        wait->looked_ms = now_ms;
        const bool has_connections = look_at_port(wait, lookout->silo->port);
        is_used |= has_connections && lacks_reports;
    }

    if (is_used || (drains && wait->has_unseen)) {
        wait->used_ms = now_ms;
    }
}
