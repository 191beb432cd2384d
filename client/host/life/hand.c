#include "base/check.h"
#include "client/host/life/life.h"

/* The hand is the thread that calls the application. A callback may never return, so the silo's thread gives it a task and
 * waits only as long as it wants to. Then it gives up: the hand begins no callback any more, and the silo's thread calls what
 * is left. If the hand is still stuck when the silo is freed, the silo belongs to the hand, which frees it in the end. */

static qvt_silo_report read_report(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    qvt_silo_report report = silo->report;
    pthread_mutex_unlock(&silo->lock);
    report.phase = qvt_silo_phase(silo);
    return report;
}

void life_tell(struct qvt_silo *silo)
{
    if (silo->options.on_progress != NULL) {
        qvt_silo_report report = read_report(silo);
        silo->options.on_progress(silo->options.data, &report);
    }
}

static void carry_out(struct qvt_silo *silo, enum life_task task)
{
    const qvt_life_options *options = &silo->options;
    if (task == LIFE_WARM_UP && options->on_warm_up != NULL) {
        options->on_warm_up(options->data);
    } else if (task == LIFE_TELL) {
        life_tell(silo);
    } else if (task == LIFE_EMPTY) {
        life_empty(silo);
    } else if (task == LIFE_RETURN) {
        life_return(silo);
    } else if (task == LIFE_END && options->on_end != NULL) {
        qvt_silo_report report = read_report(silo);
        options->on_end(options->data, &report);
    }
}

static void *work(void *data)
{
    struct qvt_silo *silo = data;
    pthread_mutex_lock(&silo->lock);
    while (!silo->has_given_up) {
        if (silo->task == LIFE_NOTHING) {
            pthread_cond_wait(&silo->changed, &silo->lock);
            continue;
        }
        enum life_task task = silo->task;
        pthread_mutex_unlock(&silo->lock);
        carry_out(silo, task);
        pthread_mutex_lock(&silo->lock);
        silo->task = LIFE_NOTHING;
        sem_post(&silo->wake);
    }
    while (silo->under_way > 0) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    bool is_owner = silo->is_left_to_hand;
    pthread_mutex_unlock(&silo->lock);
    if (is_owner) {
        life_destroy(silo);
    }
    return NULL;
}

qvt_status life_start_hand(struct qvt_silo *silo)
{
    silo->has_hand = pthread_create(&silo->hand, NULL, work, silo) == 0;
    return silo->has_hand ? QVT_OK : QVT_UNAVAILABLE;
}

bool life_begin(struct qvt_silo *silo, enum life_task task)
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

bool life_is_done(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_done = silo->task == LIFE_NOTHING;
    pthread_mutex_unlock(&silo->lock);
    return is_done;
}

void life_do(struct qvt_silo *silo, enum life_task task)
{
    if (!life_begin(silo, task)) {
        carry_out(silo, task);
        return;
    }
    while (!life_is_done(silo)) {
        (void)sem_wait(&silo->wake);
    }
}

/* Waits for an on_progress that is under way, so that nothing is called beside it. */
void life_give_up(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    silo->has_given_up = true;
    pthread_cond_broadcast(&silo->changed);
    while (silo->is_telling) {
        pthread_cond_wait(&silo->changed, &silo->lock);
    }
    pthread_mutex_unlock(&silo->lock);
}

/* With the lock. */
static bool has_unfinished(const struct qvt_silo *silo)
{
    return silo->under_way > 0 || silo->task != LIFE_NOTHING;
}

bool life_is_stuck(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_stuck = has_unfinished(silo);
    pthread_mutex_unlock(&silo->lock);
    return is_stuck;
}

bool life_leave_to_hand(struct qvt_silo *silo)
{
    pthread_mutex_lock(&silo->lock);
    bool is_left = has_unfinished(silo);
    silo->is_left_to_hand = is_left;
    if (is_left) {
        pthread_detach(silo->hand);
    }
    pthread_mutex_unlock(&silo->lock);
    return is_left;
}

void life_end_hand(struct qvt_silo *silo)
{
    if (silo->has_hand) {
        life_give_up(silo);
        pthread_join(silo->hand, NULL);
    }
}
