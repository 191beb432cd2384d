/* A silo of Order 2.0.0 in which four calls never end: a restore and a handle of homed actors, a message of a mailbox, and a
 * call that is counted by hand. All its threads are stuck then. $QVT_ENDPOINTS is where the tracker is. */
#include <pthread.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

static qvt_status hang(void)
{
    pause();
    return QVT_OK;
}

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)state;
    return strcmp(actor->actor_id, "in-restore") == 0 ? hang() : QVT_OK;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    (void)actor, (void)message;
    return hang();
}

static qvt_status save(qvt_homed_actor *actor)
{
    (void)actor;
    return QVT_OK;
}

static void end(qvt_homed_actor *actor)
{
    (void)actor;
}

static void *work(void *silo)
{
    qvt_silo_work(silo);
    return NULL;
}

static bool begin_homed_calls(qvt_silo *silo)
{
    static const char *const actors[] = {"in-restore", "in-handle"};
    qvt_homes_report report = QVT_HOMES_REPORT_INIT;
    while (qvt_silo_read_homes(silo, &report) == QVT_OK && report.slots < 1024) {
        nanosleep(&(struct timespec){0, 10000000}, NULL);
    }
    for (size_t i = 0; i < 2; i++) {
        pthread_t thread;
        if (pthread_create(&thread, NULL, work, silo) != 0 ||
            qvt_silo_post(silo, "Order", actors[i], qvt_slice_text("m"), NULL) != QVT_OK) {
            return false;
        }
    }
    return true;
}

static bool begin_plain_calls(qvt_activity *activity)
{
    qvt_actor *by_hand, *with_mailbox;
    qvt_mailbox *mailbox;
    void *message = activity;
    if (qvt_activity_actor(&by_hand, activity, "Order", "by-hand") != QVT_OK ||
        qvt_activity_actor(&with_mailbox, activity, "Order", "with-mailbox") != QVT_OK ||
        qvt_mailbox_new(&mailbox, 1, with_mailbox) != QVT_OK || qvt_mailbox_put(mailbox, message, NULL) != QVT_OK) {
        return false;
    }
    qvt_actor_call_began(by_hand);
    return qvt_mailbox_take(mailbox, &message) == QVT_OK;
}

int main(void)
{
    const qvt_homed_type type = {"Order", QVT_WITHOUT_LEASE_CONTINUE, restore, handle, save, end};
    const qvt_actor_version version = {.actor_type = "Order", .version = "2.0.0"};
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_silo *silo;
    who.silo_id = "new", who.address = "127.0.0.1", who.port = 11111, who.lease_ttl_ms = 2000, who.hang_ms = 500;
    who.versions = &version, who.version_count = 1;
    homes.on_returned = ignore_returned;
    homes.types = &type, homes.type_count = 1;
    life.silo = &who, life.homes = &homes;
    if (qvt_activity_new(&life.activity, NULL) != QVT_OK || qvt_silo_start(&silo, &life, NULL) != QVT_OK ||
        !begin_homed_calls(silo) || !begin_plain_calls(life.activity)) {
        return 1;
    }
    return (int)hang();
}
