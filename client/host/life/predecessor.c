#include <string.h>

#include "base/check.h"
#include "client/core/client.h"
#include "client/host/life/life.h"

/* With QVT_LEASE_LOST_STOP, two processes of one silo id never both deliver. Whoever registers an id takes it from the
 * process that has it. That process finds out with its next heartbeat, or, if it reaches no tracker, when its lease is over.
 * So the new one looks who has the id, registers, and waits for that one's lease time before it delivers. Meanwhile the old
 * one hands its actors back.
 *
 * Two processes that start at the same moment may both see nobody. So each registers within SETTLE_MS after its look, and
 * becomes ACTIVE only when as much time has passed since. If the other one has registered by then, the tracker refuses this.
 * If the other one comes later, its look was later too, and has seen this process. */
#define SETTLE_MS 250

/* An earlier attempt of ours may have registered this process, although it seemed to fail. */
static bool is_another(const struct silo_holder *holder, const qvt_client *client)
{
    return holder->lives && memcmp(holder->instance_id, client->registration.instance_id, INSTANCE_ID_BYTES) != 0;
}

qvt_status life_look_for_predecessor(struct qvt_silo *silo, uint32_t timeout_ms, qvt_error *error)
{
    struct silo_holder holder;
    if (atomic_load(&silo->is_alone)) {
        return QVT_OK;
    }
    silo->looked_us = monotonic_us();
    QVT_TRY(holder_find(&holder, silo->client, silo->copy->options.silo_id, timeout_ms, error));
    if (is_another(&holder, silo->client) && holder.lease_ttl_ms > silo->predecessor_ttl_ms) {
        silo->predecessor_ttl_ms = holder.lease_ttl_ms;
    }
    return QVT_OK;
}

/* If the registration came late after the look, somebody may have registered in between, with a lease like ours. */
static uint32_t time_to_wait_ms(const struct qvt_silo *silo)
{
    qvt_registration own = QVT_REGISTRATION_INIT;
    bool is_sure = monotonic_us() - silo->looked_us < SETTLE_MS * 1000;
    if (is_sure || qvt_client_read_registration(silo->client, &own) != QVT_OK ||
        own.lease_ttl_ms < silo->predecessor_ttl_ms) {
        return silo->predecessor_ttl_ms;
    }
    return own.lease_ttl_ms;
}

static void log_predecessor(qvt_client *client, const char *silo_id, uint32_t wait_ms)
{
    const struct log log = log_of(client);
    log_write(
        &log, LOG_INFO, "predecessor awaited", log_text("silo_id", silo_id), log_uint("wait_ms", wait_ms),
        log_text("message", "another process may have this silo id; this one delivers when the other's lease is over"));
}

bool life_await_predecessor(struct qvt_silo *silo)
{
    if (atomic_load(&silo->is_alone)) {
        return true;
    }
    uint32_t wait_ms = time_to_wait_ms(silo);
    if (wait_ms > 0) {
        log_predecessor(silo->client, silo->copy->options.silo_id, wait_ms);
    }
    int64_t until_us = monotonic_us() + (int64_t)(wait_ms > SETTLE_MS ? wait_ms : SETTLE_MS) * 1000;
    while (!atomic_load(&silo->is_stopping) && !atomic_load(&silo->is_superseded) && life_rest(silo, until_us)) {}
    return monotonic_us() >= until_us;
}
