/* When a silo is marked suspect or unhealthy in its record, and when no longer. Marks are wanted here first; one
 * command then changes many records. */
#include "server/replica/bulk_command.h"

static bool is_marked(const struct registry_silo *silo, enum mark kind)
{
    return kind == MARK_SUSPECT ? silo->suspect : silo->unhealthy;
}

/* Returns whether the record must change for that. */
static bool want_mark(struct replica *replica, struct pulse *pulse, enum mark kind, bool wanted, bool marked)
{
    struct pulse_mark *mark = &pulse->marks[kind];
    mark->wanted = wanted;
    list_remove(&mark->link);
    if (wanted != marked) {
        list_push_back(&replica->pulses.marks[kind], &mark->link);
    }
    return wanted != marked;
}

void replica_judge_heard(struct replica *replica, struct pulse *pulse, const struct registry_silo *silo)
{
    bool changes = false;
    if (pulse->in_time >= replica->limits.recover_renewals || !silo->suspect) {
        changes = want_mark(replica, pulse, MARK_SUSPECT, false, silo->suspect);
    }
    enum health_verdict verdict =
        health_judge(&pulse->report.health, &replica->limits, pulse->in_time > 1, &pulse->fit);
    if (verdict != HEALTH_UNCHANGED) {
        changes = want_mark(replica, pulse, MARK_UNHEALTHY, verdict == HEALTH_UNHEALTHY, silo->unhealthy) || changes;
    }
    if (changes) {
        replica_wake(replica);
    }
}

static void suspect_silent(struct replica *replica)
{
    struct pulse *pulse;
    while ((pulse = pulses_take_late(&replica->pulses, replica_now_us(replica))) != NULL) {
        replica_refresh(replica, pulse);
        if (pulse_is_silent(&replica->pulses, pulse, replica_now_us(replica))) {
            pulse->in_time = 0;
            (void)want_mark(replica, pulse, MARK_SUSPECT, true, false);
        }
    }
}

void marks_list_again(struct own_command *own)
{
    struct replica *replica = own->replica;
    for (size_t i = 0; i < own->count; i++) {
        struct pulse *pulse = replica_find_living(replica, own->marks[i].incarnation);
        for (enum mark kind = 0; pulse != NULL && kind < MARK_COUNT; kind++) {
            struct pulse_mark *mark = &pulse->marks[kind];
            if (is_marked(replica_find_silo(replica, pulse), kind) != mark->wanted && list_is_empty(&mark->link)) {
                list_push_back(&replica->pulses.marks[kind], &mark->link);
            }
        }
    }
}

static void collect_marks(struct own_command *own, enum mark kind, size_t most)
{
    struct replica *replica = own->replica;
    struct list *list = &replica->pulses.marks[kind];
    while (!list_is_empty(list) && own->count < most) {
        struct pulse_mark *mark = LIST_ENTRY(list->next, struct pulse_mark, link);
        const struct registry_silo *silo = replica_find_silo(replica, mark->pulse);
        list_remove(&mark->link);
        if (kind == MARK_SUSPECT) {
            /* Another replica may have heard it meanwhile. */
            replica_refresh(replica, mark->pulse);
            mark->wanted = mark->wanted && pulse_is_silent(&replica->pulses, mark->pulse, replica_now_us(replica));
        }
        if (silo != NULL && is_marked(silo, kind) != mark->wanted) {
            own_command_add(own, mark->pulse, mark->wanted);
        }
    }
}

static void send_marks(struct replica *replica, enum mark kind)
{
    size_t most = list_count(&replica->pulses.marks[kind], replica->limits.bulk_silos);
    if (replica->marking[kind] || most == 0 || replica->marks_us > replica_now_us(replica)) {
        return;
    }
    struct own_command *own = own_command_new(replica, &replica->marking[kind], most);
    if (own == NULL) {
        replica->marks_us = replica_now_us(replica) + RECHECK_US;
        return;
    }
    collect_marks(own, kind, most);
    if (own->count == 0) {
        own_command_free(own);
    } else {
        own_command_submit(own, kind == MARK_SUSPECT ? COMMAND_MARK_SUSPECT : COMMAND_MARK_HEALTH);
    }
}

void replica_check_marks(struct replica *replica)
{
    suspect_silent(replica);
    send_marks(replica, MARK_SUSPECT);
    send_marks(replica, MARK_UNHEALTHY);
}

int64_t replica_next_marks_us(const struct replica *replica)
{
    const struct deadline *late = deadlines_first(&replica->pulses.late);
    int64_t next_us = late == NULL ? INT64_MAX : late->due_us;
    for (enum mark kind = 0; kind < MARK_COUNT; kind++) {
        if (!list_is_empty(&replica->pulses.marks[kind]) && !replica->marking[kind]) {
            next_us = earlier_us(next_us, replica->marks_us);
        }
    }
    return next_us;
}
