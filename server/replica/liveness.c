/* Keeps a pulse for every living silo: changes make and end them, signs of life renew them. */
#include "server/record/silo_view.h"
#include "server/replica/replica_state.h"

const struct registry_silo *replica_find_silo(const struct replica *replica, const struct pulse *pulse)
{
    const struct registry_silo *silo = registry_silo(replica->registry, pulse_id(pulse));
    return silo != NULL && silo->incarnation == pulse->incarnation && silo->status != PLACEMENT_DEAD ? silo : NULL;
}

struct pulse *replica_find_living(const struct replica *replica, uint64_t incarnation)
{
    struct pulse *pulse = pulses_find(&replica->pulses, incarnation);
    return pulse != NULL && replica_find_silo(replica, pulse) != NULL ? pulse : NULL;
}

void replica_refresh(struct replica *replica, struct pulse *pulse)
{
    if (!pulse->assumed && !store_is_shared(replica->store)) {
        return; /* every renewal came here */
    }
    uint32_t remaining_ms = store_lease_remaining_ms(replica->log, pulse->incarnation);
    if (remaining_ms > 0 && remaining_ms <= pulse->ttl_ms) {
        int64_t ago_us = ((int64_t)pulse->ttl_ms - remaining_ms) * 1000;
        pulse_learn(&replica->pulses, pulse, replica_now_us(replica) - ago_us);
    }
}

/* ---- following changes ---- */

static void want_as_marked(struct pulse *pulse, const struct registry_silo *silo)
{
    pulse->marks[MARK_SUSPECT].wanted = silo->suspect;
    pulse->marks[MARK_UNHEALTHY].wanted = silo->unhealthy;
}

/* NULL: out of memory. */
static struct pulse *ensure_pulse(struct replica *replica, const struct registry_silo *silo, int64_t now_us)
{
    struct pulse *pulse = pulses_find(&replica->pulses, silo->incarnation);
    if (pulse == NULL &&
        pulses_add(&replica->pulses, silo->incarnation, silo->id, silo->lease_ttl_ms, now_us, &pulse) == QVT_OK) {
        want_as_marked(pulse, silo);
    }
    return pulse;
}

static bool lives(const struct registry_silo *silo)
{
    return silo != NULL && silo->status != PLACEMENT_DEAD;
}

/* The pulse of the living silo `now`, of which `before` is the record until this change. NULL: out of memory. */
static struct pulse *follow_pulse(struct replica *replica, const struct registry_silo *before,
                                  const struct registry_silo *now, int64_t now_us)
{
    bool is_superseded = lives(before) && before->incarnation != now->incarnation;
    struct pulse *pulse = is_superseded ? pulses_find(&replica->pulses, before->incarnation) : NULL;
    if (pulse == NULL) {
        return ensure_pulse(replica, now, now_us);
    }
    pulses_renew(&replica->pulses, pulse, now->incarnation, now->id, now->lease_ttl_ms, now_us);
    want_as_marked(pulse, now);
    return pulse;
}

void replica_end_lease(struct replica *replica, const struct pulse *pulse)
{
    if (!store_is_shared(replica->store)) {
        store_drop(replica->log, &pulse->incarnation, 1);
    }
}

static void end_pulse(struct replica *replica, const struct change *change, const struct registry_silo *before)
{
    struct pulse *pulse = lives(before) ? pulses_find(&replica->pulses, before->incarnation) : NULL;
    if (pulse != NULL && change->event == CHANGE_SILO_EXPIRED) {
        replica_note_expired(replica, pulse);
    }
    if (pulse != NULL && change->event == CHANGE_CLUSTER_DELETED) {
        replica_end_lease(replica, pulse);
    }
    if (pulse != NULL) {
        pulses_remove(&replica->pulses, pulse);
    }
}

void replica_note_silo(void *data, const struct change *change, const struct registry_silo *before,
                       const struct registry_silo *now)
{
    struct replica *replica = data;
    int64_t now_us = replica_now_us(replica);
    planner_note_silo(replica, before, now);
    if (!lives(now)) {
        end_pulse(replica, change, before);
        return;
    }
    struct pulse *pulse = follow_pulse(replica, before, now, now_us);
    if (pulse == NULL) {
        /* A living silo without pulse would never expire. */
        replica_reload(replica);
        return;
    }
    pulse->ttl_ms = now->lease_ttl_ms;
    pulse->leaving = now->status == PLACEMENT_SHUTTING_DOWN;
    if (change->event == CHANGE_SILO_REGISTERED && now->image == change->puts[0]) {
        replica_note_registered(replica, now->id);
        pulse->heard_here = false;
        pulse_hear(&replica->pulses, pulse, now_us, store_wall_us(replica->store));
    }
}

void replica_note_before(struct replica *replica, const struct change *change)
{
    if (change->event == CHANGE_SILO_EXPIRED && !registry_counts(replica->registry)->expiry_paused) {
        /* A replica that is always slower than another never judges lapsed leases itself. */
        replica_forget_old_lapses(replica);
    }
}

void replica_note_after(struct replica *replica, const struct change *change)
{
    if (change->event == CHANGE_EXPIRY_PAUSED) {
        replica_begin_pause(replica);
    } else if (change->event == CHANGE_EXPIRY_RESUMED) {
        replica_end_pause(replica);
    }
    planner_note_change(replica, change);
    replica_arm_purge(replica);
}

/* As the record says it: who came within the window is not expected. A clock that was set back says nothing. */
static int64_t begun_us(const struct replica *replica, const struct registry_silo *silo)
{
    int64_t age_us = store_wall_us(replica->store) - silo->registered_at_us;
    return age_us < 0 ? INT64_MIN : replica_now_us(replica) - age_us;
}

qvt_status replica_load_pulses(struct replica *replica)
{
    pulses_deinit(&replica->pulses);
    replica->preserve.members = 0;
    const struct registry_silo *silo = registry_silo_after(replica->registry, qvt_slice_make(NULL, 0));
    for (; silo != NULL; silo = registry_silo_next(silo)) {
        if (silo->status == PLACEMENT_DEAD) {
            continue;
        }
        struct pulse *pulse = ensure_pulse(replica, silo, replica_now_us(replica));
        if (pulse == NULL) {
            return QVT_NO_MEMORY;
        }
        pulse->begun_us = begun_us(replica, silo);
        pulse->leaving = silo->status == PLACEMENT_SHUTTING_DOWN;
        pulse->member = !pulse->leaving;
        replica->preserve.members += pulse->member ? 1u : 0u;
    }
    replica_resume_pause(replica);
    return QVT_OK;
}

/* ---- signs of life ---- */

void replica_hear(struct replica *replica, const struct registry_silo *silo, const struct report *report)
{
    int64_t now_us = replica_now_us(replica);
    struct pulse *pulse = ensure_pulse(replica, silo, now_us);
    if (pulse == NULL) {
        return;
    }
    pulse->heard_here = true;
    pulse_hear(&replica->pulses, pulse, now_us, store_wall_us(replica->store));
    if (report->health.known) {
        pulse->report.health = report->health;
    }
    if (report->activity.base.descriptor != NULL) {
        pulse->report.activity = report->activity;
    }
    replica_judge_heard(replica, pulse, silo);
}

void replica_assume_heard(struct replica *replica)
{
    size_t cursor = 0;
    struct pulse *pulse;
    while ((pulse = table_next(&replica->pulses.table, &cursor)) != NULL) {
        pulse_assume(&replica->pulses, pulse, replica_now_us(replica));
    }
}

static void on_renewed_again(void *data, qvt_status status, uint32_t remaining_ms)
{
    (void)data;
    (void)status;
    (void)remaining_ms;
}

void replica_hear_again(struct replica *replica, const struct registry_silo *silo)
{
    static const struct report nothing = {.health = {.known = false}};
    struct store_lease lease = {silo->incarnation, silo->lease_ttl_ms};
    store_renew(replica->log, &lease, on_renewed_again, NULL);
    replica_hear(replica, silo, &nothing);
}
