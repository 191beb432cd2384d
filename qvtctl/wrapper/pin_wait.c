/* The proxies report pinned users to the tracker, and the poller reads them there. If the tracker or a proxy is
 * silent, a drain watches the program's port instead. It does not do so otherwise, because a scraper looks like a user
 * there. */
#include "qvtctl/wrapper/pin_wait.h"

#include "base/minmax.h"

enum {
    POLL_EVERY_MS = 300,
    TRACKER_SILENT_MS = 3000 /* one slow answer must not count as a missing tracker */
};

void pin_wait_deinit(struct pin_wait *wait)
{
    port_watch_stop(&wait->watch);
}

/* After a reload, connections stay in the old HAProxy, and the next qvtctl cannot see them. */
static void forget_closed_connections(struct pin_wait *wait, uint32_t port)
{
    struct port_clients open, all;
    port_list_clients(port, &open, &all);

    wait->has_unreported = false;
    for (size_t i = 0; i < PORT_CLIENT_WORDS; i++) {
        wait->unreported.bits[i] &= open.bits[i];
        wait->has_unreported |= wait->unreported.bits[i] != 0;
    }
}

static void poll_port(struct pin_wait *wait, uint32_t port, int64_t now_ms)
{
    wait->polled_ms = now_ms;
    if (wait->has_unreported) {
        forget_closed_connections(wait, port);
    }
    if (wait->watch.is_running) {
        port_watch_poll(&wait->watch, now_ms);
        wait->used_ms = later_of(wait->used_ms, wait->watch.use.visited_ms);
    }
}

/* A proxy that has just started does not know the users of the one before it. */
static void follow_proxies(struct pin_wait *wait, const struct pins_view *pins, uint32_t port, int64_t now_ms)
{
    if (wait->used_ms != 0 && wait->has_digest && pins->proxies_digest != wait->proxies_digest) {
        struct port_clients all;
        port_list_clients(port, &wait->unreported, &all);
        wait->has_unreported = true;
        wait->used_ms = now_ms;
    }

    wait->proxies_digest = pins->proxies_digest;
    wait->has_digest = pins->reported_ms != 0;
    if (!pins->have_proxies_stopped) {
        wait->proxied_ms = now_ms;
        if (!wait->lacks_tracker) {
            wait->confirmed_proxied_ms = now_ms;
        }
    }
}

void pin_wait_update(struct pin_wait *wait, const struct tracker_poller *poller, bool may_watch, int64_t now_ms)
{
    const struct pins_view pins = tracker_poller_merge_pins(poller);
    const uint32_t port = poller->silo->port;
    follow_proxies(wait, &pins, port, now_ms);
    wait->used_ms = later_of(wait->used_ms, poller->pinned_ms);
    wait->lacks_tracker = now_ms - poller->pins_answered_ms >= TRACKER_SILENT_MS;

    /* An agent that has restarted in a drain has forgotten the users, and the proxy may have restarted too. */
    if (wait->used_ms == 0 && poller->drain.pins == DRAIN_PINS_AWAITED) {
        wait->used_ms = now_ms;
    }

    /* A proxy may pin the silo's first user while no tracker can tell of it. */
    const bool lacks_reports = pins.lacks_reports || (wait->has_digest && !pins.has_proxies);
    const bool had_users = wait->used_ms != 0;
    const bool needs_watch = (had_users && lacks_reports) || (wait->lacks_tracker && (had_users || pins.is_taken));
    if (!may_watch || !needs_watch) {
        port_watch_stop(&wait->watch);
    } else if (!wait->watch.is_running) {
        port_watch_start(&wait->watch, (uint16_t)port, pins.check_bytes, now_ms);
    }

    if (may_watch && now_ms - wait->polled_ms >= POLL_EVERY_MS) {
        poll_port(wait, port, now_ms);
    }

    const bool is_connected = pins.is_connected && !wait->lacks_tracker;
    const bool may_be_unreported = may_watch ? wait->has_unreported : lacks_reports;
    if (had_users && (is_connected || may_be_unreported)) {
        wait->used_ms = now_ms;
    }
}

bool pin_wait_is_port_idle(const struct pin_wait *wait, int64_t idle_ms)
{
    const struct port_watch *watch = &wait->watch;
    return wait->lacks_tracker && watch->is_running && watch->sees_listener &&
           wait->polled_ms - later_of(wait->used_ms, watch->use.since_ms) >= idle_ms;
}

/* If the tracker has ended before the proxies, only the port shows their end. It also shows a proxy that has started
 * since the tracker's last answer. While a tracker answers, a proxy that has crashed does not count as stopped.
 * So the quiet time begins only when the tracker falls silent, and a short pause of the tracker logs nobody out. */
bool pin_wait_have_proxies_stopped(const struct pin_wait *wait)
{
    const struct port_use *use = &wait->watch.use;
    if (!wait->watch.is_running) {
        return false;
    }

    if (wait->lacks_tracker && use->check_bytes != 0) {
        return port_use_shows_stop(use, wait->confirmed_proxied_ms, wait->polled_ms);
    }
    return port_use_confirms_stop(use, wait->proxied_ms, wait->polled_ms);
}
