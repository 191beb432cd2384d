/* A key does not act if it is in the wrong policy: finds read the policy of their actor type, and the rollout of a
 * service reads that of the service. A key may also come too late, because a rollout keeps most keys from its start.
 *
 * A key in the wrong policy is refused, because its user would rely on it. It only gets a warning if the name merely
 * resembles that of a service, or if a file repeats what is stored or was exported. A key that comes too late gets a
 * warning too.
 *
 * The tracker's lists tell what a name stands for. An unknown name passes, because policies may come before silos. If the
 * tracker refuses a list, the keys pass too. */
#include "qvtctl/commands/policy_effect.h"

#include <string.h>
#include <strings.h>

#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/own_advice.h"
#include "qvtctl/cli/typed_command.h"
#include "qvtctl/commands/all.h"
#include "qvtctl/rollout/messages.h"
#include "quark/version/v1/policy.fields.h"
#include "quark/version/v1/silo.fields.h"
#include "quark/version/v1/upgrade.fields.h"

enum { NAMES_MAX = 5, NAMES_TEXT_MAX = 512 };

/* The first few names of keys, services or actor types. They are borrowed. */
struct names {
    const char *items[NAMES_MAX];
    size_t count;
    bool has_more;
};

static bool has_name(const struct names *names, const char *name)
{
    for (size_t i = 0; i < names->count; i++) {
        if (strcmp(names->items[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static void add_name(struct names *names, const char *name)
{
    if (has_name(names, name)) {
        return;
    }

    if (names->count < NAMES_MAX) {
        names->items[names->count++] = name;
    } else {
        names->has_more = true;
    }
}

static const char *show_names(const struct names *names, char out[NAMES_TEXT_MAX])
{
    out[0] = '\0';
    for (size_t i = 0; i < names->count; i++) {
        (void)utf8_append(out, NAMES_TEXT_MAX, "%s%s", i > 0 ? ", " : "", UTF8_SHORT_TEXT(names->items[i]));
    }
    (void)utf8_append(out, NAMES_TEXT_MAX, "%s", names->has_more ? " and more" : "");
    return out;
}

/* ---- what a name stands for ---- */

/* NULL: this call has failed, or an earlier one. */
static const void *ask_for_list(struct service_lookup *lookup, const struct rpc *rpc, void *request)
{
    if (lookup->has_failed) {
        return NULL;
    }

    const void *list = ask_tracker(lookup->session, rpc, request);
    lookup->has_failed = list == NULL;
    return list;
}

/* The service with this name, or else one whose name differs only in letter case. NULL: none. */
static const char *find_service(struct service_lookup *lookup, const char *name)
{
    if (lookup->services == NULL) {
        lookup->services =
            ask_for_list(lookup, &rpc_list_services, ask_new_request(lookup->session, &rpc_list_services));
    }

    const char *similar = NULL;
    for (size_t i = 0; lookup->services != NULL && i < lookup->services->n_services; i++) {
        const char *service = lookup->services->services[i]->name;
        if (strcmp(service, name) == 0) {
            return service;
        }
        if (strcasecmp(service, name) == 0) {
            similar = service;
        }
    }
    return similar;
}

/* Call it after find_service. A cluster without services has no key in the wrong policy, so its silos are not listed. */
static size_t list_silos(struct service_lookup *lookup)
{
    if (lookup->silos == NULL && lookup->services != NULL && lookup->services->n_services > 0) {
        lookup->silos = ask_for_list(lookup, &rpc_list_silos, ask_new_request(lookup->session, &rpc_list_silos));
    }
    return lookup->silos != NULL ? lookup->silos->n_silos : 0;
}

static bool offers_type(const silo_info_message *silo, const char *name)
{
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        if (strcmp(silo->actor_type_versions[i]->key, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The policies that the user probably meant, if some keys have no effect under a name. */
struct meant {
    struct names names; /* empty: the keys may act */
    /* False: the name only resembles that of a service, so it may be that of a type or a service whose silos come later. */
    bool is_certain;
};

/* For the keys of finds. */
static struct meant find_meant_types(struct service_lookup *lookup, const char *name)
{
    const struct meant none = {.is_certain = false};
    const char *service = find_service(lookup, name);
    if (service == NULL) {
        return none;
    }

    struct names types = {.count = 0};
    for (size_t i = 0, count = list_silos(lookup); i < count; i++) {
        const silo_info_message *silo = lookup->silos->silos[i];
        if (offers_type(silo, name)) {
            return none;
        }
        for (size_t j = 0; strcmp(silo->service, service) == 0 && j < silo->n_actor_type_versions; j++) {
            add_name(&types, silo->actor_type_versions[j]->key);
        }
    }
    return (struct meant){types, .is_certain = types.count > 0 && strcmp(service, name) == 0};
}

/* For the keys of rollouts. */
static struct meant find_meant_services(struct service_lookup *lookup, const char *name)
{
    const struct meant none = {.is_certain = false};
    const char *similar = find_service(lookup, name);
    if (similar != NULL && strcmp(similar, name) == 0) {
        return none;
    }

    struct meant services = none;
    for (size_t i = 0, count = list_silos(lookup); i < count; i++) {
        const silo_info_message *silo = lookup->silos->silos[i];
        if ((int)silo->status == SILO_STATUS_DEAD || !offers_type(silo, name)) {
            continue;
        }
        if (silo->service[0] == '\0' || strcmp(silo->service, name) == 0) {
            return none;
        }
        add_name(&services.names, silo->service);
        services.is_certain = true;
    }

    if (services.names.count == 0 && similar != NULL) {
        add_name(&services.names, similar);
    }
    return services;
}

bool policy_effect_ignores_mode(struct service_lookup *lookup, const policy_message *policy)
{
    if (policy == NULL || policy->actor_type[0] == '\0') {
        return false;
    }

    /* A range also sets the mode. */
    const bool sets_mode = (int)policy->mode != COMPATIBILITY_MODE_UNSPECIFIED || policy->range[0] != '\0';
    return sets_mode && find_meant_types(lookup, policy->actor_type).names.count > 0;
}

/* ---- keys in the wrong policy ---- */

static bool is_key_of_finds(const char *path)
{
    return strcmp(path, "mode") == 0 || strcmp(path, "range") == 0 || strcmp(path, "selector") == 0 ||
           strcmp(path, "no_older") == 0;
}

static bool is_key_of_rollouts(const char *path)
{
    return strstr(path, "rollout.") == path;
}

enum { KEY_GROUP_COUNT = 2 };

/* Keys that act only in the policy of an actor type, or only in that of a service. */
static const struct key_group {
    bool (*has_key)(const char *path);
    struct meant (*find_meant)(struct service_lookup *lookup, const char *name);
    const char *reason;
} KEY_GROUPS[KEY_GROUP_COUNT] = {
    {is_key_of_finds, find_meant_types, "a find reads the policy of its actor type"},
    {is_key_of_rollouts, find_meant_services, "a rollout reads the policy of its service"},
};

/* The keys that the user has named in one write, divided into those of a group and the others. */
struct sorted_keys {
    const struct policy_change *change;
    const struct policy_write *write;
    const struct key_group *group;

    struct names names;            /* the keys of the group that get a value */
    struct shell_line flags;       /* the flags that set them */
    struct shell_line other_flags; /* the flags for the rest of the write */
    bool asks_for_them;            /* false: a file only repeats their stored values, or is an export */
    struct meant meant;            /* empty if the write has no such key */
};

static struct sorted_keys sort_keys(struct service_lookup *lookup, const struct policy_change *change,
                                    const struct policy_write *write, const struct key_group *group)
{
    const struct shell_line empty = shell_line_new(lookup->session);
    struct sorted_keys sorted = {change, write, group, .flags = empty, .other_flags = empty};
    if (write->name[0] == '\0' || write->policy == NULL) {
        return sorted;
    }

    const policy_message *policy = write->policy, *stored = policy_find(change->before, write->name);
    struct policy_difference *keys;
    const size_t count = policy_keys(empty.memory, stored, policy, &keys);
    for (const struct policy_difference *key = keys; key < keys + count; key++) {
        const bool is_named = change->edit != NULL ? policy_edit_names(change->edit, key->path) : key->after != NULL;
        if (is_named && key->after != NULL && group->has_key(key->path)) {
            const bool is_stored = key->before != NULL && strcmp(key->before, key->after) == 0;
            sorted.asks_for_them |= !change->is_from_file || (!is_stored && policy->etag[0] == '\0');
            add_name(&sorted.names, key->field);
            policy_flags_write(&sorted.flags, key, policy);
        } else if (is_named) {
            policy_flags_write(&sorted.other_flags, key, policy);
        }
    }

    /* A range sets the mode only in a policy that has none, and the meant policy may have one. */
    if (has_name(&sorted.names, "range") && (int)policy->mode == COMPATIBILITY_MODE_UNSPECIFIED) {
        shell_line_add_text(&sorted.flags, " --mode range");
    }
    if (sorted.names.count > 0) {
        sorted.meant = group->find_meant(lookup, write->name);
    }
    return sorted;
}

/* Appends a command with the flags of the running one that fit any policy. */
static void add_command(struct shell_line *advice, const char *words, const char *name, const char *own_flags)
{
    static const char *const repeated[] = {"--who", "--why", "--yes", "--timeout", "--output"};
    struct shell_line flags = {.memory = advice->memory};
    shell_line_add_text(&flags, own_flags);
    for (size_t i = 0; i < sizeof repeated / sizeof repeated[0]; i++) {
        typed_command_copy_flag(&flags, repeated[i]);
    }
    shell_line_add_command(advice, (struct advice){words, {qvt_slice_text(name)}, .more_flags = flags.text});
}

/* Appends the command for the keys that are in the right policy. An etag and a request id belong to that write. */
static void add_rest_of_write(struct shell_line *advice, struct sorted_keys *sorted)
{
    if (sorted->other_flags.len == 0 || sorted->change->is_from_file) {
        return;
    }

    typed_command_copy_flag(&sorted->other_flags, "--if-match");
    typed_command_copy_flag(&sorted->other_flags, "--request-id");
    add_command(advice, sorted->change->edit != NULL ? "policy update" : "policy set", sorted->write->name,
                sorted->other_flags.text);
}

/* Says why the keys have no effect, and how they would act. `advice` has the commands that must come first. */
static const char *describe_wrong_policy(const struct sorted_keys *sorted, struct shell_line *advice)
{
    const struct names *meant = &sorted->meant.names;
    for (size_t i = 0; i < meant->count; i++) {
        add_command(advice, "policy update", meant->items[i], sorted->flags.text);
    }

    char key_names[NAMES_TEXT_MAX], meant_names[NAMES_TEXT_MAX];
    const size_t size = advice->len + 4 * NAMES_TEXT_MAX;
    char *text = command_alloc(advice->memory, size);
    (void)utf8_format(text, size, "setting %s for '%s' has no effect, because %s (%s); run `%s`%s%s",
                      show_names(&sorted->names, key_names), UTF8_SHORT_TEXT(sorted->write->name),
                      sorted->group->reason, show_names(meant, meant_names), advice->text,
                      meant->has_more ? ", and the same for the others" : "",
                      sorted->change->is_from_file ? ", and correct the file" : "");
    return text;
}

static enum exit_code check_write(struct service_lookup *lookup, const struct policy_change *change,
                                  const struct policy_write *write)
{
    for (const struct key_group *group = KEY_GROUPS; group < KEY_GROUPS + KEY_GROUP_COUNT; group++) {
        struct sorted_keys sorted = sort_keys(lookup, change, write, group);
        if (lookup->has_failed && session_is_unreachable(lookup->session->error.status)) {
            return ask_report(lookup->session);
        }

        if (sorted.asks_for_them && sorted.meant.is_certain) {
            struct shell_line advice = shell_line_new(lookup->session);
            add_rest_of_write(&advice, &sorted);
            return report(EXIT_USAGE, "nothing was changed: %s", describe_wrong_policy(&sorted, &advice));
        }
    }
    return EXIT_DONE;
}

enum exit_code policy_effect_check(struct service_lookup *lookup, const struct policy_change *change)
{
    for (size_t i = 0; i < change->count; i++) {
        EXIT_TRY(check_write(lookup, change, &change->writes[i]));
    }
    return EXIT_DONE;
}

bool policy_effect_needs_export(struct service_lookup *lookup, const policy_message *policy)
{
    const struct policy_change change = {.before = NULL};
    const struct policy_write write = {policy->actor_type, policy};
    for (const struct key_group *group = KEY_GROUPS; group < KEY_GROUPS + KEY_GROUP_COUNT; group++) {
        if (sort_keys(lookup, &change, &write, group).meant.is_certain) {
            return true;
        }
    }
    return false;
}

static void warn_of_wrong_policy(struct service_lookup *lookup, const struct policy_change *change,
                                 const struct policy_write *write)
{
    for (const struct key_group *group = KEY_GROUPS; group < KEY_GROUPS + KEY_GROUP_COUNT; group++) {
        const struct sorted_keys sorted = sort_keys(lookup, change, write, group);
        if (sorted.meant.names.count > 0) {
            struct shell_line advice = shell_line_new(lookup->session);
            report_notice("warning: %s", describe_wrong_policy(&sorted, &advice));
        }
    }
}

/* ---- keys that come too late ---- */

/* The record of a rollout has a time in each step, so a policy needs them too for a comparison. */
static void fill_step_times(struct arena *memory, rollout_policy_message *values)
{
    rollout_step_message **steps = command_alloc(memory, values->n_steps * sizeof *steps);
    for (size_t i = 0; i < values->n_steps; i++) {
        steps[i] = command_alloc(memory, sizeof **steps);
        *steps[i] = *values->steps[i];
        if (steps[i]->time == NULL) {
            steps[i]->time = request_new_duration(memory, UINT64_C(1000) * rollout_step_default_seconds(steps[i]));
        }
    }
    values->steps = steps;
}

/* As rollout_settings_resolve, but returns a policy with only the keys that a rollout keeps from its start. */
static const policy_message *resolve_kept_keys(struct arena *memory, const rollout_message *rollout,
                                               const policy_message *own, const policy_message *general,
                                               const rollout_policy_message *built_in)
{
    struct rollout_settings *settings = command_alloc(memory, sizeof *settings);
    rollout_settings_resolve(settings, rollout, own, general, built_in);
    rollout_settings_clear_unkept(settings);
    fill_step_times(memory, &settings->values);

    policy_message *policy = (policy_message *)request_new_message(memory, &quark__version__v1__policy__descriptor);
    policy->rollout = &settings->values;
    return policy;
}

/* Adds the keys that the change sets for this service or type, and in which its rollout has another value. */
static void add_late_keys(struct names *late, struct arena *memory, const struct policy_change *change,
                          const rollout_message *rollout, const char *owner)
{
    const rollout_policy_message *built_in =
        rollout_has_service(rollout) ? &ROLLOUT_BUILT_IN_SERVICE : &ROLLOUT_BUILT_IN_TYPE;
    const policy_message *kept = resolve_kept_keys(memory, rollout, NULL, NULL, built_in);
    if ((int)rollout->on_bad_version == BAD_VERSION_ACTION_UNSPECIFIED) { /* a rollout stored by 0.9.0 or earlier */
        kept->rollout->on_bad_version = QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_FREEZE;
    }

    const policy_message *wanted = resolve_kept_keys(memory, NULL, policy_change_result(change, owner),
                                                     policy_change_result(change, ""), built_in);

    struct policy_difference *keys;
    const size_t count = policy_diff(memory, kept, wanted, &keys);
    for (size_t i = 0; i < count; i++) {
        if (policy_change_names(change, memory, owner, keys[i].path)) {
            add_name(late, keys[i].field);
        }
    }
}

/* A rollback of a one-way rollout would strand actors, and several types may each have their own target. */
static bool can_start_again(const rollout_message *rollout)
{
    return !rollout->one_way && (rollout_has_service(rollout) || rollout->n_actor_types == 1);
}

static const char *advise_on_rollout(struct session *session, const rollout_message *rollout,
                                     struct rollout_names names)
{
    struct shell_line advice = shell_line_new(session);
    if ((int)rollout->state == ROLLOUT_STATE_RUNNING) {
        shell_line_add_text(&advice, ". To hold it, run ");
        shell_line_add_text(&advice, OWN_ADVICE("rollout pause", ADVICE_ROLLOUT(names.owner, names.target)));
    }

    if (can_start_again(rollout)) {
        struct shell_line again = shell_line_new(session);
        shell_line_add_command(&again, (struct advice){"rollout rollback", ADVICE_ROLLOUT(names.owner, names.target)});
        shell_line_add_command(&again, (struct advice){"rollout start", .arguments = {qvt_slice_text(names.owner),
                                                                                      qvt_slice_text(names.target)}});

        shell_line_add_text(&advice, ". To start it again with the new policy, run `");
        shell_line_add_text(&advice, again.text);
        shell_line_add_text(&advice, "`; this moves its actors back, and a running release may then stop the build");
    }
    return command_or_empty(advice.text);
}

static void warn_of_late_keys(struct session *session, const struct policy_change *change,
                              const rollout_message *rollout)
{
    struct names late = {.count = 0};
    if (rollout_has_service(rollout)) {
        add_late_keys(&late, &session->memory, change, rollout, rollout->service);
    } else {
        for (size_t i = 0; i < rollout->n_actor_types; i++) {
            add_late_keys(&late, &session->memory, change, rollout, rollout->actor_types[i]->actor_type);
        }
    }
    if (late.count == 0) {
        return;
    }

    char keys[NAMES_TEXT_MAX];
    const struct rollout_names names =
        rollout_names(rollout, rollout->n_actor_types > 0 ? rollout->actor_types[0] : NULL);
    report_notice("warning: setting %s has no effect on the open rollout of '%s' to %s, only on the next one%s",
                  show_names(&late, keys), UTF8_SHORT_TEXT(names.owner), UTF8_SHORT_TEXT(names.target),
                  advise_on_rollout(session, rollout, names));
}

static void warn_of_open_rollouts(struct service_lookup *lookup, const struct policy_change *change)
{
    const struct rpc *rpc = &command_rollout_list.rpc;
    list_rollouts_request *request = ask_new_request(lookup->session, rpc);
    request->open_only = true;

    const list_rollouts_response *list = ask_for_list(lookup, rpc, request);
    for (size_t i = 0; list != NULL && i < list->n_rollouts; i++) {
        warn_of_late_keys(lookup->session, change, list->rollouts[i]);
    }
}

static bool has_rollout_keys(const policy_message *policy)
{
    return policy != NULL && policy->rollout != NULL;
}

void policy_effect_warn(struct service_lookup *lookup, const struct policy_change *change)
{
    bool touches_rollouts = false;
    for (size_t i = 0; i < change->count; i++) {
        const struct policy_write *write = &change->writes[i];
        warn_of_wrong_policy(lookup, change, write);
        touches_rollouts = touches_rollouts || has_rollout_keys(write->policy) ||
                           has_rollout_keys(policy_find(change->before, write->name));
    }

    if (touches_rollouts) {
        warn_of_open_rollouts(lookup, change);
    }
}
