/* The thread that calls the application for a silo: on_warm_up, on_progress, deactivate and on_end.
 *
 * The silo's thread gives it one task at a time. To empty the silo, it lists the actors, the least active first, and
 * asks the application to deactivate a few at a time. It repeats this until a list has no new actor.
 *
 * A callback may never return. So the silo's thread waits only until its deadline, and then gives up. After that, the
 * callback thread begins no callback, and the silo's thread makes the remaining ones. If the callback thread is still
 * stuck when the application frees the silo, it takes the silo over and frees it later.
 *
 * A callback runs with the signal mask of the thread that started the silo. With the library's mask, a child process of
 * the callback would survive SIGTERM, and a profiler would get no samples. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/thread.h"
#include "client/lib/core/client.h"
#include "client/lib/core/fork_log.h"
#include "client/lib/host/life/life.h"

static qvt_silo_report read_report(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    qvt_silo_report report = silo->report;
    pthread_mutex_unlock(&silo->lock);
    report.phase = qvt_silo_phase(silo);
    return report;
}

/* --- the application's callbacks --- */

/* Calls on_progress or on_end with the report as it is. The callback may be NULL. */
static void call_with_report(struct qvt_silo *silo, void (*callback)(void *data, const qvt_silo_report *report))
{
    if (callback == NULL) {
        return;
    }

    const qvt_silo_report report = read_report(silo);
    sigset_t before;
    thread_set_mask(&silo->program_mask, &before);
    callback(silo->options.data, &report);
    thread_set_mask(&before, NULL);
}

static void call_warm_up(struct qvt_silo *silo)
{
    if (silo->options.on_warm_up == NULL) {
        return;
    }

    sigset_t before;
    thread_set_mask(&silo->program_mask, &before);
    silo->options.on_warm_up(silo->options.data);
    thread_set_mask(&before, NULL);
}

static void call_deactivate(struct qvt_silo *silo, const qvt_actor_activity *actor, qvt_deactivation *deactivation)
{
    sigset_t before;
    thread_set_mask(&silo->program_mask, &before);
    silo->options.deactivate(silo->options.data, actor, deactivation);
    thread_set_mask(&before, NULL);
}

/* --- deactivating actors --- */

/* Freed with the silo. The actor's texts are in the key, so that they live as long. */
struct qvt_deactivation {
    struct qvt_silo *silo;
    qvt_actor_activity actor;
    struct running_save save;
    bool is_done;
    char key[]; /* the length of the type, a blank, type, id; then the type again */
};

qvt_deactivation_reason qvt_deactivation_why(const qvt_deactivation *deactivation)
{
    return atomic_load(&deactivation->silo->is_superseded) ? QVT_DEACTIVATION_SUPERSEDED : QVT_DEACTIVATION_STOPPED;
}

void qvt_deactivation_done(qvt_deactivation *deactivation, qvt_status status)
{
    struct qvt_silo *silo = deactivation->silo;
    if (!client_takes_reports(silo->client)) {
        return;
    }
    facts_end_save(&silo->client->facts, &deactivation->save, status != QVT_OK);

    pthread_mutex_lock(&silo->lock);
    QVT_ASSERT(!deactivation->is_done);
    deactivation->is_done = true;
    if (status == QVT_OK) {
        silo->report.deactivated++;
    } else {
        silo->report.failed++;
    }
    silo->report.unfinished--;
    silo->under_way--;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

static const char *deactivation_key(const void *item)
{
    return ((const qvt_deactivation *)item)->key;
}

/* NULL: the actor was asked before, or memory is out. In the second case, the next list has the actor again. */
static qvt_deactivation *new_deactivation(struct qvt_silo *silo, const qvt_actor_activity *actor)
{
    size_t type_size = strlen(actor->actor_type) + 1;
    size_t key_size = sizeof "18446744073709551615 " + type_size + strlen(actor->actor_id);
    qvt_deactivation *deactivation = malloc(sizeof *deactivation + key_size + type_size);
    if (deactivation == NULL) {
        return NULL;
    }

    *deactivation = (qvt_deactivation){.silo = silo, .actor = *actor};
    int len = snprintf(deactivation->key, key_size, "%zu %s%s", type_size, actor->actor_type, actor->actor_id);
    deactivation->actor.actor_id = deactivation->key + (size_t)len - strlen(actor->actor_id);
    deactivation->actor.actor_type = memcpy(deactivation->key + key_size, actor->actor_type, type_size);

    if (table_find_named(&silo->asked, deactivation_key, deactivation->key) != NULL ||
        table_add_named(&silo->asked, deactivation->key, deactivation) != QVT_OK) {
        free(deactivation);
        return NULL;
    }
    return deactivation;
}

/* The caller holds the lock. */
static bool is_over(const struct qvt_silo *silo)
{
    return silo->has_given_up || silo->is_called_off;
}

/* Waits until fewer than `most` deactivations are under way. False: the silo has given up, or the drain is called off.
 * The caller holds the lock. */
static bool wait_for_room(struct qvt_silo *silo, unsigned most)
{
    while (silo->under_way >= most && !is_over(silo)) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    return !is_over(silo);
}

/* This function and the next one return whether the callback may begin. They decide under the lock, so no callback
 * begins after the silo's thread has given up. */
static bool begin_deactivation(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool begins = wait_for_room(silo, silo->options.deactivations_at_once);
    if (begins) {
        silo->report.actors++;
        silo->report.unfinished++;
        silo->under_way++;
    }
    pthread_mutex_unlock(&silo->lock);
    return begins;
}

static bool begin_progress(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool begins = !silo->has_given_up;
    silo->is_in_progress_callback = begins;
    pthread_mutex_unlock(&silo->lock);
    return begins;
}

static void end_progress(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    silo->is_in_progress_callback = false;
    pthread_cond_broadcast(&silo->changed);
    pthread_mutex_unlock(&silo->lock);
}

/* Asks the application to deactivate the actor. False: the silo has given up, or the drain is called off. */
static bool ask(struct qvt_silo *silo, const qvt_actor_activity *actor)
{
    qvt_deactivation *deactivation = new_deactivation(silo, actor);
    if (deactivation == NULL) {
        return true;
    }
    if (!begin_deactivation(silo)) {
        table_remove_named(&silo->asked, deactivation->key, deactivation);
        free(deactivation);
        return false;
    }

    facts_begin_save(&silo->client->facts, &deactivation->save, deactivation->actor.actor_type);
    call_deactivate(silo, &deactivation->actor, deactivation);

    if (!begin_progress(silo)) {
        return false;
    }
    call_with_report(silo, silo->options.on_progress);
    end_progress(silo);
    return true;
}

/* Deactivates the actors that were not asked before, and waits for them. False: as for ask. */
static bool deactivate_remaining_actors(struct qvt_silo *silo, const qvt_activity_list *list)
{
    for (size_t i = 0; i < qvt_activity_list_count(list); i++) {
        if (!ask(silo, qvt_activity_list_actor(list, i))) {
            return false;
        }
    }

    pthread_mutex_lock(&silo->lock);
    bool goes_on = wait_for_room(silo, 1);
    pthread_mutex_unlock(&silo->lock);
    return goes_on;
}

/* Deactivates actors until none is left or the silo gives up. Actors that appear meanwhile come with the next list. */
static void empty_silo(struct qvt_silo *silo)
{
    bool goes_on = silo->options.deactivate != NULL && silo->options.activity != NULL;
    while (goes_on) {
        qvt_activity_list *list;
        if (qvt_activity_list_new(&list, silo->options.activity) != QVT_OK) {
            break;
        }
        size_t asked = silo->asked.count;
        goes_on = deactivate_remaining_actors(silo, list) && silo->asked.count > asked;
        qvt_activity_list_free(list);
    }
}

void callback_thread_forget_actors(struct qvt_silo *silo)
{
    table_release_all(&silo->asked, free);
}

/* Waits until no deactivation is under way, and forgets which actors were deactivated. Does nothing if the silo leaves
 * before. */
static void return_to_work(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    while (silo->under_way > 0 && !silo->has_given_up && !silo->is_leaving) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }

    const bool returns = silo->under_way == 0 && !silo->is_leaving;
    if (returns) {
        silo->report = (qvt_silo_report){.actors = 0};
    }
    pthread_mutex_unlock(&silo->lock);

    if (returns) {
        callback_thread_forget_actors(silo);
    }
}

/* --- tasks --- */

static void carry_out(struct qvt_silo *silo, enum callback_task task)
{
    if (task == TASK_WARM_UP) {
        call_warm_up(silo);
    } else if (task == TASK_PROGRESS) {
        call_with_report(silo, silo->options.on_progress);
    } else if (task == TASK_EMPTY) {
        empty_silo(silo);
    } else if (task == TASK_RETURN) {
        return_to_work(silo);
    } else if (task == TASK_END) {
        call_with_report(silo, silo->options.on_end);
    }
}

static void *work(void *data)
{
    struct qvt_silo *silo = data;
    pthread_mutex_lock(&silo->lock);
    while (!silo->has_given_up) {
        if (silo->task == TASK_NONE) {
            pthread_cond_wait(&silo->changed, &silo->lock);
            continue;
        }

        enum callback_task task = silo->task;
        pthread_mutex_unlock(&silo->lock);
        carry_out(silo, task);
        pthread_mutex_lock(&silo->lock);
        silo->task = TASK_NONE;
        sem_post(&silo->wake);
    }

    while (silo->under_way > 0) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    bool is_owner = silo->is_abandoned;
    pthread_mutex_unlock(&silo->lock);

    if (is_owner) {
        life_destroy(silo);
    }
    return NULL;
}

qvt_status callback_thread_start(struct qvt_silo *silo)
{
    silo->has_callback_thread = thread_start(&silo->callback_thread, work, silo);
    return silo->has_callback_thread ? QVT_OK : QVT_UNAVAILABLE;
}

bool callback_thread_begin(struct qvt_silo *silo, enum callback_task task)
{
    pthread_mutex_lock(&silo->lock);
    bool begins = !silo->has_given_up;
    if (begins) {
        silo->task = task;
        pthread_cond_broadcast(&silo->changed);
    }
    pthread_mutex_unlock(&silo->lock);
    return begins;
}

bool callback_thread_is_idle(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_done = silo->task == TASK_NONE;
    pthread_mutex_unlock(&silo->lock);
    return is_done;
}

void callback_thread_do(struct qvt_silo *silo, enum callback_task task)
{
    if (!callback_thread_begin(silo, task)) {
        carry_out(silo, task);
        return;
    }

    while (!callback_thread_is_idle(silo)) {
        (void)sem_wait(&silo->wake);
    }
}

/* Waits for an on_progress that is under way, so that no other callback runs at the same time. */
void callback_thread_give_up(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    silo->has_given_up = true;
    pthread_cond_broadcast(&silo->changed);
    while (silo->is_in_progress_callback) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    pthread_mutex_unlock(&silo->lock);
}

/* The caller holds the lock. */
static bool has_unfinished(const struct qvt_silo *silo)
{
    return silo->under_way > 0 || silo->task != TASK_NONE;
}

bool callback_thread_is_stuck(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_stuck = has_unfinished(silo);
    pthread_mutex_unlock(&silo->lock);
    return is_stuck;
}

bool callback_thread_take_silo(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_left = has_unfinished(silo);
    silo->is_abandoned = is_left;
    if (is_left) {
        pthread_detach(silo->callback_thread);
    }
    pthread_mutex_unlock(&silo->lock);
    return is_left;
}

void callback_thread_end(struct qvt_silo *silo)
{
    if (silo->has_callback_thread) {
        callback_thread_give_up(silo);
        pthread_join(silo->callback_thread, NULL);
    }
}
