#include "server/replica/live_silo.h"

#include <stdlib.h>

#include "base/check.h"
#include "server/record/silo_view.h"
#include "server/replica/replica_state.h"

/* ---- the table of live silos ---- */

void pulses_init(struct pulses *pulses, uint32_t suspect_missed, bool shared)
{
    *pulses = (struct pulses){.table = {NULL, 0, 0}, .suspect_missed = suspect_missed, .shared = shared};
    for (size_t i = 0; i < MARK_COUNT; i++) {
        list_init(&pulses->marks[i]);
    }
}

void pulses_deinit(struct pulses *pulses)
{
    size_t cursor = 0;
    void *pulse;
    while ((pulse = table_next(&pulses->table, &cursor)) != NULL) {
        free(pulse);
    }
    table_deinit(&pulses->table);
    deadlines_deinit(&pulses->late);
    pulses_init(pulses, pulses->suspect_missed, pulses->shared);
}

struct table pulses_leave(struct pulses *pulses)
{
    struct table table = pulses->table;
    pulses->table = (struct table){NULL, 0, 0};
    pulses_deinit(pulses);
    return table;
}

struct pulse *pulses_find(const struct pulses *pulses, uint64_t incarnation)
{
    return incarnation_find(&pulses->table, incarnation);
}

/* There is room in the table. pulse->late is as it was. */
static void begin(struct pulses *pulses, struct pulse *pulse, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms,
                  int64_t now_us)
{
    *pulse = (struct pulse){
        .incarnation = incarnation, .ttl_ms = ttl_ms, .late = pulse->late, .begun_us = now_us, .heard_us = now_us};
    if (silo_id.len > 0) {
        memcpy(pulse->silo_id, silo_id.data, silo_id.len);
    }
    pulse->id_len = silo_id.len;
    for (size_t i = 0; i < MARK_COUNT; i++) {
        pulse->marks[i].pulse = pulse;
        list_init(&pulse->marks[i].link);
    }
    table_add(&pulses->table, table_hash_number(incarnation), pulse);
    pulse_hear(pulses, pulse, now_us, 0);
    pulse->in_time = 0; /* nothing was heard yet */
}

qvt_status pulses_add(struct pulses *pulses, uint64_t incarnation, qvt_slice silo_id, uint32_t ttl_ms, int64_t now_us,
                      struct pulse **out)
{
    QVT_TRY(table_reserve_apart(&pulses->table, 1, TABLE_OF_PULSES));
    QVT_TRY(deadlines_reserve(&pulses->late, pulses->table.count + 1));
    struct pulse *pulse = malloc(sizeof *pulse + silo_id.len);
    if (pulse == NULL) {
        return QVT_NO_MEMORY;
    }
    pulse->late.index = DEADLINE_NONE;
    begin(pulses, pulse, incarnation, silo_id, ttl_ms, now_us);
    *out = pulse;
    return QVT_OK;
}

/* Out of all but the heap of deadlines. */
static void unlink_pulse(struct pulses *pulses, struct pulse *pulse)
{
    table_remove(&pulses->table, table_hash_number(pulse->incarnation), pulse);
    for (size_t i = 0; i < MARK_COUNT; i++) {
        list_remove(&pulse->marks[i].link);
    }
}

/* The silo's next incarnation takes the place of the pulse's: as pulses_remove and pulses_add, but it cannot fail. */
static void pulses_renew(struct pulses *pulses, struct pulse *pulse, uint64_t incarnation, qvt_slice silo_id,
                         uint32_t ttl_ms, int64_t now_us)
{
    unlink_pulse(pulses, pulse);
    begin(pulses, pulse, incarnation, silo_id, ttl_ms, now_us);
}

static void pulses_remove(struct pulses *pulses, struct pulse *pulse)
{
    unlink_pulse(pulses, pulse);
    deadlines_remove(&pulses->late, &pulse->late);
    free(pulse);
}

void pulse_end(struct pulse *pulse, int64_t now_us)
{
    if (pulse->assumed && pulse_end_us(pulse) > now_us) {
        pulse->heard_us = now_us - (int64_t)pulse->ttl_ms * 1000;
    }
}

/* A heartbeat is due every third of the lease. */
static int64_t quarter_intervals_us(const struct pulse *pulse, int64_t count)
{
    return (int64_t)pulse->ttl_ms * 1000 / 12 * count;
}

/* A silo is suspect once suspect_missed heartbeats have not come, and a quarter of an interval more has passed for
 * those on the way.
 *
 * If others renew a lease, it is looked up when half of it has passed, with the next look at the head, which comes each
 * second. Before that, nobody knows here whether heartbeats are missing. */
#define LOOKED_UP_US INT64_C(1500000)

static int64_t suspect_at_us(const struct pulses *pulses, const struct pulse *pulse)
{
    int64_t silent_us = quarter_intervals_us(pulse, 4 * (int64_t)pulses->suspect_missed + 1);
    int64_t known_us = pulses->shared && !pulse->heard_here ? quarter_intervals_us(pulse, 6) + LOOKED_UP_US : 0;
    return pulse->heard_us + (silent_us > known_us ? silent_us : known_us);
}

bool pulse_is_late(const struct pulse *pulse, int64_t now_us)
{
    return now_us > pulse->heard_us + quarter_intervals_us(pulse, 6);
}

int64_t pulse_end_us(const struct pulse *pulse)
{
    return pulse->heard_us + (int64_t)pulse->ttl_ms * 1000;
}

bool pulse_is_silent(const struct pulses *pulses, const struct pulse *pulse, int64_t now_us)
{
    return suspect_at_us(pulses, pulse) <= now_us;
}

static void watch(struct pulses *pulses, struct pulse *pulse)
{
    int64_t due_us = suspect_at_us(pulses, pulse);
    if (pulse->late.index == DEADLINE_NONE || pulse->late.due_us > due_us) {
        deadlines_set(&pulses->late, &pulse->late, due_us);
    }
}

void pulse_hear(struct pulses *pulses, struct pulse *pulse, int64_t now_us, int64_t wall_us)
{
    pulses->longest_ttl_ms = pulse->ttl_ms > pulses->longest_ttl_ms ? pulse->ttl_ms : pulses->longest_ttl_ms;
    pulse->in_time = pulse_is_late(pulse, now_us) ? 1 : pulse->in_time + 1;
    pulse->heard_us = now_us;
    pulse->heard_wall_us = wall_us;
    pulse->assumed = wall_us == 0;
    pulse->given_up = false;
    watch(pulses, pulse);
}

void pulse_learn(struct pulses *pulses, struct pulse *pulse, int64_t heard_us)
{
    if (heard_us > pulse->heard_us) {
        /* The store's word on a heartbeat that came here may differ by a little. */
        bool is_news = heard_us - pulse->heard_us > quarter_intervals_us(pulse, 1);
        pulse->heard_wall_us += pulse->heard_wall_us == 0 ? 0 : heard_us - pulse->heard_us;
        pulse->heard_us = heard_us;
        pulse->heard_here = pulse->heard_here && !is_news;
        pulse->assumed = false;
        pulse->given_up = pulse->given_up && !is_news;
        watch(pulses, pulse);
    }
}

/* Nothing could be heard until now: it gets the time to be. */
static void pulse_assume(struct pulses *pulses, struct pulse *pulse, int64_t now_us)
{
    if (now_us > pulse->heard_us) {
        pulse_learn(pulses, pulse, now_us);
        pulse->assumed = true;
    }
}

struct pulse *pulses_take_late(struct pulses *pulses, int64_t now_us)
{
    struct deadline *first;
    while ((first = deadlines_first(&pulses->late)) != NULL && first->due_us <= now_us) {
        struct pulse *pulse = LIST_ENTRY(first, struct pulse, late);
        if (pulse_is_silent(pulses, pulse, now_us)) {
            deadlines_remove(&pulses->late, first);
            return pulse;
        }
        deadlines_set(&pulses->late, first, suspect_at_us(pulses, pulse));
    }
    return NULL;
}

/* ---- live silos and their records ---- */

/* Keeps a pulse for every living silo: changes make and end them, signs of life renew them. */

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
