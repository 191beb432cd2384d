/* usage: naming_silo good|bad plain|homed
 * A silo of the service shop that calls its own actors, and names the methods. Both builds fail a fifth of the calls of View.
 * One call in 50 is Checkout, which the bad build always fails. $QVT_ENDPOINTS is where the tracker is. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "qvt/qvt.h"
#include "tests/support/returned.h"

static bool is_bad;

static bool fails(const char *actor_id, const char *method)
{
    return strcmp(method, "Checkout") == 0 ? is_bad : strtoul(actor_id, NULL, 10) % 5 == 1;
}

static qvt_status restore(qvt_homed_actor *actor, const qvt_homed_state *state)
{
    (void)actor, (void)state;
    return QVT_OK;
}

static qvt_status handle(qvt_homed_actor *actor, const qvt_homed_message *message)
{
    const char *method = (const char *)message->bytes.data;
    qvt_homed_name_method(message, method);
    return fails(actor->actor_id, method) ? QVT_INTERNAL : QVT_OK;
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

int main(int argc, char **argv)
{
    const qvt_homed_type type = {"Cart", QVT_WITHOUT_LEASE_CONTINUE, restore, handle, save, end};
    const qvt_actor_version version = {.actor_type = "Cart", .version = "1.0.0"};
    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    qvt_homes_options homes = QVT_HOMES_OPTIONS_INIT;
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    qvt_silo *silo;
    pthread_t thread;
    if (argc != 3) {
        return 2;
    }
    const bool is_homed = strcmp(argv[2], "homed") == 0;
    is_bad = strcmp(argv[1], "bad") == 0;
    who.silo_id = who.build_id = argv[1], who.service = "shop", who.address = "127.0.0.1";
    who.port = is_bad ? 11112 : 11111, who.versions = &version, who.version_count = 1;
    homes.on_returned = ignore_returned;
    homes.types = &type, homes.type_count = 1;
    life.silo = &who, life.homes = is_homed ? &homes : NULL;
    if (qvt_silo_start(&silo, &life, NULL) != QVT_OK || (is_homed && pthread_create(&thread, NULL, work, silo) != 0)) {
        return 1;
    }
    for (unsigned call = 0;; call++) {
        const char *method = call % 50 == 0 ? "Checkout" : "View";
        char id[16];
        snprintf(id, sizeof id, "%u", call % 10000);
        if (is_homed) {
            (void)!qvt_silo_post(silo, "Cart", id, qvt_slice_text(method),
                                 NULL); /* the other silo may have the actor */
        } else {
            qvt_client_note_method(qvt_silo_client(silo), "Cart", id, method, 100, fails(id, method));
        }
        if (call % 200 == 0) {
            qvt_client_heartbeat(qvt_silo_client(silo));
            nanosleep(&(struct timespec){0, 100000000}, NULL);
        }
    }
}
