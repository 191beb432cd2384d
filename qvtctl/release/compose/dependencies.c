/* Follows `depends_on`, the deepest dependency first. Compose would do that too, but it would recreate a running
 * database whose settings have changed, and run the old migration in a revert. So each service starts with --no-deps.
 *
 * A provider is a program that Compose runs in place of a container. Its variables reach only the containers of the
 * same `up`, so each `up` of a service names the service's providers too.
 *
 * A migration that outlasts the wait keeps running, because half a migration may be worse than a late one. */
#include <string.h>

#include "base/minmax.h"
#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

enum condition { STARTED, HEALTHY, COMPLETED };

struct dependency {
    struct dependency *next;
    const struct document_node *service;
    bool has_migrated; /* the service is a migration, and has had its one run */
    bool is_walked;    /* the release has met the service's own dependencies */
};

/* Version 1 of Compose may print `depends_on` as a list of names. */
static const struct document_node *find_service_of_rule(const struct compose *self, const struct document_node *rule)
{
    if (rule->key == NULL) {
        return file_find_service(self, document_text(rule, ""));
    }
    return file_find_service(self, rule->key);
}

static enum condition read_condition(const struct document_node *rule)
{
    const char *text = document_text(rule, "condition");
    if (strcmp(text, "service_completed_successfully") == 0) {
        return COMPLETED;
    }
    if (strcmp(text, "service_healthy") == 0) {
        return HEALTHY;
    }
    return STARTED;
}

static bool is_optional(const struct document_node *rule)
{
    return document_has_text(rule, "required", "false");
}

static bool is_provider(const struct document_node *service)
{
    return document_find(service, "provider") != NULL;
}

bool dependencies_is_migration(const struct compose *self, const struct document_node *service)
{
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        if (read_condition(document_find(document_find(each, "depends_on"), service->key)) == COMPLETED) {
            return true;
        }
    }
    return false;
}

static struct dependency *find_dependency(const struct compose *self, const struct document_node *service)
{
    struct dependency *dependency = self->dependencies;
    while (dependency != NULL && dependency->service != service) {
        dependency = dependency->next;
    }
    return dependency;
}

static struct dependency *find_or_add_dependency(struct compose *self, const struct document_node *service)
{
    struct dependency *dependency = find_dependency(self, service);
    if (dependency == NULL) {
        dependency = command_alloc(self->release.memory, sizeof *dependency);
        *dependency = (struct dependency){.next = self->dependencies, .service = service};
        self->dependencies = dependency;
    }
    return dependency;
}

bool dependencies_include(const struct compose *self, const struct document_node *service)
{
    return find_dependency(self, service) != NULL;
}

/* ---- waiting ---- */

static bool is_pending(const struct container *container, enum condition condition)
{
    if (condition == COMPLETED) {
        return container->runs;
    }
    return condition == HEALTHY && container->runs && strcmp(container->health, "starting") == 0;
}

static bool meets_condition(const struct container *container, enum condition condition)
{
    if (condition == COMPLETED) {
        return container_is(container, "exited") && strcmp(container->exit_code, "0") == 0;
    }
    return condition == STARTED || (container->runs && strcmp(container->health, "healthy") == 0);
}

static enum outcome give_up_waiting(const struct compose *self, const char *name, enum condition condition)
{
    struct failure *failure = self->release.failure;
    if (condition == HEALTHY) {
        return failure_add(failure, OUTCOME_FAILED, "the dependency %s is not healthy within --start-timeout", name);
    }

    failure_advise(failure, "run `%s` again to wait longer, or end the migration with `%s`", self->release.command,
                   tool_command(&self->plain_compose, WORDS("stop", name)));
    return failure_add(failure, OUTCOME_FAILED, "the migration %s has not ended within --start-timeout, and still runs",
                       name);
}

/* Waits until each container has met the condition or has failed. */
static enum outcome await_result(const struct compose *self, const struct document_node *service,
                                 enum condition condition, struct containers *out)
{
    const int64_t end_ms = session_now_ms() + self->compose.timeout_ms;
    for (;; rollout_waiter_sleep()) {
        OUTCOME_TRY(containers_list(self, service, out));

        size_t pending = 0;
        while (pending < out->count && !is_pending(&out->items[pending], condition)) {
            pending++;
        }
        if (pending == out->count) {
            return OUTCOME_OK;
        }

        if (session_now_ms() >= end_ms) {
            container_show_log(self, &out->items[pending]);
            return give_up_waiting(self, service->key, condition);
        }
    }
}

static enum outcome await_condition(const struct compose *self, const struct document_node *service,
                                    enum condition condition)
{
    struct failure *failure = self->release.failure;
    struct containers all;
    OUTCOME_TRY(await_result(self, service, condition, &all));
    if (all.count == 0) {
        return failure_add(failure, OUTCOME_FAILED, "the dependency %s has no container", service->key);
    }

    for (size_t i = 0; i < all.count; i++) {
        if (meets_condition(&all.items[i], condition)) {
            continue;
        }

        container_show_log(self, &all.items[i]);
        failure_advise(failure, "fix the cause, and run `%s` again", self->release.command);
        if (condition == HEALTHY) {
            return failure_add(failure, OUTCOME_FAILED, "the dependency %s is not healthy", service->key);
        }
        return failure_add(failure, OUTCOME_FAILED, "the migration %s has failed with the exit code %s", service->key,
                           all.items[i].exit_code);
    }
    return OUTCOME_OK;
}

/* ---- starting ---- */

/* Starts a service of which no container runs. If a container has lost its network, Compose must recreate it. Unlike a
 * removal, that keeps its anonymous volumes. Otherwise Compose gets `usual_flag`, which may be NULL. */
static enum outcome start_stopped_service(const struct compose *self, const struct document_node *service, size_t count,
                                          const char *usual_flag)
{
    struct containers all;
    OUTCOME_TRY(containers_list(self, service, &all));
    OUTCOME_TRY(networks_mark_stranded(self, &all));

    const char *flag = usual_flag;
    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i].is_marked) {
            flag = "--force-recreate";
        }
    }

    struct tool up;
    OUTCOME_TRY(containers_prepare_up(self, service, count, &up));
    tool_add(&up, WORDS(flag));
    return tool_run(&up, WORDS("--detach", service->key));
}

/* ---- migrations ---- */

static bool has_completed(const struct containers *all)
{
    return all->count > 0 && meets_condition(&all->items[0], COMPLETED);
}

/* An interrupted release may have left the migration running. That run counts if Compose finds no change in it. */
static enum outcome await_earlier_run(const struct compose *self, const struct document_node *service, bool *counts)
{
    struct containers all;
    release_print(&self->release, "waiting for the migration %s, which runs already", service->key);
    OUTCOME_TRY(await_result(self, service, COMPLETED, &all));

    struct tool up;
    OUTCOME_TRY(containers_prepare_up(self, service, 0, &up));
    OUTCOME_TRY(tool_run_quietly(&up, WORDS("--no-start", service->key)));
    OUTCOME_TRY(containers_list(self, service, &all));
    *counts = has_completed(&all);
    return OUTCOME_OK;
}

static enum outcome run_migration(struct compose *self, const struct document_node *service,
                                  const struct containers *all)
{
    /* A build gets its containers only after its migrations. */
    bool has_run = containers_count(&self->before, self->build) > 0 && has_completed(all);
    if (!has_run) {
        OUTCOME_TRY(build_align_image(self, service));
    }
    if (containers_count_running(all, NULL) > 0) {
        OUTCOME_TRY(await_earlier_run(self, service, &has_run));
    }

    if (!has_run) {
        release_print(&self->release, "running the migration %s", service->key);
        OUTCOME_TRY(start_stopped_service(self, service, 0, NULL));
        OUTCOME_TRY(await_condition(self, service, COMPLETED));
    }

    (void)utf8_append(self->migrated, sizeof self->migrated, "%s%s", self->migrated[0] != '\0' ? ", " : "",
                      service->key);
    return OUTCOME_OK;
}

/* ---- all dependencies ---- */

static enum outcome start_dependency(const struct compose *self, const struct document_node *service, size_t count)
{
    release_print(&self->release, "starting the dependency %s", service->key);
    return start_stopped_service(self, service, max_size(count, file_read_scale(service, 1)), "--no-recreate");
}

static enum outcome meet_dependency(struct compose *self, const struct document_node *service, enum condition condition)
{
    struct dependency *dependency = find_or_add_dependency(self, service);

    /* Another guarded service has releases of its own, which run its migrations. */
    if (!file_is_guarded(self, service)) {
        OUTCOME_TRY(dependencies_meet(self, service));
    }
    if (is_provider(service)) {
        return OUTCOME_OK;
    }

    struct containers all;
    OUTCOME_TRY(containers_list(self, service, &all));
    if (!dependencies_is_migration(self, service)) {
        if (containers_count_running(&all, NULL) == 0) {
            OUTCOME_TRY(start_dependency(self, service, all.count));
        }
        return await_condition(self, service, condition);
    }

    if (!self->is_untried) {
        return OUTCOME_OK;
    }
    if (dependency->has_migrated) {
        return await_condition(self, service, condition);
    }
    dependency->has_migrated = true;
    return run_migration(self, service, &all);
}

/* Whether `compose up SERVICE` would include the other service. It turns on the profiles of SERVICE. */
static enum outcome check_enabled(const struct compose *self, const struct document_node *other, bool *is_enabled)
{
    *is_enabled = document_first(other, "profiles") == NULL;
    for (const struct document_node *ours = document_first(self->service, "profiles"); ours != NULL;
         ours = ours->next) {
        for (const struct document_node *its = document_first(other, "profiles"); its != NULL; its = its->next) {
            *is_enabled |= strcmp(document_text(ours, ""), document_text(its, "")) == 0;
        }
    }

    if (!*is_enabled) {
        const struct document_node *file;
        OUTCOME_TRY(tool_read(&self->plain_compose, WORDS("config"), &file));
        *is_enabled = document_find(document_find(file, "services"), other->key) != NULL;
    }
    return OUTCOME_OK;
}

/* The file may turn a service off by giving it no container. */
static bool is_scaled_to_zero(const struct document_node *service)
{
    return strcmp(document_text(service, "scale"), "0") == 0 ||
           strcmp(document_text(service, "deploy replicas"), "0") == 0;
}

static enum outcome follow_rule(struct compose *self, const struct document_node *rule)
{
    const struct document_node *service = find_service_of_rule(self, rule);
    if (service == NULL || service == self->service || is_scaled_to_zero(service)) {
        return OUTCOME_OK;
    }

    bool is_enabled = true;
    if (is_optional(rule)) {
        OUTCOME_TRY(check_enabled(self, service, &is_enabled));
    }
    if (!is_enabled) {
        release_print(&self->release, "leaving out %s, because it is not required and its profile is off",
                      service->key);
        return OUTCOME_OK;
    }

    /* A revert goes on too, because the build that it leaves may be what harms the dependency. */
    const enum outcome outcome = meet_dependency(self, service, read_condition(rule));
    if (outcome != OUTCOME_OK && (is_optional(rule) || !self->is_untried)) {
        report_notice("warning: %s; the release goes on, because %s", self->release.failure->reason,
                      is_optional(rule) ? "the file has `required: false`" : "the build is proven");
        *self->release.failure = (struct failure){.reason = ""};
        return OUTCOME_OK;
    }
    return outcome;
}

/* Compose refuses a file whose dependencies form a cycle. */
enum outcome dependencies_meet(struct compose *self, const struct document_node *service)
{
    struct dependency *dependency = find_or_add_dependency(self, service);
    if (dependency->is_walked) {
        return OUTCOME_OK;
    }

    for (const struct document_node *rule = document_first(service, "depends_on"); rule != NULL; rule = rule->next) {
        OUTCOME_TRY(follow_rule(self, rule));
    }
    dependency->is_walked = true;
    return OUTCOME_OK;
}

enum outcome dependencies_add_providers(const struct compose *self, const struct document_node *service,
                                        struct tool *up)
{
    for (const struct document_node *rule = document_first(service, "depends_on"); rule != NULL; rule = rule->next) {
        const struct document_node *other = find_service_of_rule(self, rule);
        bool is_needed = is_provider(other);
        if (is_needed && is_optional(rule)) {
            OUTCOME_TRY(check_enabled(self, other, &is_needed));
        }

        if (is_needed) {
            tool_add(up, WORDS(other->key));
            OUTCOME_TRY(dependencies_add_providers(self, other, up));
        }
    }
    return OUTCOME_OK;
}
