#include "client/core/client.h"
#include "client/host/life/life.h"

/* Somebody else may drain the silo, for example with `qvtctl silo drain`. Once its callers know that, the silo deactivates its
 * actors as at its end, and says that it is empty. It stays registered until somebody stops it
 * or cancels the drain. */

static bool must_be_empty(struct qvt_silo *silo)
{
    int phase = atomic_load(&silo->drain_phase);
    return phase >= QVT_DRAIN_UNREACHABLE && phase != QVT_DRAIN_CANCELLED;
}

/* Only the silo's thread changes is_called_off. */
static void call_off(struct qvt_silo *silo, bool is_called_off)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_called_off = is_called_off;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

static void begin(struct qvt_silo *silo, enum life_drain drain, enum life_task task)
{
    silo->drain = drain;
    (void)life_begin(silo, task);
}

/* The hand is free. False: there is nothing to do now. */
static bool take_step(struct qvt_silo *silo)
{
    const bool must = must_be_empty(silo);
    switch (silo->drain) {
    case LIFE_WORKING:
        if (must) {
            call_off(silo, false);
            life_enter(silo, QVT_PHASE_DRAINING);
            begin(silo, LIFE_EMPTYING, LIFE_EMPTY);
        }
        return must;
    case LIFE_EMPTYING:
        if (silo->is_called_off) {
            begin(silo, LIFE_RETURNING, LIFE_RETURN);
        } else {
            silo->drain = LIFE_EMPTIED;
            qvt_client_set_empty(silo->client, true);
        }
        return true;
    case LIFE_EMPTIED:
        if (!must) {
            qvt_client_set_empty(silo->client, false);
            begin(silo, LIFE_RETURNING, LIFE_RETURN);
        }
        return !must;
    case LIFE_RETURNING: break;
    }
    silo->drain = LIFE_WORKING;
    life_enter(silo, QVT_PHASE_ACTIVE);
    return true;
}

/* Waiting for the hand may swallow a wake-up, so everything is looked at again after each step. */
void life_follow_drain(struct qvt_silo *silo)
{
    do {
        if (silo->drain == LIFE_EMPTYING && !must_be_empty(silo)) {
            call_off(silo, true);
        }
    } while (life_is_done(silo) && take_step(silo));
}

void life_stop_following(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_leaving = true;
    silo->is_called_off = false;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}
