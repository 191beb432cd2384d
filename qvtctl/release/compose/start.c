/* Asks Docker why a build lacks silos, so that the user need not wait for --start-timeout to learn it.
 *
 * The release gives up early only if all containers of the build have ended for good. Anything else gets a warning. A
 * container that restarts may be waiting for its database, and a program may get its endpoints from a file. */
#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

static bool has_crashed(const struct compose *self, const struct container *container)
{
    if (container_is(container, "exited") || container_is(container, "restarting")) {
        return true;
    }

    /* An older container may have restarted long ago. */
    return container->has_restarted && !containers_have_id(&self->before, container->id);
}

/* Returns a container of the build, and prefers one that has crashed. NULL: the build has none. */
static const struct container *find_example(const struct compose *self, const struct containers *all)
{
    const struct container *example = NULL;
    for (size_t i = 0; i < all->count; i++) {
        if (container_has_build(&all->items[i], self->build) && (example == NULL || !has_crashed(self, example))) {
            example = &all->items[i];
        }
    }
    return example;
}

static void report_crash(struct compose *self, const struct container *container, struct start_watch *watch)
{
    (void)utf8_format(watch->cause, sizeof watch->cause, "the container %s has ended", container->name);

    /* Docker forgets the exit code when the container runs again. */
    if (!container_is(container, "running")) {
        (void)utf8_append(watch->cause, sizeof watch->cause, " with exit code %s", container->exit_code);
    }

    if (!self->has_warned_of_crash) {
        report_notice("warning: %s%s", watch->cause,
                      container->runs ? "; Docker restarts it, so the release waits until --start-timeout" : "");
        container_show_log(self, container);
        self->has_warned_of_crash = true;
    }
}

static void report_missing_silo(const struct compose *self, const struct container *container,
                                struct start_watch *watch)
{
    if (container->has_endpoints) {
        (void)utf8_format(watch->cause, sizeof watch->cause, "the container %s runs, so " RELEASE_ENDPOINTS_HINT,
                          container->name);
    } else {
        (void)utf8_format(watch->cause, sizeof watch->cause,
                          "its containers have no QVT_ENDPOINTS, so add that variable to the environment of %s, unless "
                          "the program finds the tracker in another way",
                          self->service->key);
    }

    if (release_warn_of_late_start(&self->release, watch)) {
        container_show_log(self, container);
    }
}

bool start_watch_containers(struct release *release, struct start_watch *watch)
{
    struct compose *self = (struct compose *)release;
    const bool had_all_ended = self->had_all_ended;
    self->had_all_ended = false;

    struct containers all;
    if (!containers_try_list(self, self->service, &all)) {
        return true;
    }
    const struct container *example = find_example(self, &all);
    if (example == NULL) {
        return true;
    }

    if (!has_crashed(self, example)) {
        if (watch->has_no_silo && example->runs && self->agent == NULL) {
            report_missing_silo(self, example, watch);
        }
        return true;
    }
    report_crash(self, example, watch);

    /* The guard judges a build that has a rollout, and the release restarts the containers of a current build. It looks
     * twice, because a silo may have registered since the last poll. */
    self->had_all_ended =
        watch->has_no_silo && !release->observed.is_current && containers_count_running(&all, self->build) == 0;
    return !(had_all_ended && self->had_all_ended);
}
