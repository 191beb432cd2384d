/* Writes the changes of a cluster to the log of the process.
 *
 * The replica applies a change before its writer gets the outcome. The change waits here until then, so that its
 * line can name the caller. Changes of other trackers are written in the cluster's next turn. Drains, suspicions,
 * crashes and overflows get lines of their own at once.
 *
 * Nothing here fails. Without memory, a line may lack its caller, be missing, or come twice. */
#include "server/api/change_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/utf8.h"
#include "rules/guard/finding.h"
#include "rules/validate.h"
#include "server/mirror/audit.h"
#include "server/propose/rollouts/rollout_draft.h"
#include "server/record/silo_view.h"
#include "server/api/api_impl.h"

enum { TYPES_MAX = 256, FIELDS_MAX = 18 };

/* A change is logged at INFO if operators look for it, and at DEBUG if it happens every day. */
static const struct {
    const char *name;
    enum log_level level;
    bool each; /* one line for each silo or policy, else one for the change */
} EVENTS[] = {
    {"change", LOG_DEBUG, false},
    [CHANGE_EVENT_CLUSTER_CREATED] = {"cluster created", LOG_INFO, false},
    [CHANGE_EVENT_SILO_REGISTERED] = {"silo registered", LOG_DEBUG, true},
    [CHANGE_EVENT_SILO_UPDATED] = {"silo updated", LOG_INFO, true},
    [CHANGE_EVENT_SILO_VERSIONS_REGISTERED] = {"silo versions registered", LOG_DEBUG, true},
    [CHANGE_EVENT_SILO_LEFT] = {"silo left", LOG_INFO, true},
    [CHANGE_EVENT_SILO_EXPIRED] = {"silo expired", LOG_WARN, true},
    [CHANGE_EVENT_SILO_SUSPECT] = {"silo suspect", LOG_INFO, true},
    [CHANGE_EVENT_SILO_HEALTH] = {"silo health", LOG_INFO, true},
    [CHANGE_EVENT_SILO_PURGED] = {"silo purged", LOG_DEBUG, true},
    [CHANGE_EVENT_EXPIRY_PAUSED] = {"expiry paused", LOG_WARN, false},
    [CHANGE_EVENT_EXPIRY_RESUMED] = {"expiry resumed", LOG_WARN, false},
    [CHANGE_EVENT_POLICY_SET] = {"policy set", LOG_INFO, true},
    [CHANGE_EVENT_POLICY_DELETED] = {"policy deleted", LOG_INFO, true},
    [CHANGE_EVENT_POLICIES_APPLIED] = {"policies applied", LOG_INFO, true},
    [CHANGE_EVENT_SNAPSHOT_RESTORED] = {"snapshot restored", LOG_INFO, false},
    [CHANGE_EVENT_CLUSTER_DELETED] = {"cluster deleted", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_STARTED] = {"rollout started", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_STEPPED] = {"rollout stepped", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_PAUSED] = {"rollout paused", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_RESUMED] = {"rollout resumed", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_APPROVED] = {"rollout approved", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_FROZEN] = {"rollout frozen", LOG_WARN, false},
    [CHANGE_EVENT_ROLLOUT_COMPLETED] = {"rollout completed", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_ROLLED_BACK] = {"rollout rolled back", LOG_WARN, false},
    [CHANGE_EVENT_CURRENT_VERSION_CHANGED] = {"current version changed", LOG_WARN, false},
    [CHANGE_EVENT_SILO_READY] = {"silo ready", LOG_DEBUG, true},
    [CHANGE_EVENT_HOMES_CHANGED] = {"homes changed", LOG_DEBUG, false},
    [CHANGE_EVENT_MOVE_ORDERED] = {"move ordered", LOG_INFO, false},
    [CHANGE_EVENT_MOVE_OVERDUE] = {"move overdue", LOG_WARN, false},
    [CHANGE_EVENT_HOLD_ENDED] = {"hold of homes ended", LOG_INFO, false},
    [CHANGE_EVENT_MOVE_GIVEN_UP] = {"move given up", LOG_WARN, false},
    [CHANGE_EVENT_ROLLOUT_NOTED] = {"rollout noted", LOG_DEBUG, false},
    [CHANGE_EVENT_ROLLOUT_REPLACED] = {"rollout replaced", LOG_INFO, false},
    [CHANGE_EVENT_ROLLOUT_EXTENDED] = {"rollout extended", LOG_INFO, false},
    [CHANGE_EVENT_CURRENT_VERSIONS_NOTED] = {"current versions noted", LOG_INFO, false},
    [CHANGE_EVENT_SHARES_CHANGED] = {"shares changed", LOG_DEBUG, false},
    [CHANGE_EVENT_DECISIONS_PUT_BACK] = {"decisions put back", LOG_WARN, false},
    [CHANGE_EVENT_BUILD_REJECTED] = {"build rejected", LOG_WARN, false},
    [CHANGE_EVENT_SKIP_ORDERED] = {"skip ordered", LOG_WARN, false},
    [CHANGE_EVENT_SKIP_WITHDRAWN] = {"skip withdrawn", LOG_INFO, false},
    [CHANGE_EVENT_SERVICE_DELETED] = {"service deleted", LOG_INFO, false},
};

static const char *const STATUSES[] = {
    [SILO_STATUS_UNSPECIFIED] = "",  [SILO_STATUS_JOINING] = "JOINING",
    [SILO_STATUS_ACTIVE] = "ACTIVE", [SILO_STATUS_SHUTTING_DOWN] = "SHUTTING_DOWN",
    [SILO_STATUS_DEAD] = "DEAD",
};
static const char *const SCHEDULINGS[] = {
    [SCHEDULING_UNSPECIFIED] = "",      [SCHEDULING_SCHEDULABLE] = "SCHEDULABLE", [SCHEDULING_STAGED] = "STAGED",
    [SCHEDULING_CORDONED] = "CORDONED", [SCHEDULING_DRAINING] = "DRAINING",
};

#define NAME_IN(names, value) ((size_t)(value) < sizeof(names) / sizeof((names)[0]) ? (names)[value] : "")

/* An event of a newer tracker has no name here, and is logged as "change". */
static uint32_t event_of(const struct change *change)
{
    return change->event < sizeof(EVENTS) / sizeof(EVENTS[0]) && EVENTS[change->event].name != NULL ? change->event : 0;
}

/* Whether a silo registered that is not SCHEDULABLE. It may have asked for that, or operators cordoned its id
 * before. */
static bool is_held_back(const struct change *change)
{
    if (change->event != CHANGE_EVENT_SILO_REGISTERED || change->put_count == 0) {
        return false;
    }
    const struct silo_view *silo = image_silo(change->puts[0]);
    return silo != NULL && silo->scheduling > SCHEDULING_SCHEDULABLE;
}

static enum log_level level_of(const struct change *change)
{
    enum log_level level = EVENTS[event_of(change)].level;
    return level < LOG_INFO && is_held_back(change) ? LOG_INFO : level;
}

static bool is_logged(const struct log *log, const struct change *change)
{
    return EVENTS[event_of(change)].level >= log->level || (log->level <= LOG_INFO && is_held_back(change));
}

/* ---- the lines of a change ---- */

struct line {
    struct log_field fields[FIELDS_MAX];
    unsigned count;
};

static void add_field(struct line *line, struct log_field field)
{
    line->fields[line->count++] = field;
}

/* Writes the silo's actor types with commas between. If there is no room for all, the text ends with "…". */
static void list_types(char out[TYPES_MAX], const struct silo_view *silo)
{
    qvt_slice versions = silo->versions;
    qvt_slice actor_type;
    bool fits = true;
    out[0] = '\0';
    while (fits && silo_view_next_type(&versions, &actor_type)) {
        fits = utf8_append(out, TYPES_MAX, "%s%.*s", out[0] == '\0' ? "" : ",", (int)actor_type.len,
                           (const char *)actor_type.data);
    }
}

static void add_silo(struct line *line, struct image *image, char types[TYPES_MAX])
{
    const struct silo_view *silo = image_silo(image);
    if (silo == NULL) {
        return;
    }

    list_types(types, silo);
    add_field(line, log_text("types", types));
    add_field(line, log_text("status", NAME_IN(STATUSES, silo->status)));
    add_field(line, log_text("scheduling", NAME_IN(SCHEDULINGS, silo->scheduling)));
}

/* Adds the types and the target of the rollout with this key, if the change puts it. The target is that of the first
 * type. */
static void add_rollout(struct line *line, const struct change *change, qvt_slice key, char types[TYPES_MAX])
{
    const rollout_message *rollout = NULL;
    bool fits = true;
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT && qvt_slice_equal(image_key(change->puts[i]), key)) {
            rollout = image_message(change->puts[i]);
        }
    }
    if (rollout == NULL) {
        return;
    }

    for (size_t i = 0; fits && i < rollout->n_actor_types; i++) {
        fits = utf8_append(types, TYPES_MAX, "%s%s", i == 0 ? "" : ",", rollout->actor_types[i]->actor_type);
    }
    add_field(line, log_text("types", types));
    add_field(line, log_text("version", rollout_target(rollout, rollout->actor_types[0])));

    if (rollout_has_service(rollout)) {
        add_field(line, log_text("service", rollout->service));
        add_field(line, log_text("build", rollout_words(rollout, rollout->actor_types[0]).target));
    }
}

/* `who` is the name of the credential, or without credentials what the writer claims. Certificate and peer are from
 * the connection. */
static void add_writer(struct line *line, const struct change *change, const struct api_caller *caller)
{
    add_field(line, log_slice("who", change->who));
    if (caller != NULL && caller->certificate[0] != '\0') {
        add_field(line, log_text("certificate", caller->certificate));
    }
    if (caller != NULL && caller->peer[0] != '\0') {
        add_field(line, log_text("peer", caller->peer));
    }

    add_field(line, log_slice("why", change->why));
    add_field(line, log_slice("request_id", change->request_id));
    add_field(line, log_optional(TRACE_HEADER, change->traceparent));
}

/* Does not count audit entries, because they say the same as the line. */
static size_t count_records(const struct change *change)
{
    size_t count = 0;
    for (size_t i = 0; i < change->put_count; i++) {
        count += image_kind(change->puts[i]) != RECORD_KIND_AUDIT;
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        count += change->deletes[i].kind != RECORD_KIND_AUDIT;
    }
    return count;
}

/* What all lines of one change have in common. */
struct logged_change {
    const struct log *log;
    const char *cluster;
    const struct change *change;
    const struct api_caller *caller;
    size_t records;
};

/* image NULL: the record with this key was deleted. */
static void write_line(const struct logged_change *logged, qvt_slice key, struct image *image)
{
    const struct change *change = logged->change;
    char types[TYPES_MAX] = "";
    struct line line = {.count = 0};
    add_field(&line, log_text("cluster", logged->cluster));
    add_field(&line, log_uint("revision", change->position.revision));
    add_field(&line, log_slice("key", key));
    add_field(&line, log_uint("records", logged->records));

    if (image != NULL) {
        add_silo(&line, image, types);
    } else {
        add_rollout(&line, change, key, types);
    }
    add_writer(&line, change, logged->caller);

    log_event(logged->log, level_of(change), EVENTS[event_of(change)].name, line.fields, line.count);
}

/* A change of silos may also put a setting, which is of no interest. */
static bool has_line(uint32_t kind)
{
    return kind == RECORD_KIND_SILO || kind == RECORD_KIND_POLICY;
}

static void write_each(const struct logged_change *logged)
{
    const struct change *change = logged->change;
    for (size_t i = 0; i < change->put_count; i++) {
        if (has_line(image_kind(change->puts[i]))) {
            write_line(logged, image_key(change->puts[i]), change->puts[i]);
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        if (has_line(change->deletes[i].kind)) {
            write_line(logged, change->deletes[i].key, NULL);
        }
    }
}

static void write_change(const struct log *log, const char *cluster, const struct change *change,
                         const struct api_caller *caller)
{
    const struct logged_change logged = {log, cluster, change, caller, count_records(change)};
    if (EVENTS[event_of(change)].each) {
        write_each(&logged);
        return;
    }

    bool puts = change->put_count > 0 && image_kind(change->puts[0]) != RECORD_KIND_AUDIT;
    qvt_slice key = qvt_slice_make(NULL, 0);
    if (puts) {
        key = image_key(change->puts[0]);
    } else if (change->delete_count > 0) {
        key = change->deletes[0].key;
    }
    write_line(&logged, key, NULL);
}

/* The tracker warns of an odd service name, because not every client does. */
static void warn_of_odd_services(const struct log *log, const char *cluster, const struct change *change)
{
    qvt_error doubt;
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_SERVICE &&
            validate_doubts_service(image_key(change->puts[i]), &doubt)) {
            log_write(log, LOG_WARN, "odd service name", log_text("cluster", cluster),
                      log_text("message", doubt.message));
        }
    }
}

/* ---- waiting for the outcome of the write ---- */

void change_log_add(struct change_log *changes, const struct log *log, const char *cluster, struct change *change)
{
    if (change->event == CHANGE_EVENT_SILO_REGISTERED) {
        warn_of_odd_services(log, cluster, change);
    }

    if (log == NULL || !is_logged(log, change)) {
        return;
    }

    struct change **waiting = array_grow(changes->waiting, changes->count, sizeof(*waiting));
    if (waiting == NULL) {
        write_change(log, cluster, change, NULL);
        return;
    }
    changes->waiting = waiting;
    waiting[changes->count++] = change_ref(change);
}

void change_log_settle(struct change_log *changes, const struct log *log, const char *cluster,
                       const struct position *position, const struct api_caller *caller)
{
    size_t done = 0;
    while (done < changes->count && changes->waiting[done]->position.revision <= position->revision) {
        struct change *change = changes->waiting[done++];
        write_change(log, cluster, change, position_equal(&change->position, position) ? caller : NULL);
        change_unref(change);
    }

    changes->count -= done;
    if (done > 0 && changes->count > 0) {
        memmove(changes->waiting, changes->waiting + done, changes->count * sizeof(struct change *));
    }
}

void change_log_flush(struct change_log *changes, const struct log *log, const char *cluster)
{
    for (size_t i = 0; i < changes->count; i++) {
        write_change(log, cluster, changes->waiting[i], NULL);
        change_unref(changes->waiting[i]);
    }
    free(changes->waiting);
    *changes = (struct change_log){.waiting = NULL};
}

/* ---- the start and end of drains ---- */

static void write_drain(const struct cluster *cluster, const struct change *change, const struct mirror_drain *drain)
{
    const struct log *log = cluster->api->options.log;
    if (drain->phase == DRAIN_PHASE_QUEUED && drain->needed && !drain->forced) {
        log_write(log, LOG_INFO, "queued silo has callers", log_text("cluster", cluster->name),
                  log_slice("silo", drain->silo_id));
    } else if (drain->phase == DRAIN_PHASE_QUEUED ||
               (drain->phase == DRAIN_PHASE_ANNOUNCED && drain->announced_revision == change->position.revision)) {
        log_write(log, LOG_INFO, drain->phase == DRAIN_PHASE_QUEUED ? "drain queued" : "drain began",
                  log_text("cluster", cluster->name), log_slice("silo", drain->silo_id),
                  log_int("timeout_ms", drain->timeout_us / 1000), log_uint("forced", drain->forced ? 1 : 0),
                  log_slice("who", change->who), log_slice("why", change->why),
                  log_optional(TRACE_HEADER, change->traceparent));
    } else if (!drain_is_open(drain->phase)) {
        log_write(log, LOG_INFO, "drain ended", log_text("cluster", cluster->name), log_slice("silo", drain->silo_id),
                  log_text("phase", drain_phase_name(drain->phase)),
                  log_int("took_ms", (drain->changed_at_us - drain->started_at_us) / 1000),
                  log_optional(TRACE_HEADER, change->traceparent));
    }
}

void drain_log_on_change(const struct cluster *cluster, const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_DRAIN) {
            const struct mirror_drain drain = drain_view(change->puts[i]);
            write_drain(cluster, change, &drain);
        }
    }
}

/* ---- suspicions, crashes and overflows ---- */

/* A change has only the new records. To see what is new in them, the cluster keeps the last record of each open
 * rollout and of each overflow. */

static void write_suspicions(const struct cluster *cluster, const rollout_message *before, const rollout_message *now)
{
    for (size_t i = 0; i < now->n_actor_types && i < before->n_actor_types; i++) {
        const comparison_message *old = rollout_suspicion_of(before, before->actor_types[i]);
        const comparison_message *raised = rollout_suspicion_of(now, now->actor_types[i]);
        if ((old == NULL) != (raised == NULL)) {
            log_write(cluster->api->options.log, raised != NULL ? LOG_WARN : LOG_INFO,
                      raised != NULL ? "suspicion raised" : "suspicion cleared", log_text("cluster", cluster->name),
                      log_text("type", now->actor_types[i]->actor_type),
                      log_text("version", rollout_target(now, now->actor_types[i])),
                      log_text("kind", finding_kind_of((int)(raised != NULL ? raised : old)->verdict)->name));
        }
    }
}

static void write_crash(const struct cluster *cluster, const rollout_message *before, const rollout_message *now)
{
    if (rollout_read_crashes(now->crashes).processes > rollout_read_crashes(before->crashes).processes) {
        log_write(cluster->api->options.log, LOG_WARN, "target silo crashed", log_text("cluster", cluster->name),
                  log_text("type", now->actor_types[0]->actor_type),
                  log_text("version", rollout_target(now, now->actor_types[0])),
                  log_text("silo", now->crashes->silo_id), log_uint("crashes", now->crashes->count));
    }
}

static void write_overflow(const struct cluster *cluster, enum log_level level, const char *event,
                           const actor_type_state_message *state)
{
    log_write(cluster->api->options.log, level, event, log_text("cluster", cluster->name),
              log_text("type", state->actor_type), log_text("version", state->current_version),
              log_text("to", state->target_version));
}

static bool is_kept(const struct image *image)
{
    if (image_kind(image) == RECORD_KIND_ROLLOUT) {
        return rollout_is_open(rollout_state_of(image));
    }
    const actor_type_state_message *state = image_message(image);
    return state->rollout != 0 && !type_state_is_open(state);
}

/* A freeze or a step also ends a suspicion, but these changes have their own lines. */
static void log_differences(const struct cluster *cluster, uint32_t event, const struct image *before,
                            const struct image *now)
{
    if (image_kind(now) == RECORD_KIND_ROLLOUT) {
        if (before != NULL && event == CHANGE_EVENT_ROLLOUT_NOTED) {
            write_suspicions(cluster, image_message(before), image_message(now));
        } else if (before != NULL && (event == CHANGE_EVENT_SILO_EXPIRED || event == CHANGE_EVENT_SILO_REGISTERED)) {
            write_crash(cluster, image_message(before), image_message(now));
        }
    } else if (before == NULL && is_kept(now)) {
        write_overflow(cluster, LOG_WARN, "overflow began", image_message(now));
    } else if (before != NULL && !is_kept(now)) {
        write_overflow(cluster, LOG_INFO, "overflow ended", image_message(before));
    }
}

static uint64_t hash_record(const struct image *image)
{
    return table_hash(image_key(image), image_kind(image));
}

static bool is_same_record(const void *item, const void *key)
{
    return image_kind(item) == image_kind(key) && qvt_slice_equal(image_key(item), image_key(key));
}

/* Without memory, a line may be missing or come twice. */
static void keep_record(struct cluster *cluster, struct image *image)
{
    if (is_kept(image) && table_reserve(&cluster->logged, 1) == QVT_OK) {
        table_add(&cluster->logged, hash_record(image), image_ref(image));
    }
}

static void keep_records_of_kind(struct cluster *cluster, uint32_t kind)
{
    const struct mirror *mirror = replica_mirror(cluster->replica);
    struct image *image = mirror_first_of_kind(mirror, kind);
    for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
        keep_record(cluster, image);
    }
}

static void log_put(struct cluster *cluster, uint32_t event, struct image *image)
{
    struct image *before = table_find(&cluster->logged, hash_record(image), is_same_record, image);
    log_differences(cluster, event, before, image);

    if (before != NULL) {
        table_remove(&cluster->logged, hash_record(before), before);
        image_unref(before);
    }
    keep_record(cluster, image);
}

/* If an audit entry has another event than its change, it records a side effect, such as the start of a rollout in a
 * registration. An entry that is put back is older than its change, and gets no line. A change without an event
 * only confirms a value, and gets none either. */
static void write_entry(const struct cluster *cluster, const struct change *change, const struct image *image)
{
    const struct audit_view entry = audit_view(image);
    const bool is_side_effect = change->event != CHANGE_EVENT_UNSPECIFIED && entry.event != change->event;
    if (is_side_effect && entry.time_us == change->time_us && entry.event < sizeof(EVENTS) / sizeof(EVENTS[0]) &&
        EVENTS[entry.event].name != NULL) {
        char types[TYPES_MAX] = "";
        struct line line = {.count = 0};
        add_field(&line, log_text("cluster", cluster->name));
        add_field(&line, log_uint("revision", change->position.revision));
        add_field(&line, log_slice("key", entry.key));
        add_rollout(&line, change, entry.key, types);
        add_field(&line, log_slice("who", entry.who));
        add_field(&line, log_slice("why", entry.why));

        log_event(cluster->api->options.log, EVENTS[entry.event].level, EVENTS[entry.event].name, line.fields,
                  line.count);
    }
}

void rollout_log_on_change(struct cluster *cluster, const struct change *change)
{
    if (change == NULL || change->event == CHANGE_EVENT_CLUSTER_DELETED) {
        rollout_log_forget(cluster);
        keep_records_of_kind(cluster, RECORD_KIND_ROLLOUT);
        keep_records_of_kind(cluster, RECORD_KIND_ACTOR_TYPE);
        return;
    }

    for (size_t i = 0; i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_ROLLOUT ||
            image_kind(change->puts[i]) == RECORD_KIND_ACTOR_TYPE) {
            log_put(cluster, change->event, change->puts[i]);
        } else if (image_kind(change->puts[i]) == RECORD_KIND_AUDIT) {
            write_entry(cluster, change, change->puts[i]);
        }
    }
}

void rollout_log_forget(struct cluster *cluster)
{
    struct image *image;
    size_t cursor = 0;
    while ((image = table_next(&cluster->logged, &cursor)) != NULL) {
        image_unref(image);
    }
    table_deinit(&cluster->logged);
    cluster->logged = (struct table){.slots = NULL};
}
