#define _GNU_SOURCE /* syscall */
#include "qvt/life.h"

#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CUnit/CUnit.h>

#include "qvt/actor_type.h"
#include "client/lib/host/modules.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"

QVT_ACTOR_TYPE(DeclaredActor);

enum { ACTORS = 30, REPEAT_MS = 1000 /* an earlier signal only repeats the last one */ };

/* What the callbacks were told; under the tracker's lock. */
static char phases[128], order[1024];
static unsigned asked, at_once, most_at_once, ended;
static qvt_silo_report last;
static qvt_deactivation *kept[ACTORS];
static bool keeps;

static void on_progress(void *data, const qvt_silo_report *report)
{
    static const char *const letters = "AJDSE";
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    size_t len = strlen(phases);
    if (len == 0 || phases[len - 1] != letters[report->phase]) {
        phases[len] = letters[report->phase];
        phases[len + 1] = '\0';
    }
    pthread_mutex_unlock(&tracker.lock);
}

static void on_end(void *data, const qvt_silo_report *report)
{
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    ended++;
    last = *report;
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
}

static void deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    size_t len = strlen(order);
    snprintf(order + len, sizeof order - len, "%s ", actor->actor_id);
    at_once++;
    most_at_once = at_once > most_at_once ? at_once : most_at_once;
    if (keeps) {
        kept[asked % ACTORS] = deactivation;
    }
    asked++;
    bool is_kept = keeps;
    at_once -= is_kept ? 0 : 1;
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
    if (!is_kept) {
        qvt_deactivation_done(deactivation, strcmp(actor->actor_id, "bad") == 0 ? QVT_DATA_LOSS : QVT_OK);
    }
}

struct scene {
    qvt_client_options client;
    qvt_silo_options silo;
    qvt_life_options life;
};

static void prepare(struct scene *scene)
{
    *scene = (struct scene){QVT_CLIENT_OPTIONS_INIT, QVT_SILO_OPTIONS_INIT, QVT_LIFE_OPTIONS_INIT};
    tracker_prepare(&scene->client);
    scene->silo.silo_id = "silo-1";
    scene->silo.address = "10.0.0.1";
    scene->silo.port = 9000;
    scene->life.client = &scene->client;
    scene->life.silo = &scene->silo;
    scene->life.on_progress = on_progress;
    scene->life.on_end = on_end;
    phases[0] = '\0';
    order[0] = '\0';
    asked = at_once = most_at_once = ended = 0;
    keeps = false;
}

static qvt_silo *start(const struct scene *scene)
{
    qvt_silo *silo = NULL;
    EXPECT_EQUAL_FATAL(qvt_silo_start(&silo, &scene->life, NULL), QVT_OK);
    return silo;
}

static void declared_types_are_registered_and_the_silo_becomes_active(void)
{
    struct scene scene;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_ACTIVE);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(silo));
    pthread_mutex_lock(&tracker.lock);
    EXPECT_TEXT(tracker.versions, "DeclaredActor=7.1.0 ");
    EXPECT_TEXT(tracker.phases, "1.0 2.0 ");
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
    EXPECT_TEXT(phases, "JADS");
    EXPECT_TEXT(tracker.phases, "1.0 2.0 2.4 3.0 ");
    EXPECT_EQUAL(ended, 1);
    CU_ASSERT_TRUE(last.is_unregistered);
    EXPECT_EQUAL(last.phase, QVT_PHASE_ENDED);
}

static void signal_empties_the_silo_coldest_actor_first(void)
{
    struct scene scene;
    qvt_activity *activity;
    qvt_actor *cold, *hot;
    qvt_silo_report report;
    prepare(&scene);
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&hot, activity, "DeclaredActor", "bad"), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&cold, activity, "DeclaredActor", "cold"), QVT_OK);
    qvt_actor_enqueued(hot);
    scene.life.activity = activity;
    scene.life.deactivate = deactivate;

    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.hot_actors == 1);
    pthread_mutex_unlock(&tracker.lock);

    EXPECT_EQUAL(raise(SIGTERM), 0);
    qvt_silo_wait(silo, &report);

    EXPECT_TEXT(order, "cold bad ");
    EXPECT_EQUAL(report.actors, 2);
    EXPECT_EQUAL(report.deactivated, 1);
    EXPECT_EQUAL(report.failed, 1);
    EXPECT_EQUAL(report.unfinished, 0);
    CU_ASSERT_TRUE(report.is_unregistered);
    CU_ASSERT_FALSE(report.is_late || report.is_superseded || qvt_silo_may_deliver(silo));

    qvt_silo_free(silo);
    qvt_actor_release(hot);
    qvt_actor_release(cold);
    qvt_activity_free(activity);
}

static void concurrent_deactivations_are_limited(void)
{
    struct scene scene;
    qvt_activity *activity;
    char id[8];
    prepare(&scene);
    keeps = true;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    for (unsigned i = 0; i < ACTORS; i++) {
        qvt_actor *actor;
        snprintf(id, sizeof id, "%u", i);
        EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "DeclaredActor", id), QVT_OK);
        qvt_actor_release(actor);
    }
    scene.life.activity = activity;
    scene.life.deactivate = deactivate;

    qvt_silo *silo = start(&scene);
    qvt_silo_stop(silo);
    for (unsigned i = 0; i < ACTORS; i++) {
        pthread_mutex_lock(&tracker.lock);
        AWAIT(asked > i);
        at_once--;
        pthread_mutex_unlock(&tracker.lock);
        qvt_deactivation_done(kept[i], QVT_OK);
    }

    qvt_silo_free(silo);
    EXPECT_EQUAL(last.deactivated, ACTORS);
    EXPECT_COMPARE(most_at_once, <=, 10);
    qvt_activity_free(activity);
}

static void deadline_ends_the_wait_for_a_deactivation_that_hangs(void)
{
    struct scene scene;
    qvt_activity *activity;
    qvt_actor *actor;
    qvt_silo_report report;
    prepare(&scene);
    keeps = true;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "DeclaredActor", "stuck"), QVT_OK);
    scene.life.activity = activity;
    scene.life.deactivate = deactivate;
    scene.life.deadline_ms = 500;

    qvt_silo *silo = start(&scene);
    qvt_silo_stop(silo);
    qvt_silo_wait(silo, &report);

    CU_ASSERT_TRUE(report.is_late);
    EXPECT_EQUAL(report.actors, 1);
    EXPECT_EQUAL(report.unfinished, 1);

    qvt_deactivation_done(kept[0], QVT_OK);
    qvt_silo_free(silo);
    qvt_actor_release(actor);
    qvt_activity_free(activity);
}

static void superseded_silo_ends_and_writes_nothing_more(void)
{
    struct scene scene;
    qvt_silo_report report;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_ABORTED;
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_wait(silo, &report);
    CU_ASSERT_TRUE(report.is_superseded);
    CU_ASSERT_FALSE(report.is_unregistered);
    EXPECT_EQUAL(ended, 1);
    qvt_silo_free(silo);
    EXPECT_EQUAL(tracker.unregisters, 0);
    EXPECT_TEXT(phases, "JAD");
}

/* --- actors that are handed back --- */

static qvt_activity *activity_with(const char *const *ids, size_t count)
{
    qvt_activity *activity = NULL;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&activity, NULL), QVT_OK);
    for (size_t i = 0; i < count; i++) {
        qvt_actor *actor;
        EXPECT_EQUAL_FATAL(qvt_activity_actor(&actor, activity, "DeclaredActor", ids[i]), QVT_OK);
        qvt_actor_release(actor);
    }
    return activity;
}

static void deactivate_superseded(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    qvt_silo *const *silo = data;
    EXPECT_EQUAL(qvt_deactivation_why(deactivation), QVT_DEACTIVATION_SUPERSEDED);
    CU_ASSERT_FALSE(qvt_silo_may_deliver(*silo));
    deactivate(NULL, actor, deactivation);
}

static void superseded_silo_hands_back_each_actor_once(void)
{
    static const char *const ids[] = {"1", "2", "3"};
    struct scene scene;
    qvt_silo_report report;
    qvt_silo *silo = NULL;
    prepare(&scene);
    scene.life.activity = activity_with(ids, 3);
    scene.life.deactivate = deactivate_superseded;
    scene.life.data = &silo;
    silo = start(&scene);

    pthread_mutex_lock(&tracker.lock);
    tracker.heartbeat_status = QVT_ABORTED;
    AWAIT(asked > 0);
    pthread_mutex_unlock(&tracker.lock);

    qvt_silo_stop(silo);
    qvt_silo_wait(silo, &report);
    CU_ASSERT(report.is_superseded && !report.is_unregistered && !report.is_late);
    EXPECT_EQUAL(report.actors, 3);
    EXPECT_EQUAL(report.deactivated, 3);

    qvt_silo_free(silo);
    EXPECT_TEXT(order, "1 2 3 ");
    EXPECT_EQUAL(tracker.unregisters, 0);
    qvt_activity_free(scene.life.activity);
}

/* The application frees what it can before the deactivation ends. */
static void silo_is_freed_though_a_deactivation_never_ends(void)
{
    static const char *const ids[] = {"stuck"};
    struct scene scene;
    prepare(&scene);
    keeps = true;
    scene.life.activity = activity_with(ids, 1);
    scene.life.deactivate = deactivate;
    scene.life.deadline_ms = 500;
    qvt_silo_free(start(&scene));
    CU_ASSERT(last.is_late);
    EXPECT_EQUAL(last.unfinished, 1);
    qvt_activity_free(scene.life.activity);
    EXPECT_EQUAL(qvt_deactivation_why(kept[0]), QVT_DEACTIVATION_STOPPED);
    qvt_deactivation_done(kept[0], QVT_OK);
    fake_rpc_await_end();
}

static struct blocked {
    bool is_free, has_ended;
    qvt_silo *silo;
} blocked;

/* After the silo was freed, all that it was given is still there, the client too. */
static void deactivate_after_the_end(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    qvt_find_request find = QVT_FIND_REQUEST_INIT;
    qvt_find_result *found;
    (void)data;
    find.actor_type = actor->actor_type;
    tracker_count(&asked);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(blocked.is_free);
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_TEXT(actor->actor_id, "stuck");
    EXPECT_EQUAL(qvt_silo_phase(blocked.silo), QVT_PHASE_ENDED);
    EXPECT_EQUAL_FATAL(qvt_client_find(&found, qvt_silo_client(blocked.silo), &find, NULL), QVT_OK);
    qvt_find_result_free(found);
    qvt_deactivation_done(deactivation, QVT_OK);
    pthread_mutex_lock(&tracker.lock);
    blocked.has_ended = true;
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
}

static void deactivate_that_blocks_outlives_the_silo(void)
{
    static const char *const ids[] = {"stuck", "waits"};
    struct scene scene;
    prepare(&scene);
    blocked = (struct blocked){.is_free = false};
    scene.life.activity = activity_with(ids, 2);
    scene.life.deactivate = deactivate_after_the_end;
    scene.life.deadline_ms = PATIENCE_S * 2000;
    blocked.silo = start(&scene);

    EXPECT_EQUAL(raise(SIGTERM), 0);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(asked == 1);
    pthread_mutex_unlock(&tracker.lock);
    virtual_time_sleep(REPEAT_MS);
    EXPECT_EQUAL(raise(SIGTERM), 0);

    qvt_silo_free(blocked.silo);
    CU_ASSERT(last.is_late);
    EXPECT_EQUAL(last.actors, 1);
    EXPECT_EQUAL(last.unfinished, 1);
    EXPECT_EQUAL(ended, 1);
    qvt_activity_free(scene.life.activity);

    pthread_mutex_lock(&tracker.lock);
    unsigned heartbeats = tracker.heartbeats;
    blocked.is_free = true;
    pthread_cond_broadcast(&tracker.changed);
    AWAIT(blocked.has_ended);
    EXPECT_EQUAL(tracker.heartbeats, heartbeats);
    EXPECT_EQUAL(asked, 1);
    pthread_mutex_unlock(&tracker.lock);
    fake_rpc_await_end();
}

static void warm_up_for_long(void *data)
{
    (void)data;
    tracker_count(&asked);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(blocked.is_free);
    pthread_mutex_unlock(&tracker.lock);
}

static void warm_up_that_never_ends_does_not_keep_the_silo(void)
{
    struct scene scene;
    prepare(&scene);
    blocked = (struct blocked){.is_free = false};
    scene.life.on_warm_up = warm_up_for_long;
    scene.life.start_timeout_ms = 1;
    scene.life.deadline_ms = 500;
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(asked == 1);
    pthread_mutex_unlock(&tracker.lock);

    qvt_silo_free(silo);
    EXPECT_EQUAL(ended, 1);
    CU_ASSERT(last.is_late);
    EXPECT_TEXT(phases, "JDS");

    pthread_mutex_lock(&tracker.lock);
    blocked.is_free = true;
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
    fake_rpc_await_end();
}

static void second_signal_ends_the_wait_for_actors(void)
{
    static const char *const ids[] = {"stuck"};
    struct scene scene;
    qvt_silo_report report;
    prepare(&scene);
    keeps = true;
    scene.life.activity = activity_with(ids, 1);
    scene.life.deactivate = deactivate;
    scene.life.deadline_ms = PATIENCE_S * 2000;
    qvt_silo *silo = start(&scene);

    qvt_silo_stop(silo); /* no signal, so it does not count */
    EXPECT_EQUAL(raise(SIGTERM), 0);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(asked == 1);
    pthread_mutex_unlock(&tracker.lock);
    virtual_time_sleep(REPEAT_MS);
    EXPECT_EQUAL(raise(SIGTERM), 0);

    qvt_silo_wait(silo, &report);
    CU_ASSERT(report.is_late);
    EXPECT_EQUAL(report.unfinished, 1);
    CU_ASSERT(report.is_unregistered);
    EXPECT_COMPARE(report.took_ms, <, PATIENCE_S * 1000);

    qvt_silo_free(silo);
    qvt_deactivation_done(kept[0], QVT_OK);
    fake_rpc_await_end();
    qvt_activity_free(scene.life.activity);
}

static void repeated_signal_does_not_end_the_wait_for_actors(void)
{
    static const char *const ids[] = {"slow"};
    struct scene scene;
    qvt_silo_report report;
    prepare(&scene);
    keeps = true;
    scene.life.activity = activity_with(ids, 1);
    scene.life.deactivate = deactivate;
    qvt_silo *silo = start(&scene);

    EXPECT_EQUAL(raise(SIGTERM), 0);
    virtual_time_sleep(REPEAT_MS - 1);
    EXPECT_EQUAL(raise(SIGINT), 0);
    virtual_time_sleep(5000);

    EXPECT_EQUAL_FATAL(qvt_silo_phase(silo), QVT_PHASE_DRAINING);
    pthread_mutex_lock(&tracker.lock);
    qvt_deactivation *slow = kept[0];
    pthread_mutex_unlock(&tracker.lock);
    qvt_deactivation_done(slow, QVT_OK);
    qvt_silo_wait(silo, &report);
    CU_ASSERT_FALSE(report.is_late);
    EXPECT_EQUAL(report.deactivated, 1);

    qvt_silo_free(silo);
    qvt_activity_free(scene.life.activity);
}

static void silo_that_never_registered_saves_its_actors(void)
{
    static const char *const ids[] = {"early"};
    struct scene scene;
    prepare(&scene);
    scene.life.activity = activity_with(ids, 1);
    scene.life.deactivate = deactivate;
    scene.life.start_timeout_ms = 20;
    tracker.register_status = QVT_UNAVAILABLE;
    qvt_silo *silo = start(&scene);
    CU_ASSERT(qvt_silo_may_activate(silo));

    qvt_silo_free(silo);
    EXPECT_TEXT(phases, "JD");
    EXPECT_EQUAL(last.deactivated, 1);
    CU_ASSERT_FALSE(last.is_late || last.is_unregistered);
    qvt_activity_free(scene.life.activity);
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static _Atomic(int64_t) warmed_up_ms;

static void note_warm_up(void *data)
{
    (void)data;
    warmed_up_ms = now_ms();
}

static void silo_that_must_be_alone_waits_for_the_lease_of_its_predecessor(void)
{
    struct scene scene;
    prepare(&scene);
    tracker.rival = "10.0.0.2";
    scene.life.lease_lost = QVT_LEASE_LOST_STOP;
    scene.life.on_warm_up = note_warm_up;
    scene.life.start_timeout_ms = 1;
    int64_t began_ms = now_ms();
    qvt_silo *silo = start(&scene);
    CU_ASSERT_FALSE(qvt_silo_may_deliver(silo));
    while (qvt_silo_phase(silo) != QVT_PHASE_ACTIVE) {
        virtual_time_sleep(10);
    }
    EXPECT_COMPARE(warmed_up_ms - began_ms, >=, TTL_MS);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(silo));
    qvt_silo_free(silo);
}

static void refused_registration_fails_the_start(void)
{
    struct scene scene;
    qvt_silo *silo = NULL;
    qvt_error error;
    prepare(&scene);
    tracker.register_status = QVT_INVALID_ARGUMENT;
    EXPECT_EQUAL(qvt_silo_start(&silo, &scene.life, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.message, "refused");
    prepare(&scene);
    scene.life.deadline_ms = 0;
    EXPECT_EQUAL(qvt_silo_start(&silo, &scene.life, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "deadline_ms");
    prepare(&scene);
    scene.life.silo = NULL;
    EXPECT_EQUAL(qvt_silo_start(&silo, &scene.life, &error), QVT_INVALID_ARGUMENT);
    EXPECT_TEXT(error.field, "silo");
}

static void start_waits_for_an_unreachable_tracker(void)
{
    struct scene scene;
    prepare(&scene);
    scene.life.start_timeout_ms = 20;
    tracker.register_status = QVT_UNAVAILABLE;
    qvt_silo *silo = start(&scene);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_JOINING);
    pthread_mutex_lock(&tracker.lock);
    tracker.register_status = QVT_OK;
    AWAIT(tracker.knows_silo);
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
}

static void lost_lease_stops_delivery_if_the_option_is_set(void)
{
    struct scene scene;
    prepare(&scene);
    scene.life.lease_lost = QVT_LEASE_LOST_STOP;
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    tracker.hold_heartbeats = true;
    AWAIT(tracker.leases_lost == 1);
    CU_ASSERT_FALSE(qvt_silo_may_deliver(silo));
    tracker.hold_heartbeats = false;
    AWAIT(tracker.leases_held == 2);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(silo));
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
}

/* The loop stands at the lock of the tracker, as it would in a process that was stopped. */
static void lease_that_is_over_stops_delivery_before_the_loop_notices(void)
{
    struct scene scene;
    prepare(&scene);
    scene.life.lease_lost = QVT_LEASE_LOST_STOP;
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(silo));
    while (qvt_silo_may_deliver(silo)) {
        virtual_time_sleep(10);
    }
    EXPECT_EQUAL(tracker.leases_lost, 0);
    AWAIT(tracker.leases_held == 2);
    EXPECT_EQUAL(tracker.leases_lost, 1);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(silo));
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
}

static void signals_belong_to_one_silo_or_to_the_application(void)
{
    struct scene scene;
    qvt_silo *second = NULL;
    qvt_error error;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    EXPECT_EQUAL(qvt_silo_start(&second, &scene.life, &error), QVT_FAILED_PRECONDITION);
    scene.life.ignores_signals = true;
    EXPECT_EQUAL_FATAL(qvt_silo_start(&second, &scene.life, &error), QVT_OK);
    qvt_silo_free(second);
    qvt_silo_free(silo);
    struct sigaction now;
    sigaction(SIGTERM, NULL, &now);
    CU_ASSERT_PTR_EQUAL(now.sa_handler, SIG_DFL);
}

static void types_of_a_library_loaded_in_an_outage_are_registered_after_it(void)
{
    static const qvt_actor_declaration declared = {.actor_type = "Late", .version = "1.2.3"};
    static const qvt_actor_declaration *const library[] = {&declared};
    struct scene scene;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    tracker.failing_versions = 1;
    pthread_mutex_unlock(&tracker.lock);
    qvt_module_add(library, library + 1);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(strcmp(tracker.versions, "DeclaredActor=7.1.0 Late=1.2.3 ") == 0);
    EXPECT_EQUAL(tracker.failing_versions, 0);
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
    qvt_module_del(library);
}

static bool has_type(const char *words)
{
    return strcmp(tracker.versions, words) == 0;
}

/* The program's own section stands for the only library that declares types. */
static void last_types_go_with_the_library_that_declared_them(void)
{
    struct scene scene;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    CU_ASSERT_TRUE(has_type("DeclaredActor=7.1.0 "));
    pthread_mutex_unlock(&tracker.lock);
    qvt_module_del(__start_qvt_actors);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(has_type(""));
    CU_ASSERT_TRUE(tracker.knows_silo);
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_ACTIVE);
    qvt_module_add(__start_qvt_actors, __stop_qvt_actors);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(has_type("DeclaredActor=7.1.0 "));
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
}

/* If the silo registered as DRAINING, nobody would undo that when the drain is cancelled. */
static void last_types_may_go_while_somebody_drains_the_silo(void)
{
    struct scene scene;
    prepare(&scene);
    qvt_silo *silo = start(&scene);
    pthread_mutex_lock(&tracker.lock);
    tracker.drain_phase = QVT_DRAIN_UNREACHABLE;
    AWAIT(tracker.is_empty);
    tracker.phases[0] = '\0';
    pthread_mutex_unlock(&tracker.lock);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_DRAINING);
    qvt_module_del(__start_qvt_actors);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(has_type(""));
    EXPECT_TEXT(tracker.phases, "0.0 "); /* status and scheduling as they are */
    pthread_mutex_unlock(&tracker.lock);
    qvt_module_add(__start_qvt_actors, __stop_qvt_actors);
    qvt_silo_free(silo);
}

static void load_a_library(void *data)
{
    qvt_module_add(data, (const qvt_actor_declaration *const *)data + 1);
}

static void types_of_a_library_loaded_in_the_warm_up_are_there_when_the_silo_is_active(void)
{
    static const qvt_actor_declaration declared = {.actor_type = "Late", .version = "1.2.3"};
    static const qvt_actor_declaration *library[] = {&declared};
    struct scene scene;
    prepare(&scene);
    scene.life.on_warm_up = load_a_library;
    scene.life.data = library;
    qvt_silo *silo = start(&scene);
    EXPECT_EQUAL(qvt_silo_phase(silo), QVT_PHASE_ACTIVE);
    pthread_mutex_lock(&tracker.lock);
    CU_ASSERT_TRUE(has_type("DeclaredActor=7.1.0 Late=1.2.3 "));
    pthread_mutex_unlock(&tracker.lock);
    qvt_silo_free(silo);
    qvt_module_del(library);
}

static atomic_uint own_signals;
static struct sigaction replaced;

static void on_own_signal(int number)
{
    atomic_fetch_add(&own_signals, 1);
    if (replaced.sa_handler != SIG_DFL) {
        replaced.sa_handler(number);
    }
}

static void set_handler(int number, void (*handler)(int number), struct sigaction *before)
{
    struct sigaction action = {.sa_handler = handler};
    sigemptyset(&action.sa_mask);
    EXPECT_EQUAL(sigaction(number, &action, before), 0);
}

static void expect_handler(int number, void (*handler)(int number))
{
    struct sigaction now;
    sigaction(number, NULL, &now);
    CU_ASSERT_TRUE(now.sa_handler == handler);
}

/* It calls the one that it replaced, so that the signal still ends the silo. */
static void handler_that_the_application_installs_later_stays(void)
{
    struct scene scene;
    prepare(&scene);
    atomic_store(&own_signals, 0);
    qvt_silo *silo = start(&scene);
    set_handler(SIGTERM, on_own_signal, &replaced);
    EXPECT_EQUAL(raise(SIGTERM), 0);
    qvt_silo_wait(silo, NULL);
    qvt_silo_free(silo);
    expect_handler(SIGTERM, on_own_signal);
    expect_handler(SIGINT, SIG_DFL);
    EXPECT_EQUAL(raise(SIGTERM), 0);
    EXPECT_EQUAL(atomic_load(&own_signals), 2);

    /* A second silo gives back what it found. */
    silo = start(&scene);
    EXPECT_EQUAL(raise(SIGTERM), 0);
    qvt_silo_free(silo);
    EXPECT_EQUAL(atomic_load(&own_signals), 2);
    expect_handler(SIGTERM, on_own_signal);
    set_handler(SIGTERM, SIG_DFL, NULL);
}

/* Frameworks save a handler and put it back later, when the silo may have ended. */
static void handler_put_back_after_the_silo_ended_passes_the_signal_on(void)
{
    struct scene scene;
    prepare(&scene);
    atomic_store(&own_signals, 0);
    replaced.sa_handler = SIG_DFL;
    set_handler(SIGTERM, on_own_signal, NULL);
    qvt_silo *silo = start(&scene);
    struct sigaction ours;
    set_handler(SIGTERM, SIG_IGN, &ours);
    qvt_silo_free(silo);
    EXPECT_EQUAL(sigaction(SIGTERM, &ours, NULL), 0);
    EXPECT_EQUAL(raise(SIGTERM), 0);
    EXPECT_EQUAL(atomic_load(&own_signals), 1);
    expect_handler(SIGTERM, on_own_signal);
    set_handler(SIGTERM, SIG_DFL, NULL);
}

/* The calling thread gets a SIGTERM that names the parent process as its sender. */
static void receive_from_another_process(void)
{
    siginfo_t info = {.si_signo = SIGTERM, .si_code = SI_QUEUE};
    info.si_pid = getppid();
    EXPECT_EQUAL(syscall(SYS_rt_tgsigqueueinfo, getpid(), syscall(SYS_gettid), SIGTERM, &info), 0);
}

static void end_with_a_repeat(void *data, const qvt_silo_report *report)
{
    (void)data, (void)report;
    receive_from_another_process();
}

static void end_with_a_later_signal(void *data, const qvt_silo_report *report)
{
    (void)data, (void)report;
    virtual_time_sleep(REPEAT_MS);
    receive_from_another_process();
}

static void end_with_an_own_signal(void *data, const qvt_silo_report *report)
{
    (void)data, (void)report;
    EXPECT_EQUAL(raise(SIGTERM), 0);
}

static void only_a_repeat_is_kept_from_the_program_during_on_end(void)
{
    static const struct {
        void (*on_end)(void *data, const qvt_silo_report *report);
        int passed_on;
    } rows[] = {{end_with_a_repeat, 0}, {end_with_a_later_signal, 1}, {end_with_an_own_signal, 1}};

    FOR_EACH_ROW(i, rows) {
        struct scene scene;
        prepare(&scene);
        scene.life.on_end = rows[i].on_end;
        atomic_store(&own_signals, 0);
        replaced.sa_handler = SIG_DFL;
        set_handler(SIGTERM, on_own_signal, NULL);
        qvt_silo *silo = start(&scene);

        EXPECT_EQUAL(raise(SIGTERM), 0);
        qvt_silo_wait(silo, NULL);
        EXPECT_EQUAL(atomic_load(&own_signals), rows[i].passed_on);
        expect_handler(SIGTERM, on_own_signal);
        expect_handler(SIGINT, SIG_DFL);

        qvt_silo_free(silo);
        set_handler(SIGTERM, SIG_DFL, NULL);
    }
}

static qvt_silo *successor;

static void start_successor(void *data, const qvt_silo_report *report)
{
    struct scene *scene = data;
    (void)report;
    scene->life.on_end = on_end;
    successor = start(scene);
}

static void silo_that_starts_during_on_end_keeps_the_signals(void)
{
    struct scene scene;
    prepare(&scene);
    scene.life.on_end = start_successor;
    scene.life.data = &scene;
    qvt_silo *silo = start(&scene);
    EXPECT_EQUAL(raise(SIGTERM), 0);
    qvt_silo_free(silo);

    EXPECT_EQUAL(raise(SIGTERM), 0);
    qvt_silo_wait(successor, NULL);
    qvt_silo_free(successor);
    EXPECT_EQUAL(ended, 1);
    expect_handler(SIGTERM, SIG_DFL);
}

static atomic_bool is_loading, is_forked;

/* Runs under the lock of the modules, and gives the other thread's fork time to come between. */
static void load_slowly(struct module_listener *listener)
{
    (void)listener;
    atomic_store(&is_loading, true);
    for (unsigned i = 0; i < 100000 && !atomic_load(&is_forked); i++) {
        (void)sched_yield();
    }
}

/* Ends after the fork: to ThreadSanitizer, a thread that ended before is one that the child forgot to join. */
static void *load(void *data)
{
    load_a_library(data);
    while (!atomic_load(&is_forked)) {
        (void)sched_yield();
    }
    return NULL;
}

static void process_forked_while_a_library_is_loaded_can_read_the_types(void)
{
    static const qvt_actor_declaration declared = {.actor_type = "Late", .version = "1.2.3"};
    static const qvt_actor_declaration *library[] = {&declared};
    struct module_listener listener = {.on_change = load_slowly}, own = {.on_change = load_slowly};
    pthread_t loading;
    int status = -1;

    modules_listen(&listener);
    EXPECT_EQUAL_FATAL(pthread_create(&loading, NULL, load, library), 0);
    while (!atomic_load(&is_loading)) {
        (void)sched_yield();
    }

    pid_t child = fork();
    if (child == 0) {
        alarm(PATIENCE_S);
        modules_listen(&own);
        _exit(0);
    }

    atomic_store(&is_forked, true);
    EXPECT_EQUAL(waitpid(child, &status, 0), child);
    EXPECT_EQUAL(status, 0);
    pthread_join(loading, NULL);
    modules_forget(&listener);
    qvt_module_del(library);
}

SUITE_MAIN("client/life", SUITE_CASE(types_of_a_library_loaded_in_an_outage_are_registered_after_it),
           SUITE_CASE(declared_types_are_registered_and_the_silo_becomes_active),
           SUITE_CASE(signal_empties_the_silo_coldest_actor_first), SUITE_CASE(concurrent_deactivations_are_limited),
           SUITE_CASE(deadline_ends_the_wait_for_a_deactivation_that_hangs),
           SUITE_CASE(superseded_silo_ends_and_writes_nothing_more), SUITE_CASE(refused_registration_fails_the_start),
           SUITE_CASE(superseded_silo_hands_back_each_actor_once),
           SUITE_CASE(silo_is_freed_though_a_deactivation_never_ends),
           SUITE_CASE(warm_up_that_never_ends_does_not_keep_the_silo),
           SUITE_CASE(deactivate_that_blocks_outlives_the_silo), SUITE_CASE(second_signal_ends_the_wait_for_actors),
           SUITE_CASE(silo_that_must_be_alone_waits_for_the_lease_of_its_predecessor),
           SUITE_CASE(start_waits_for_an_unreachable_tracker),
           SUITE_CASE(lost_lease_stops_delivery_if_the_option_is_set),
           SUITE_CASE(lease_that_is_over_stops_delivery_before_the_loop_notices),
           SUITE_CASE(signals_belong_to_one_silo_or_to_the_application),
           SUITE_CASE(last_types_go_with_the_library_that_declared_them),
           SUITE_CASE(last_types_may_go_while_somebody_drains_the_silo),
           SUITE_CASE(types_of_a_library_loaded_in_the_warm_up_are_there_when_the_silo_is_active),
           SUITE_CASE(process_forked_while_a_library_is_loaded_can_read_the_types),
           SUITE_CASE(handler_that_the_application_installs_later_stays),
           SUITE_CASE(handler_put_back_after_the_silo_ended_passes_the_signal_on),
           SUITE_CASE(repeated_signal_does_not_end_the_wait_for_actors),
           SUITE_CASE(silo_that_never_registered_saves_its_actors),
           SUITE_CASE(only_a_repeat_is_kept_from_the_program_during_on_end),
           SUITE_CASE(silo_that_starts_during_on_end_keeps_the_signals))
