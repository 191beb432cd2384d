/* A silo in C: declares its actor types, finds their hosts without the network, and saves its actors on SIGTERM and
 * when somebody drains it.
 * usage: silo SILO-ID PORT [ADDRESS]; QVT_ENDPOINTS is where the trackers are.
 * QVT_SERVICE names its service, and QVT_BUILD its build, such as a commit. */
#include <stdio.h>
#include <stdlib.h>

#include "qvt/qvt.h"

QVT_ACTOR_TYPE(OrderActor);
QVT_ACTOR_TYPE_SCHEMA(CartActor, 0, 1, 2, 2);

/* Called for each actor when the silo ends, and when somebody drains it. If another process took the silo id, it may
 * have activated the actor already. A real silo then writes the state only if nobody has written another one since it
 * was read. */
static void deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    bool is_superseded = qvt_deactivation_why(deactivation) == QVT_DEACTIVATION_SUPERSEDED;
    (void)data;
    printf("%s %s %s\n", is_superseded ? "saved with care" : "saved", actor->actor_type, actor->actor_id);
    qvt_deactivation_done(deactivation, QVT_OK);
}

static void on_end(void *data, const qvt_silo_report *report)
{
    (void)data;

    const char *outcome = "not unregistered";
    if (report->is_superseded) {
        outcome = "superseded";
    } else if (report->is_unregistered) {
        outcome = "unregistered";
    }
    printf("left: %u of %u actors saved, %s\n", (unsigned)report->deactivated, (unsigned)report->actors, outcome);
}

/* Does what an actor runtime does for each message: it gets the actor's handle, and reports the call there. */
static void handle_one(qvt_activity *activity, const char *id)
{
    qvt_actor *actor;
    if (qvt_activity_actor(&actor, activity, "OrderActor", id) == QVT_OK) {
        qvt_actor_call_began(actor);
        qvt_actor_call_ended(actor);
        qvt_actor_note_call(actor, 0, false); /* its microseconds, and whether it failed: rollouts need this */
        qvt_actor_release(actor);
    }
}

/* Call this once at the start. The tracker then knows which version this build needs, even before its first call. */
static void find_called_type(qvt_client *client)
{
    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    find.actor_type = "OrderActor";
    find.version = QVT_ASSEMBLY_VERSION;

    qvt_find_result *found;
    if (qvt_client_find(&found, client, &find, NULL) != QVT_OK) {
        return;
    }

    for (size_t i = 0; i < qvt_find_result_count(found); i++) {
        const qvt_found_silo *silo = qvt_find_result_silo(found, i);
        printf("found %s %s at %s:%u\n", silo->silo_id, silo->version, silo->address, (unsigned)silo->port);
    }
    qvt_find_result_free(found);
}

int main(int argc, char **argv)
{
    qvt_activity *activity;
    if (argc < 3 || argc > 4 || qvt_activity_new(&activity, NULL) != QVT_OK) {
        fprintf(stderr, "usage: silo SILO-ID PORT [ADDRESS]\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    qvt_silo_options who = QVT_SILO_OPTIONS_INIT;
    who.silo_id = argv[1];
    who.address = argc > 3 ? argv[3] : "127.0.0.1";
    who.port = (uint32_t)strtoul(argv[2], NULL, 10);

    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    life.silo = &who;
    life.activity = activity;
    life.deactivate = deactivate;
    life.on_end = on_end;

    qvt_silo *silo;
    qvt_error error;
    if (qvt_silo_start(&silo, &life, &error) != QVT_OK) {
        fprintf(stderr, "silo: %s\n", error.message);
        return 1;
    }

    handle_one(activity, "order-1");
    find_called_type(qvt_silo_client(silo));

    qvt_silo_wait(silo, NULL);
    qvt_silo_free(silo);
    qvt_activity_free(activity);
    return 0;
}
