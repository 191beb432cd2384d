/* Compares what a change writes with what the tracker has, and names a command for each difference.
 *
 * The commands touch only what the change has touched. No command marks a version of an actor type as rolled back, so
 * the undo of a restore does not bring such a mark back. */
#include "qvtctl/commands/undo.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "qvtctl/cli/label_flag.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/silo_label.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/commands/policy_effect.h"
#include "qvtctl/rollout/messages.h"
#include "json/message.h"
#include "quark/version/v1/change.fields.h"
#include "quark/version/v1/silo.fields.h"
#include "quark/version/v1/upgrade.fields.h"
#include "qvt/quark/version/v1/version_tracker.json.h"

/* Returns a request that reads the line's cluster. */
static ProtobufCMessage *new_read(const struct shell_line *line, const struct rpc *rpc)
{
    ProtobufCMessage *request = request_new_message(line->memory, rpc->request);
    *(const char **)request_field(line->memory, request, "cluster").member = line->cluster;
    *(protobuf_c_boolean *)request_field(line->memory, request, "linearizable").member = true;
    return request;
}

static const void *ask_all(const struct shell_line *line, struct session *session, const struct rpc *rpc)
{
    return ask_tracker(session, rpc, new_read(line, rpc));
}

/* ---- policies ---- */

/* No flag sets `service` or `inherits`, and an update needs at least one key. `now` may be NULL. */
static bool needs_file(struct arena *memory, const policy_message *old, const policy_message *now)
{
    struct policy_difference *keys;
    if (now == NULL && policy_diff(memory, NULL, old, &keys) == 0) {
        return true;
    }
    if (old->actor_type[0] == '\0') {
        return false;
    }
    return policy_inherits(old) != policy_inherits(now) || strcmp(old->service, now != NULL ? now->service : "") != 0;
}

static bool has_changed(struct arena *memory, const policy_message *old, const policy_message *now)
{
    struct policy_difference *keys;
    return policy_diff(memory, old, now, &keys) > 0 || needs_file(memory, old, now);
}

static void add_update(struct shell_line *line, const policy_message *old, const policy_message *now)
{
    struct shell_line flags = {.memory = line->memory};
    struct policy_difference *keys;
    const size_t count = policy_diff(line->memory, now, old, &keys);
    for (size_t i = 0; i < count; i++) {
        policy_flags_write(&flags, &keys[i], old);
    }

    shell_line_add_command(
        line, (struct advice){"policy update", {qvt_slice_text(old->actor_type)}, .more_flags = flags.text});
}

/* `apply` takes a key without effect only from an export, which it knows by the etag. */
static void add_to_file(struct service_lookup *lookup, list_policies_response *file, const policy_message *old)
{
    struct arena *memory = &lookup->session->memory;
    policy_message *copy = command_alloc(memory, sizeof *copy);
    *copy = *old;
    copy->etag = policy_effect_needs_export(lookup, old) ? old->etag : command_or_empty(NULL);
    copy->mod_revision = 0;

    *(policy_message **)request_field(memory, &file->base, "policies").member = copy;
}

static void add_apply(struct shell_line *line, const list_policies_response *file)
{
    struct buf json = BUF_INIT;
    struct json_writer writer;
    json_writer_init(&writer, &json);
    json_message_write(&writer, command_policy_list.rpc.answer, &file->base);
    if (writer.status != QVT_OK || buf_append_byte(&json, '\0') != QVT_OK) {
        command_end_without_memory();
    }

    shell_line_add_piped_command(line, (const char *)json.data, (struct advice){"apply", .more_flags = " -f -"});
    buf_deinit(&json);
}

/* Several policies come back in one change, because they may depend on each other. */
static void bring_policies_back(struct shell_line *line, struct session *session, const struct policy_change *change)
{
    struct service_lookup lookup = {.session = session};
    list_policies_response file;
    quark__version__v1__list_policies_response__init(&file);

    for (size_t i = 0; i < change->count; i++) {
        const policy_message *old = policy_find(change->before, change->writes[i].name);
        if (old != NULL && has_changed(line->memory, old, change->writes[i].policy)) {
            add_to_file(&lookup, &file, old);
        }
    }
    if (file.n_policies == 0) {
        return;
    }

    const policy_message *old = file.policies[0], *now = policy_change_result(change, old->actor_type);
    if (file.n_policies > 1 || old->etag[0] != '\0' || needs_file(line->memory, old, now)) {
        add_apply(line, &file);
    } else {
        add_update(line, old, now);
    }
}

static void delete_if_created(struct shell_line *line, const struct policy_change *change, const char *name)
{
    if (policy_find(change->before, name) == NULL && policy_change_result(change, name) != NULL) {
        shell_line_add_command(line, (struct advice){"policy delete", .arguments = {qvt_slice_text(name)}});
    }
}

static void undo_policies(struct shell_line *line, struct session *session, const struct policy_change *change)
{
    if (change->before == NULL) {
        return;
    }
    bring_policies_back(line, session, change);

    /* The default goes last, because the others may need its range. */
    for (size_t i = 0; i < change->count; i++) {
        if (change->writes[i].name[0] != '\0') {
            delete_if_created(line, change, change->writes[i].name);
        }
    }
    delete_if_created(line, change, "");
}

void undo_warn_of_policies(const struct harm_check *check, const struct policy_change *change)
{
    if (check->count > 0) {
        struct shell_line undo = shell_line_new(check->session);
        undo_policies(&undo, check->session, change);
        harm_warn(check, &undo);
    }
}

/* ---- floors ---- */

static uint32_t floor_of(const actor_type_state_message *state)
{
    return state != NULL ? state->state_floor : 0;
}

static void add_floor(struct shell_line *line, const char *actor_type, const actor_type_state_message *old)
{
    char number[12];
    (void)snprintf(number, sizeof number, "%" PRIu32, floor_of(old));
    shell_line_add_command(
        line, (struct advice){"floor set", .arguments = {qvt_slice_text(actor_type), qvt_slice_text(number)}});
}

void undo_floor(struct shell_line *line, struct session *session, char *actor_type)
{
    const struct rpc *rpc = &command_floor_get.rpc;
    get_actor_type_state_request *request = (void *)new_read(line, rpc);
    request->actor_type = actor_type;

    const get_actor_type_state_response *answer = ask_tracker(session, rpc, &request->base);
    if (answer != NULL) {
        add_floor(line, actor_type, answer->state);
    }
}

/* ---- scheduling ---- */

/* Adds the silo's present record to `changed` if it has another scheduling than this one. `all` may be NULL. */
static void collect_silo(struct arena *memory, list_silos_response *changed, const list_silos_response *all,
                         const char *silo_id, Quark__Version__V1__Scheduling scheduling)
{
    for (size_t i = 0; all != NULL && i < all->n_silos; i++) {
        if (all->silos[i]->scheduling != scheduling && strcmp(all->silos[i]->silo_id, silo_id) == 0) {
            *(silo_info_message **)request_field(memory, &changed->base, "silos").member = all->silos[i];
            return;
        }
    }
}

/* Adds the command for those silos that have this scheduling. */
static void add_silos(struct shell_line *line, const list_silos_response *silos, enum proto_scheduling scheduling,
                      const char *words)
{
    for (size_t next = 0; next < silos->n_silos;) {
        struct advice command = {.words = words};
        size_t count = 0;
        for (; next < silos->n_silos && count < ADVICE_ARGUMENTS_MAX; next++) {
            if ((enum proto_scheduling)silos->silos[next]->scheduling == scheduling) {
                command.arguments[count++] = qvt_slice_text(silos->silos[next]->silo_id);
            }
        }

        if (count > 0) {
            shell_line_add_command(line, command);
        }
    }
}

static void bring_scheduling_back(struct shell_line *line, const list_silos_response *silos)
{
    add_silos(line, silos, SCHEDULING_SCHEDULABLE, "silo uncordon");
    add_silos(line, silos, SCHEDULING_STAGED, "silo stage");
    add_silos(line, silos, SCHEDULING_CORDONED, "silo cordon");
    add_silos(line, silos, SCHEDULING_DRAINING, "silo drain");
}

void undo_scheduling(struct shell_line *line, struct session *session, const assumed_scheduling_message *change)
{
    const list_silos_response *all = ask_all(line, session, &rpc_list_silos);
    list_silos_response changed;
    quark__version__v1__list_silos_response__init(&changed);

    for (size_t i = 0; i < change->n_silo_ids; i++) {
        collect_silo(line->memory, &changed, all, change->silo_ids[i], change->scheduling);
    }
    bring_scheduling_back(line, &changed);
}

/* qvtctl would refuse the whole command for a label that looks like several. */
static void add_label(struct shell_line *line, const char *key, const char *value)
{
    const size_t size = strlen(key) + sizeof "=" + strlen(value);
    char *label = command_alloc(line->memory, size);
    (void)snprintf(label, size, "%s=%s", key, value);
    if (label_flag_joins_labels(label)) {
        report_notice("warning: only a request over HTTP or gRPC can set the label '%s' again", label);
        return;
    }

    shell_line_add_word(line, "--label");
    shell_line_add_word(line, label);
}

void undo_labels(struct shell_line *line, const silo_info_message *before, const silo_info_message *after)
{
    shell_line_add_command(line, (struct advice){"silo update", .arguments = {qvt_slice_text(before->silo_id)}});
    for (size_t i = 0; i < before->n_labels; i++) {
        const char *key = before->labels[i]->key, *value = before->labels[i]->value;
        const char *new_value = silo_label_value(after, key);
        if (new_value == NULL || strcmp(new_value, value) != 0) {
            add_label(line, key, value);
        }
    }

    for (size_t i = 0; i < after->n_labels; i++) {
        if (silo_label_value(before, after->labels[i]->key) == NULL) {
            shell_line_add_word(line, "--remove-label");
            shell_line_add_word(line, after->labels[i]->key);
        }
    }
}

/* ---- snapshots ---- */

static bool is_rejected_in(const service_message *service, const build_message *build)
{
    for (size_t i = 0; i < service->n_builds; i++) {
        if (service->builds[i]->key == build->key) {
            return (int)service->builds[i]->standing == STANDING_REJECTED;
        }
    }
    return false;
}

static void add_build_command(struct shell_line *line, const char *words, const service_message *service,
                              const build_message *build)
{
    shell_line_add_command(line, (struct advice){words,
                                                 {qvt_slice_text(service->name), qvt_slice_text(build_name(build))},
                                                 .more_flags = " --why 'undo a restore'"});
}

/* The proven build that is current once the rejections are back. NULL: none. */
static const build_message *find_remaining_build(const service_message *old, const service_message *restored)
{
    for (size_t i = 0; i < restored->n_builds; i++) {
        if ((int)restored->builds[i]->standing == STANDING_PROVEN && !is_rejected_in(old, restored->builds[i])) {
            return restored->builds[i];
        }
    }
    return NULL;
}

static void bring_builds_back(struct shell_line *line, const service_message *old, const service_message *restored)
{
    const build_message *current = service_current(old), *remaining = find_remaining_build(old, restored);
    if (current != NULL && (remaining == NULL || remaining->key != current->key)) {
        add_build_command(line, "rollout skip", old, current);
        shell_line_add_command(
            line, (struct advice){"rollout wait",
                                  .arguments = {qvt_slice_text(old->name), qvt_slice_text(build_name(current))}});
    }

    for (size_t i = 0; i < restored->n_builds; i++) {
        if ((int)restored->builds[i]->standing != STANDING_REJECTED && is_rejected_in(old, restored->builds[i])) {
            add_build_command(line, "rollout reject", old, restored->builds[i]);
        }
    }
}

/* `old` may be NULL. */
static void bring_type_back(struct shell_line *line, const char *name, const actor_type_state_message *old,
                            const actor_type_state_message *restored)
{
    if (floor_of(old) != floor_of(restored)) {
        add_floor(line, name, old);
    }
    if (old != NULL && old->current_version[0] != '\0' &&
        strcmp(old->current_version, restored->current_version) != 0) {
        shell_line_add_command(line, (struct advice){"rollout start",
                                                     {qvt_slice_text(name), qvt_slice_text(old->current_version)},
                                                     .more_flags = " --steps 100%:0s"});
    }
}

static const record_message *find_record(const snapshot_message *snapshot, const record_message *like)
{
    for (size_t i = 0; i < snapshot->n_records; i++) {
        const record_message *record = snapshot->records[i]->record;
        if (record->value_case == like->value_case && strcmp(record->key, like->key) == 0) {
            return record;
        }
    }
    return NULL;
}

static void undo_restored_settings(struct shell_line *line, struct session *session, const snapshot_message *snapshot)
{
    struct policy_change policies = {.before = ask_all(line, session, &command_policy_list.rpc)};
    const list_silos_response *all = ask_all(line, session, &rpc_list_silos);
    list_silos_response silos;
    quark__version__v1__list_silos_response__init(&silos);

    for (size_t i = 0; i < snapshot->n_records; i++) {
        const record_message *record = snapshot->records[i]->record;
        if ((int)record->value_case == RECORD_FIELD_POLICY) {
            policy_change_add(&policies, line->memory, record->key, record->policy);
        } else if ((int)record->value_case == RECORD_FIELD_SILO) {
            collect_silo(line->memory, &silos, all, record->key, record->silo->scheduling);
        }
    }

    bring_scheduling_back(line, &silos);
    undo_policies(line, session, &policies);
}

static void undo_restored_builds(struct shell_line *line, struct session *session, const snapshot_message *snapshot)
{
    const get_snapshot_response *present = ask_all(line, session, &rpc_get_snapshot);
    if (present == NULL || present->snapshot == NULL) {
        return;
    }

    for (size_t i = 0; i < snapshot->n_records; i++) {
        const record_message *record = snapshot->records[i]->record, *old = find_record(present->snapshot, record);
        if ((int)record->value_case == RECORD_FIELD_ACTOR_TYPE) {
            bring_type_back(line, record->key, old != NULL ? old->actor_type : NULL, record->actor_type);
        } else if ((int)record->value_case == RECORD_FIELD_SERVICE && old != NULL) {
            bring_builds_back(line, old->service, record->service);
        }
    }
}

void undo_restore(struct shell_line *line, struct session *session, const snapshot_message *snapshot)
{
    line->cluster = snapshot->cluster;
    undo_restored_settings(line, session, snapshot);
    undo_restored_builds(line, session, snapshot);
}
