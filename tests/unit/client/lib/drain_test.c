/* A silo that somebody else drains: it empties itself, stays registered, and goes back to work if the drain is cancelled. */
#include <stdio.h>
#include <string.h>

#include "qvt/life.h"
#include "tests/support/suite.h"
#include "tests/unit/client/lib/tracker.h"
#include "tests/unit/client/lib/virtual_time.h"
#include "tests/unit/client/lib/watch_answers.h"

enum { ACTORS = 3 };

/* What the callbacks were told; under the tracker's lock. */
static char order[256], phases[64], drains[64];
static qvt_deactivation *kept[8];
static unsigned kept_count;
static bool keeps;

static void on_progress(void *data, const qvt_silo_report *report)
{
    static const char letters[] = "AJDSE";
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    size_t len = strlen(phases);
    if (len == 0 || phases[len - 1] != letters[report->phase]) {
        phases[len] = letters[report->phase];
        phases[len + 1] = '\0';
    }
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
}

static void on_drain(void *data, qvt_drain_phase phase, uint32_t left_ms)
{
    (void)data;
    (void)left_ms;
    pthread_mutex_lock(&tracker.lock);
    size_t len = strlen(drains);
    snprintf(drains + len, sizeof drains - len, "%d", (int)phase);
    pthread_mutex_unlock(&tracker.lock);
}

static void deactivate(void *data, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    (void)data;
    pthread_mutex_lock(&tracker.lock);
    size_t len = strlen(order);
    snprintf(order + len, sizeof order - len, "%s ", actor->actor_id);
    bool is_kept = keeps;
    if (is_kept) {
        kept[kept_count++] = deactivation;
    }
    pthread_cond_broadcast(&tracker.changed);
    pthread_mutex_unlock(&tracker.lock);
    if (!is_kept) {
        qvt_deactivation_done(deactivation, QVT_OK);
    }
}

struct scene {
    qvt_activity *activity;
    qvt_actor *actors[ACTORS];
    qvt_silo *silo;
};

static void begin(struct scene *scene, bool keeps_actors)
{
    qvt_client_options client = QVT_CLIENT_OPTIONS_INIT;
    qvt_silo_options silo = a_silo();
    qvt_life_options life = QVT_LIFE_OPTIONS_INIT;
    tracker_prepare(&client);
    order[0] = phases[0] = drains[0] = '\0';
    kept_count = 0;
    keeps = keeps_actors;
    EXPECT_EQUAL_FATAL(qvt_activity_new(&scene->activity, NULL), QVT_OK);
    for (unsigned i = 0; i < ACTORS; i++) {
        char id[8];
        snprintf(id, sizeof id, "%u", i);
        EXPECT_EQUAL_FATAL(qvt_activity_actor(&scene->actors[i], scene->activity, "Order", id), QVT_OK);
        for (unsigned busy = 0; busy < i; busy++) {
            qvt_actor_enqueued(scene->actors[i]);
        }
    }
    client.on_drain = on_drain;
    life.client = &client;
    life.silo = &silo;
    life.activity = scene->activity;
    life.deactivate = deactivate;
    life.deactivations_at_once = 2;
    life.on_progress = on_progress;
    EXPECT_EQUAL_FATAL(qvt_silo_start(&scene->silo, &life, NULL), QVT_OK);
}

static void end(struct scene *scene)
{
    qvt_silo_free(scene->silo);
    for (unsigned i = 0; i < ACTORS; i++) {
        qvt_actor_release(scene->actors[i]);
    }
    qvt_activity_free(scene->activity);
}

static void tell(qvt_drain_phase phase)
{
    pthread_mutex_lock(&tracker.lock);
    tracker.drain_phase = phase;
    unsigned heartbeats = tracker.heartbeats;
    AWAIT(tracker.heartbeats > heartbeats + 1); /* the answer to the first one was read before the second one */
    pthread_mutex_unlock(&tracker.lock);
}

/* Lets the application finish what it was asked for. */
static void finish_kept(void)
{
    pthread_mutex_lock(&tracker.lock);
    keeps = false;
    unsigned count = kept_count;
    kept_count = 0;
    pthread_mutex_unlock(&tracker.lock);
    for (unsigned i = 0; i < count; i++) {
        qvt_deactivation_done(kept[i], QVT_OK);
    }
}

static void await_text(const char *text, const char *expected)
{
    pthread_mutex_lock(&tracker.lock);
    AWAIT(strcmp(text, expected) == 0);
    pthread_mutex_unlock(&tracker.lock);
}

static void drained_silo_empties_itself_and_stays_registered(void)
{
    struct scene scene;
    begin(&scene, false);

    tell(QVT_DRAIN_ANNOUNCED);
    EXPECT_EQUAL(qvt_silo_phase(scene.silo), QVT_PHASE_ACTIVE);
    CU_ASSERT_TRUE(qvt_silo_may_activate(scene.silo));

    tell(QVT_DRAIN_UNREACHABLE);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.is_empty);
    EXPECT_TEXT(order, "0 1 2 ");
    EXPECT_TEXT(drains, "23");
    EXPECT_EQUAL(tracker.unregisters, 0);
    pthread_mutex_unlock(&tracker.lock);

    EXPECT_EQUAL(qvt_silo_phase(scene.silo), QVT_PHASE_DRAINING);
    CU_ASSERT_TRUE(qvt_silo_may_deliver(scene.silo));
    CU_ASSERT_FALSE(qvt_silo_may_activate(scene.silo));

    tell(QVT_DRAIN_EMPTY);
    end(&scene);
    EXPECT_TEXT(order, "0 1 2 ");
    EXPECT_TEXT(phases, "JADS");
    EXPECT_EQUAL(tracker.unregisters, 1);
}

static void cancelled_drain_makes_the_silo_active_again(void)
{
    struct scene scene;
    begin(&scene, true);

    tell(QVT_DRAIN_UNREACHABLE);
    await_text(order, "0 1 ");

    tell(QVT_DRAIN_NONE);
    EXPECT_EQUAL(qvt_silo_phase(scene.silo), QVT_PHASE_DRAINING); /* two actors are still being saved */
    finish_kept();
    await_text(phases, "JADA");
    CU_ASSERT_TRUE(qvt_silo_may_activate(scene.silo));
    EXPECT_TEXT(order, "0 1 ");

    tell(QVT_DRAIN_UNREACHABLE);
    await_text(order, "0 1 0 1 2 ");
    pthread_mutex_lock(&tracker.lock);
    AWAIT(tracker.is_empty);
    tracker.drain_phase = QVT_DRAIN_NONE;
    AWAIT(!tracker.is_empty);
    pthread_mutex_unlock(&tracker.lock);

    await_text(phases, "JADADA");
    end(&scene);
    EXPECT_TEXT(order, "0 1 0 1 2 0 1 2 ");
}

static void silo_that_is_stopped_while_it_drains_saves_its_actors_and_unregisters(void)
{
    struct scene scene;
    qvt_silo_report report;
    begin(&scene, true);
    tell(QVT_DRAIN_EMPTYING);
    await_text(order, "0 1 ");

    qvt_silo_stop(scene.silo);
    finish_kept();
    qvt_silo_wait(scene.silo, &report);

    EXPECT_TEXT(order, "0 1 2 ");
    EXPECT_EQUAL(report.actors, ACTORS);
    EXPECT_EQUAL(report.deactivated, ACTORS);
    CU_ASSERT(report.is_unregistered);
    CU_ASSERT_FALSE(report.is_late);
    end(&scene);
}

static void silo_that_is_stopped_after_a_cancelled_drain_saves_the_remaining_actors(void)
{
    struct scene scene;
    qvt_silo_report report;
    begin(&scene, true);
    tell(QVT_DRAIN_UNREACHABLE);
    await_text(order, "0 1 ");

    tell(QVT_DRAIN_NONE);
    qvt_silo_stop(scene.silo);
    pthread_mutex_lock(&tracker.lock);
    AWAIT(strstr(tracker.phases, "2.4") != NULL); /* the silo leaves */
    pthread_mutex_unlock(&tracker.lock);

    finish_kept();
    qvt_silo_wait(scene.silo, &report);
    EXPECT_TEXT(order, "0 1 2 ");
    EXPECT_EQUAL(report.deactivated, ACTORS);
    CU_ASSERT(report.is_unregistered);
    CU_ASSERT_FALSE(report.is_late);
    end(&scene);
}

/* ---- the last silo of a version calls itself ---- */

static void serve_watch(struct fake_call *call)
{
    if (call->is_first) {
        answer_watch_reset(&call->answer, STORE_ID, 5);
        answer_watch_draining_self(&call->more[0], "1.0.0");
        answer_watch_end(&call->more[1], STORE_ID, 5);
    }
}

/* Begins a call of the silo to itself. A pick with `explain` is never prepared, so it takes another way. */
static qvt_find_result *pick_self(const struct scene *scene, bool explain)
{
    qvt_find_request request = QVT_FIND_REQUEST_INIT;
    request.actor_type = "Order";
    request.version = "1.0.0";
    request.explain = explain;

    qvt_find_result *call = NULL;
    EXPECT_EQUAL_FATAL(qvt_client_pick(&call, qvt_silo_client(scene->silo), &request, NULL), QVT_OK);
    EXPECT_EQUAL(qvt_find_result_count(call), 1);
    return call;
}

static void begin_as_last_silo(struct scene *scene)
{
    begin(scene, false);
    pthread_mutex_lock(&tracker.lock);
    tracker.serve_watch = serve_watch;
    tracker.are_all_draining = true;
    pthread_mutex_unlock(&tracker.lock);

    qvt_find_result_free(pick_self(scene, false));
    tell(QVT_DRAIN_ANNOUNCED);
}

static void call_to_itself_is_served_before_the_silo_empties(void)
{
    for (int explain = 0; explain <= 1; explain++) {
        struct scene scene;
        begin_as_last_silo(&scene);
        qvt_find_result *call = pick_self(&scene, explain);

        tell(QVT_DRAIN_UNREACHABLE);
        virtual_time_sleep(700);
        CU_ASSERT_TRUE(qvt_silo_may_activate(scene.silo));
        EXPECT_EQUAL(qvt_silo_phase(scene.silo), QVT_PHASE_ACTIVE);

        qvt_find_result_free(call);
        CU_ASSERT_FALSE(qvt_silo_may_activate(scene.silo));
        await_text(order, "0 1 2 ");
        end(&scene);
    }
}

static void work_under_way_may_call_the_silo_after_it_refuses_new_work(void)
{
    struct scene scene;
    begin_as_last_silo(&scene);
    tell(QVT_DRAIN_UNREACHABLE);
    CU_ASSERT_FALSE(qvt_silo_may_activate(scene.silo));

    for (int i = 0; i < 3; i++) {
        qvt_find_result *call = pick_self(&scene, false);
        CU_ASSERT_TRUE(qvt_silo_may_activate(scene.silo));
        qvt_find_result_free(call);
        virtual_time_sleep(300);
    }
    end(&scene);
}

static void call_that_never_ends_does_not_hold_the_drain(void)
{
    struct scene scene;
    begin_as_last_silo(&scene);
    qvt_find_result *call = pick_self(&scene, false);

    tell(QVT_DRAIN_UNREACHABLE);
    await_text(order, "0 1 2 ");
    CU_ASSERT_FALSE(qvt_silo_may_activate(scene.silo));

    end(&scene);
    qvt_find_result_free(call);
}

static void drain_that_is_cancelled_during_a_call_deactivates_no_actor(void)
{
    struct scene scene;
    begin_as_last_silo(&scene);
    qvt_find_result *call = pick_self(&scene, false);

    tell(QVT_DRAIN_UNREACHABLE);
    tell(QVT_DRAIN_NONE);
    qvt_find_result_free(call);

    CU_ASSERT_TRUE(qvt_silo_may_activate(scene.silo));
    end(&scene);
    EXPECT_TEXT(phases, "JADS");
}

SUITE_MAIN("client/drain", SUITE_CASE(drained_silo_empties_itself_and_stays_registered),
           SUITE_CASE(cancelled_drain_makes_the_silo_active_again),
           SUITE_CASE(silo_that_is_stopped_while_it_drains_saves_its_actors_and_unregisters),
           SUITE_CASE(silo_that_is_stopped_after_a_cancelled_drain_saves_the_remaining_actors),
           SUITE_CASE(call_to_itself_is_served_before_the_silo_empties),
           SUITE_CASE(work_under_way_may_call_the_silo_after_it_refuses_new_work),
           SUITE_CASE(call_that_never_ends_does_not_hold_the_drain),
           SUITE_CASE(drain_that_is_cancelled_during_a_call_deactivates_no_actor))
