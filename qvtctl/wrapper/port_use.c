/* Users reach the program only through a proxy, and a proxy checks the program every second. So if these checks end,
 * no user can come. Health checks and scrapers use the port too. They may delay a stop, but only for NOISE_MAX_MS. */
#include "qvtctl/wrapper/port_use.h"

#include "base/minmax.h"

enum {
    /* The kernel counts the end of a connection as one byte. */
    NO_REQUEST_BYTES = 1,

    /* A pinned request is longer, because it has its pin and three headers of the proxy. Most health checks are
     * shorter, and would otherwise keep a drain waiting. */
    NO_VISIT_BYTES = 110,

    /* Two checks of a proxy are a second apart, plus up to 2 s for the answer. Docker and Kubernetes check less often.
     * The lower limit keeps a connection that is recorded twice from counting as two checks. */
    CHECK_PAUSE_MIN_MS = 100,
    CHECK_PAUSE_MAX_MS = 4000,

    /* A port is quiet after so long without a request. A proxy that only restarts is back within this time. */
    QUIET_MS = 10000,

    /* Without a proxy, other requests delay a stop for at most so long. A health check would never leave the port
     * quiet. */
    NOISE_MAX_MS = 30000
};

static void record_check(struct port_use *use, int64_t at_ms)
{
    const int64_t pause_ms = at_ms - use->check_ms;
    if (pause_ms < CHECK_PAUSE_MIN_MS) {
        return;
    }

    use->check_ms = at_ms;
    if (pause_ms <= CHECK_PAUSE_MAX_MS) {
        use->proxy_ms = later_of(use->proxy_ms, at_ms);
    }
}

void port_use_record(struct port_use *use, const struct port_connection *connection, int64_t now_ms)
{
    if (connection->received_bytes <= use->check_bytes) {
        record_check(use, connection->received_ms);
    }

    if (connection->received_bytes > NO_REQUEST_BYTES) {
        use->busy_ms = later_of(use->busy_ms, later_of(connection->received_ms, connection->sent_ms));
    }

    /* A silent connection counts too, because it may be a user's WebSocket. */
    if (connection->received_bytes > NO_VISIT_BYTES) {
        use->visited_ms = now_ms;
    }
}

void port_use_record_gap(struct port_use *use, int64_t now_ms)
{
    use->busy_ms = now_ms;
    use->visited_ms = now_ms;
    use->proxy_ms = now_ms;
}

/* If both checks and visits go on, there is a proxy that the tracker does not hear. */
bool port_use_confirms_stop(const struct port_use *use, int64_t stopped_ms, int64_t now_ms)
{
    const int64_t since_ms = later_of(use->since_ms, stopped_ms);
    const int64_t proxied_visit_ms = earlier_of(use->proxy_ms, use->visited_ms);

    const bool is_quiet = now_ms - later_of(since_ms, use->busy_ms) >= QUIET_MS;
    const bool has_only_noise = now_ms - later_of(since_ms, proxied_visit_ms) >= NOISE_MAX_MS;
    return is_quiet || has_only_noise;
}

bool port_use_shows_stop(const struct port_use *use, int64_t since_ms, int64_t now_ms)
{
    return use->check_bytes != 0 && port_use_confirms_stop(use, later_of(use->proxy_ms, since_ms), now_ms);
}
