#include "server/service/change_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/utf8.h"
#include "server/record/silo_versions.h"

enum { TYPES_MAX = 256, FIELDS_MAX = 16 };

/* A change is logged at INFO if operators look for it, and at DEBUG if it happens every day. */
static const struct {
    const char *name;
    enum log_level level;
    bool each; /* one line for each silo or policy, else one for the change */
} EVENTS[] = {
    {"change", LOG_DEBUG, false},
    [CHANGE_CLUSTER_CREATED] = {"cluster created", LOG_INFO, false},
    [CHANGE_SILO_REGISTERED] = {"silo registered", LOG_DEBUG, true},
    [CHANGE_SILO_UPDATED] = {"silo updated", LOG_INFO, true},
    [CHANGE_SILO_VERSIONS_REGISTERED] = {"silo versions registered", LOG_DEBUG, true},
    [CHANGE_SILO_LEFT] = {"silo left", LOG_INFO, true},
    [CHANGE_SILO_EXPIRED] = {"silo expired", LOG_WARN, true},
    [CHANGE_SILO_SUSPECT] = {"silo suspect", LOG_INFO, true},
    [CHANGE_SILO_HEALTH] = {"silo health", LOG_INFO, true},
    [CHANGE_SILO_PURGED] = {"silo purged", LOG_DEBUG, true},
    [CHANGE_EXPIRY_PAUSED] = {"expiry paused", LOG_WARN, false},
    [CHANGE_EXPIRY_RESUMED] = {"expiry resumed", LOG_WARN, false},
    [CHANGE_POLICY_SET] = {"policy set", LOG_INFO, true},
    [CHANGE_POLICY_DELETED] = {"policy deleted", LOG_INFO, true},
    [CHANGE_SNAPSHOT_RESTORED] = {"snapshot restored", LOG_INFO, false},
    [CHANGE_CLUSTER_DELETED] = {"cluster deleted", LOG_INFO, false},
    [CHANGE_ROLLOUT_STARTED] = {"rollout started", LOG_INFO, false},
    [CHANGE_ROLLOUT_STEPPED] = {"rollout stepped", LOG_INFO, false},
    [CHANGE_ROLLOUT_PAUSED] = {"rollout paused", LOG_INFO, false},
    [CHANGE_ROLLOUT_RESUMED] = {"rollout resumed", LOG_INFO, false},
    [CHANGE_ROLLOUT_FROZEN] = {"rollout frozen", LOG_WARN, false},
    [CHANGE_ROLLOUT_COMPLETED] = {"rollout completed", LOG_INFO, false},
    [CHANGE_ROLLOUT_ROLLED_BACK] = {"rollout rolled back", LOG_WARN, false},
    [CHANGE_CURRENT_VERSION_CHANGED] = {"current version changed", LOG_WARN, false},
    [CHANGE_SILO_READY] = {"silo ready", LOG_DEBUG, true},
    [CHANGE_HOMES_CHANGED] = {"homes changed", LOG_DEBUG, false},
    [CHANGE_MOVE_ORDERED] = {"move ordered", LOG_INFO, false},
    [CHANGE_MOVE_OVERDUE] = {"move overdue", LOG_WARN, false},
    [CHANGE_HOLD_ENDED] = {"hold of homes ended", LOG_INFO, false},
    [CHANGE_MOVE_GIVEN_UP] = {"move given up", LOG_WARN, false},
    [CHANGE_ROLLOUT_NOTED] = {"rollout noted", LOG_DEBUG, false},
    [CHANGE_SHARES_CHANGED] = {"shares changed", LOG_DEBUG, false},
    [CHANGE_DECISIONS_PUT_BACK] = {"decisions put back", LOG_WARN, false},
};

static const char *const STATUSES[] = {"", "JOINING", "ACTIVE", "SHUTTING_DOWN", "DEAD"};
static const char *const SCHEDULINGS[] = {"", "SCHEDULABLE", "STAGED", "CORDONED", "DRAINING"};

#define NAME_IN(names, value) ((size_t)(value) < sizeof(names) / sizeof((names)[0]) ? (names)[value] : "")

/* One that a newer version made has no name here. */
static uint32_t event_of(const struct change *change)
{
    return change->event < sizeof(EVENTS) / sizeof(EVENTS[0]) && EVENTS[change->event].name != NULL ? change->event : 0;
}

/* Somebody may register a silo that is cordoned, or operators cordoned its id before. */
static bool is_held_back(const struct change *change)
{
    struct registry_silo room;
    if (change->event != CHANGE_SILO_REGISTERED || change->put_count == 0) {
        return false;
    }
    const struct registry_silo *silo = silo_view_of(change->puts[0], &room);
    return silo != NULL && silo->scheduling > PLACEMENT_SCHEDULABLE;
}

static enum log_level level_of(const struct change *change)
{
    enum log_level level = EVENTS[event_of(change)].level;
    return level < LOG_INFO && is_held_back(change) ? LOG_INFO : level;
}

/* Reads the record only if that can make a difference. */
static bool is_logged(const struct log *log, const struct change *change)
{
    return EVENTS[event_of(change)].level >= log->level || (log->level <= LOG_INFO && is_held_back(change));
}

/* ---- lines ---- */

struct line {
    struct log_field fields[FIELDS_MAX];
    unsigned count;
};

static void add_field(struct line *line, struct log_field field)
{
    line->fields[line->count++] = field;
}

/* Writes the silo's actor types with commas between. If there is no room for all, the text ends with "…". */
static void list_types(char out[TYPES_MAX], const struct registry_silo *silo)
{
    struct silo_versions versions = silo_versions_of(silo);
    char text[TYPES_MAX + 4] = ""; /* so that a character cut by snprintf is never reached */
    struct silo_view_version version;
    size_t len = 0;
    while (len + 1 < sizeof text && silo_versions_next(&versions, &version)) {
        int added = snprintf(text + len, sizeof text - len, "%s%.*s", len == 0 ? "" : ",", (int)version.actor_type.len,
                             (const char *)version.actor_type.data);
        len += (size_t)added;
    }
    utf8_show(qvt_slice_text(text), UTF8_ONE_LINE, out, TYPES_MAX);
}

static void add_silo(struct line *line, struct image *image, char types[TYPES_MAX])
{
    struct registry_silo room;
    const struct registry_silo *silo = image_kind(image) == RECORD_SILO ? silo_view_of(image, &room) : NULL;
    if (silo == NULL) {
        return;
    }
    list_types(types, silo);
    add_field(line, log_text("types", types));
    add_field(line, log_text("status", NAME_IN(STATUSES, silo->status)));
    add_field(line, log_text("scheduling", NAME_IN(SCHEDULINGS, silo->scheduling)));
}

/* What the change says of the writer is what the credential says, or without credentials what the writer claims. The
 * connection tells the rest. */
static void add_writer(struct line *line, const struct change *change, const struct service_caller *caller)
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

/* Without the audit entries, which say the same as the line. */
static size_t count_records(const struct change *change)
{
    size_t count = 0;
    for (size_t i = 0; i < change->put_count; i++) {
        count += image_kind(change->puts[i]) != RECORD_AUDIT;
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        count += change->deletes[i].kind != RECORD_AUDIT;
    }
    return count;
}

/* image NULL: the record with this key was deleted. */
static void write_line(const struct log *log, const char *cluster, const struct change *change,
                       const struct service_caller *caller, qvt_slice key, struct image *image)
{
    char types[TYPES_MAX] = "";
    struct line line = {.count = 0};
    add_field(&line, log_text("cluster", cluster));
    add_field(&line, log_uint("revision", change->position.revision));
    add_field(&line, log_slice("key", key));
    add_field(&line, log_uint("records", count_records(change)));
    if (image != NULL) {
        add_silo(&line, image, types);
    }
    add_writer(&line, change, caller);
    log_event(log, level_of(change), EVENTS[event_of(change)].name, line.fields, line.count);
}

/* A change of silos may also put a setting, which is of no interest. */
static bool has_line(uint32_t kind)
{
    return kind == RECORD_SILO || kind == RECORD_POLICY;
}

static void write_each(const struct log *log, const char *cluster, const struct change *change,
                       const struct service_caller *caller)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (has_line(image_kind(change->puts[i]))) {
            write_line(log, cluster, change, caller, image_key(change->puts[i]), change->puts[i]);
        }
    }
    for (size_t i = 0; i < change->delete_count; i++) {
        if (has_line(change->deletes[i].kind)) {
            write_line(log, cluster, change, caller, change->deletes[i].key, NULL);
        }
    }
}

static void write_change(const struct log *log, const char *cluster, const struct change *change,
                         const struct service_caller *caller)
{
    if (EVENTS[event_of(change)].each) {
        write_each(log, cluster, change, caller);
        return;
    }
    bool puts = change->put_count > 0 && image_kind(change->puts[0]) != RECORD_AUDIT;
    qvt_slice key = puts                       ? image_key(change->puts[0])
                    : change->delete_count > 0 ? change->deletes[0].key
                                               : qvt_slice_make(NULL, 0);
    write_line(log, cluster, change, caller, key, NULL);
}

/* ---- waiting ---- */

void change_log_add(struct change_log *changes, const struct log *log, const char *cluster, struct change *change)
{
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
                       const struct position *position, const struct service_caller *caller)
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
