#include <stdlib.h>

#include "base/check.h"
#include "rules/address.h"
#include "server/replica/replica_state.h"

struct beat {
    struct replica *replica;
    uint64_t asked_incarnation; /* 0: whichever there is */
    uint64_t incarnation;
    bool checked; /* the mirror is up to date enough for a refusal */
    struct report report;
    struct silo_mark mark; /* of a displaced silo */
    uint32_t remaining_ms; /* the same */
    replica_on_heartbeat on_heartbeat;
    void *data;
    size_t id_len;
    char silo_id[];
};

/* silo: NULL if there is an error. */
static void answer_beat(struct replica *replica, const struct beat *beat, const qvt_error *error, uint32_t remaining_ms,
                        const struct registry_silo *silo)
{
    struct replica_heartbeat answer = {
        .status = error == NULL ? QVT_OK : error->status,
        .error = error,
        .position = *registry_head(replica->registry),
        .incarnation = beat->incarnation,
        .lease_remaining_ms = remaining_ms,
        .silo = silo,
    };
    beat->on_heartbeat(beat->data, &answer);
}

/* The silo may have left or been superseded while the renewal was on its way. */
static qvt_status check_renewed(const struct beat *beat, const struct registry_silo *silo, qvt_status status,
                                uint32_t remaining_ms, qvt_error *error)
{
    qvt_slice silo_id = qvt_slice_make(beat->silo_id, beat->id_len);
    if (status != QVT_OK) {
        (void)qvt_error_set(error, QVT_UNAVAILABLE, "STORE_UNAVAILABLE", "the lease could not be renewed: %s",
                            qvt_status_text(status));
        error->retry_delay_ms = RETRY_DELAY_MS;
        return QVT_UNAVAILABLE;
    }
    QVT_TRY(incarnation_check(registry_incarnation(silo), silo_id, beat->incarnation, true, error));
    if (remaining_ms == 0) {
        return qvt_error_set(error, QVT_NOT_FOUND, "LEASE_EXPIRED",
                             "the lease of silo \"%.*s\" is over: register again", (int)beat->id_len, beat->silo_id);
    }
    /* The answer would name the lost history, and the lease would outlast the hold of the new one. */
    if (registry_silo_homed(silo) != HOMED_NOT &&
        store_renewed_elsewhere(beat->replica->log, registry_head(beat->replica->registry)->store_id)) {
        replica_refusal(error, "BEHIND", "the store lost data, and this replica has not loaded it again yet");
        return QVT_UNAVAILABLE;
    }
    return QVT_OK;
}

static void end_beat(struct beat *beat, const qvt_error *error, uint32_t remaining_ms, const struct registry_silo *silo)
{
    answer_beat(beat->replica, beat, error, remaining_ms, silo);
    beat->replica->asked--;
    free(beat);
}

/* The lease is renewed, whatever became of the command. If that failed, the next heartbeat brings it again. */
static void on_offered(void *data, const struct replica_outcome *outcome)
{
    struct beat *beat = data;
    (void)outcome;
    qvt_slice silo_id = qvt_slice_make(beat->silo_id, beat->id_len);
    end_beat(beat, NULL, beat->remaining_ms, registry_silo(beat->replica->registry, silo_id));
}

/* Callers get a displaced silo again before its heartbeat is answered. While the replica closes or loads, commands would
 * wait. */
static void end_renewed(struct beat *beat, const struct registry_silo *silo, uint32_t remaining_ms)
{
    if (beat->replica->phase != REPLICA_READY || !address_is_displaced(silo->scheduling, silo->displaced_by)) {
        end_beat(beat, NULL, remaining_ms, silo);
        return;
    }
    beat->remaining_ms = remaining_ms;
    beat->mark = (struct silo_mark){qvt_slice_make(beat->silo_id, beat->id_len), beat->incarnation, true};
    const struct command command = {.kind = COMMAND_OFFER_AGAIN, .marks = {&beat->mark, 1}};
    replica_submit(beat->replica, &command, on_offered, beat);
}

static void begin(struct beat *beat);
static void on_checked(void *data, qvt_status status, const qvt_error *error);

/* Ends the beat, or, where others share the store, first sees whether the mirror is just behind. */
static void refuse(struct beat *beat, const qvt_error *error)
{
    bool doubtful = store_is_shared(beat->replica->store) && !beat->checked && error->status != QVT_UNAVAILABLE &&
                    error->status != QVT_NO_MEMORY;
    if (doubtful) {
        beat->checked = true;
        replica_sync(beat->replica, NULL, on_checked, beat);
    } else {
        end_beat(beat, error, 0, NULL);
    }
}

static void on_checked(void *data, qvt_status status, const qvt_error *error)
{
    struct beat *beat = data;
    struct replica *replica = beat->replica;
    replica_enter(replica);
    if (status != QVT_OK) {
        refuse(beat, error);
    } else {
        begin(beat);
    }
    replica_leave(replica);
}

static void on_renew(void *data, qvt_status status, uint32_t remaining_ms)
{
    struct beat *beat = data;
    struct replica *replica = beat->replica;
    const struct registry_silo *silo = registry_silo(replica->registry, qvt_slice_make(beat->silo_id, beat->id_len));
    qvt_error error;
    replica_enter(replica);
    if (status == QVT_OK) {
        replica_answered(replica);
    }
    if (check_renewed(beat, silo, status, remaining_ms, &error) == QVT_OK) {
        replica_hear(replica, silo, &beat->report);
        end_renewed(beat, silo, remaining_ms);
    } else {
        refuse(beat, &error);
    }
    replica_leave(replica);
}

static void begin(struct beat *beat)
{
    struct replica *replica = beat->replica;
    qvt_slice silo_id = qvt_slice_make(beat->silo_id, beat->id_len);
    const struct registry_silo *silo = registry_silo(replica->registry, silo_id);
    qvt_error error;
    if (incarnation_check(registry_incarnation(silo), silo_id, beat->asked_incarnation, true, &error) != QVT_OK) {
        refuse(beat, &error);
        return;
    }
    struct store_lease lease = {silo->incarnation, silo->lease_ttl_ms};
    beat->incarnation = silo->incarnation;
    store_renew(replica->log, &lease, on_renew, beat);
}

static struct beat *make_beat(struct replica *replica, const Quark__Version__V1__HeartbeatRequest *request)
{
    size_t len = strlen(request->silo_id);
    struct beat *beat = calloc(1, sizeof *beat + len);
    if (beat == NULL) {
        return NULL;
    }
    beat->replica = replica;
    beat->asked_incarnation = beat->incarnation = request->incarnation;
    if (request->health != NULL) {
        const Quark__Version__V1__Health *health = request->health;
        beat->report.health = health_make(health->cpu_percent, health->memory_percent, health->latency_ms);
    }
    if (request->activity != NULL) {
        beat->report.activity = *request->activity;
        beat->report.activity.base.n_unknown_fields = 0;
        beat->report.activity.base.unknown_fields = NULL;
    }
    beat->id_len = len;
    memcpy(beat->silo_id, request->silo_id, len);
    return beat;
}

void replica_heartbeat(struct replica *replica, const Quark__Version__V1__HeartbeatRequest *request,
                       replica_on_heartbeat on_heartbeat, void *data)
{
    qvt_error error;
    struct beat refused = {.on_heartbeat = on_heartbeat, .data = data, .incarnation = request->incarnation};
    bool loaded = replica_ready(replica, &error) == QVT_OK;
    if (!loaded && !store_is_shared(replica->store)) {
        answer_beat(replica, &refused, &error, 0, NULL);
        return;
    }
    struct beat *beat = make_beat(replica, request);
    if (beat == NULL) {
        answer_beat(replica, &refused, &replica_no_memory, 0, NULL);
        return;
    }
    beat->on_heartbeat = on_heartbeat;
    beat->data = data;
    replica->asked++;
    replica_enter(replica);
    if (loaded) {
        begin(beat);
    } else {
        replica_sync(replica, NULL, on_checked, beat);
    }
    replica_leave(replica);
}
