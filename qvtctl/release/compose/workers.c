/* A worker is another running service with the released image. No proxy stands before it, so the guard cannot judge it.
 * It gets the image only when the build is current. */
#include <string.h>

#include "qvtctl/release/compose/compose.h"

struct worker {
    const struct document_node *service;
    bool is_dependency; /* the released service depends on it */
};

static bool may_be_worker(const struct compose *self, const struct document_node *service)
{
    return build_is_shared(self, service) && !file_is_guarded(self, service) && !file_is_part_of_qvt(service) &&
           !dependencies_is_migration(self, service);
}

enum outcome workers_check_networks(const struct compose *self)
{
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        if (may_be_worker(self, each)) {
            OUTCOME_TRY(networks_check_unchanged(self, each));
        }
    }
    return OUTCOME_OK;
}

enum outcome workers_prepare(struct compose *self)
{
    for (const struct document_node *each = document_first(self->file, "services"); each != NULL; each = each->next) {
        if (!may_be_worker(self, each)) {
            continue;
        }

        struct containers all;
        OUTCOME_TRY(containers_list(self, each, &all));
        if (containers_count_running(&all, NULL) > 0) {
            struct worker *worker =
                request_append(self->release.memory, (void **)&self->workers, &self->worker_count, sizeof *worker);
            *worker = (struct worker){each, dependencies_include(self, each)};
            OUTCOME_TRY(build_align_image(self, each));
        } else if (all.count > 0) {
            release_print(&self->release, "%s does not run, so the release neither starts nor updates it", each->key);
        }
    }
    return OUTCOME_OK;
}

static enum outcome update_worker(struct compose *self, const struct worker *worker)
{
    const struct document_node *service = worker->service;
    struct containers all;
    OUTCOME_TRY(containers_list(self, service, &all));
    if (containers_count_running(&all, NULL) == 0) {
        return OUTCOME_OK;
    }

    /* Changed settings alone never recreate a running dependency. */
    if (worker->is_dependency && strcmp(all.items[0].image_id, build_read_image_id(self, service)) == 0) {
        return OUTCOME_OK;
    }

    /* Compose reads the file again, and would give the worker a later image that nobody has tried. */
    OUTCOME_TRY(build_check_unchanged(self));
    OUTCOME_TRY(dependencies_meet(self, service));

    if (compose_prints_details()) {
        release_print(&self->release, "bringing the worker %s up to date", service->key);
    }
    struct tool up;
    OUTCOME_TRY(containers_prepare_up(self, service, file_read_scale(service, all.count), &up));
    up.timeout_ms = INT64_MAX; /* the worker may use its whole stop_grace_period for its last job */
    return tool_run(&up, WORDS("--detach", "--no-build", service->key));
}

enum outcome workers_update(struct compose *self)
{
    for (size_t i = 0; i < self->worker_count; i++) {
        if (update_worker(self, &self->workers[i]) != OUTCOME_OK) {
            return failure_add(self->release.failure, OUTCOME_FAILED,
                               "build %s is current, but the worker %s is not updated", self->build,
                               self->workers[i].service->key);
        }
    }
    return OUTCOME_OK;
}
