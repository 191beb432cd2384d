/* The simulation's command line. The program runs one story (a simulated scenario) for each seed. If a story breaks a
 * rule, the program prints the rule and the command that repeats the story, and continues with the next seed.
 *
 * --expect-broken is for mutants, which are builds with a deliberate bug. The program then ends at the first story that
 * breaks a rule, and fails if no story does.
 *
 * A broken invariant of the tracker's code counts as a broken rule. But a mutant tests either the judges or one
 * invariant. So --expect-broken ignores invariants, unless --invariant names one. The run then fails if anything else
 * breaks first. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/invariants/report.h"
#include "tests/simulation/world.h"

enum { BROKEN_MAX = 20 }; /* The program ends after this many failed stories. */

struct run_plan {
    uint64_t from;
    uint64_t count;
    bool tracing;
    enum story story;
    bool expects_broken;   /* The build has a deliberate bug, so some story must break a rule. */
    const char *invariant; /* Text that identifies the invariant that the mutant must break, or NULL. */
};

/* Statistics of all stories, which the program prints at its end. */
static struct {
    uint64_t changes, acknowledged, refused, uncertain, expired, watched, resets, reads, steps, drained, called,
        retirable, homed_calls, arrivals, load_moves, blamed, good, bad, completed, put_back, unguarded, started,
        replaced, found, rejected, overflows, by_hand, uncompared, claimed, release_drains, cancelled, let_go, excused,
        left, kept, unreachable, stopped, routes, tested, kept_labels, stalled;
} total;

static bool read_number(const char *text, uint64_t *out)
{
    char *end = NULL;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && end != text && *end == '\0';
}

static bool parse_flags(struct run_plan *plan, int argc, char **argv)
{
    *plan = (struct run_plan){.from = 1, .count = 100};
    for (int i = 1; i < argc; i++) {
        bool has_value = i + 1 < argc;
        if (strcmp(argv[i], "--trace") == 0) {
            plan->tracing = true;
        } else if (strcmp(argv[i], "--homes") == 0) {
            plan->story = STORY_HOMES;
        } else if (strcmp(argv[i], "--releases") == 0) {
            plan->story = STORY_RELEASE;
        } else if (strcmp(argv[i], "--services") == 0) {
            plan->story = STORY_SERVICES;
        } else if (strcmp(argv[i], "--callers") == 0) {
            plan->story = STORY_CALLERS;
        } else if (strcmp(argv[i], "--groups") == 0) {
            plan->story = STORY_GROUPS;
        } else if (strcmp(argv[i], "--expect-broken") == 0) {
            plan->expects_broken = true;
        } else if (strcmp(argv[i], "--invariant") == 0 && has_value) {
            plan->invariant = argv[++i];
        } else if (strcmp(argv[i], "--seed") == 0 && has_value && read_number(argv[++i], &plan->from)) {
            plan->count = 1;
        } else if (strcmp(argv[i], "--from") == 0 && has_value && read_number(argv[++i], &plan->from)) {
            continue;
        } else if (strcmp(argv[i], "--count") == 0 && has_value && read_number(argv[++i], &plan->count)) {
            continue;
        } else {
            return false;
        }
    }
    return true;
}

static void add_common_totals(const struct log_judge *judge, const struct upgrade_judge *upgrades)
{
    total.steps += upgrades->steps;
    total.drained += upgrades->drained;
    total.called += upgrades->called;
    total.retirable += upgrades->retirable;

    total.changes += judge->changes;
    total.acknowledged += judge->acknowledged;
    total.refused += judge->refused;
    total.uncertain += judge->uncertain;
    total.expired += judge->expired;
    total.watched += judge->watched;
    total.resets += judge->resets;
    total.reads += judge->reads;
}

static void add_release_totals(const struct world *world)
{
    total.good += world->release.flaw == FLAW_NONE;
    total.bad += world->release.flaw != FLAW_NONE;
    total.completed += world->releases.has_completed;
    total.put_back += world->decisions.put_back;
    total.unguarded += world->release.is_unguarded;
    total.started += world->auto_rollouts.started;
    total.replaced += world->auto_rollouts.replaced;
    total.found += world->auto_rollouts.found;
}

static void add_service_totals(const struct world *world)
{
    total.started += world->services.started;
    total.completed += world->services.completed;
    total.uncompared += world->services.uncompared;
    total.rejected += world->services.rejected;
    total.overflows += world->services.overflows;
    total.found += world->services.found;
    total.claimed += world->services.claimed;
    total.unreachable += world->reach.unreachable;
    total.stopped += world->reach.stopped;
    total.excused += world->reach.excused;

    for (unsigned i = 0; i < TEAMS; i++) {
        total.by_hand += world->teams[i].has_started_by_hand;
        total.unguarded += world->services.cases[i].was_forgotten;
    }
}

static void add_caller_totals(const struct world *world)
{
    total.release_drains += world->needs.drains;
    total.cancelled += world->needs.cancelled;
    total.let_go += world->needs.let_go;
    total.excused += world->needs.excused;
    for (unsigned i = 0; i < TEAMS; i++) {
        total.left += world->teardowns[i].left;
        total.kept += world->teardowns[i].refused;
    }
}

static void add_group_totals(const struct world *world)
{
    const struct group_judge *judge = &world->groups;
    total.stalled += world->group_release.ended_by_hand;
    total.routes += judge->routes;
    total.tested += judge->completed;
    total.kept_labels += judge->kept_labels;
}

static void print_broken_rule(const struct run_plan *plan, uint64_t seed, const char *rule, const char *program)
{
    static const char *const FLAGS[] = {"", " --homes", " --releases", " --services", " --callers", " --groups"};
    printf("seed %" PRIu64 ": %s\nreplay: %s --seed %" PRIu64 "%s --trace\n", seed, rule, program, seed,
           FLAGS[plan->story]);
    (void)fflush(stdout);
}

static void print_totals(const struct run_plan *plan)
{
    printf("%" PRIu64 " changes, %" PRIu64 " writes acknowledged, %" PRIu64 " refused, %" PRIu64 " in doubt, %" PRIu64
           " reads, %" PRIu64 " silos expired, %" PRIu64 " changes watched, %" PRIu64 " resets, %" PRIu64
           " changes of rollouts, %" PRIu64 " silos drained, %" PRIu64 " calls, %" PRIu64 " retirable versions\n",
           total.changes, total.acknowledged, total.refused, total.uncertain, total.reads, total.expired, total.watched,
           total.resets, total.steps, total.drained, total.called, total.retirable);
    if (plan->story == STORY_HOMES) {
        printf("%" PRIu64 " calls of actors with homes, %" PRIu64 " actors moved, %" PRIu64
               " slots moved for load or health, %" PRIu64 " stories in which trackers acted on an unnoticed loss\n",
               total.homed_calls, total.arrivals, total.load_moves, total.blamed);
    } else if (plan->story == STORY_RELEASE) {
        printf("%" PRIu64 " good releases, %" PRIu64 " bad ones, %" PRIu64 " completed, %" PRIu64
               " decisions put back, %" PRIu64 " stories in which nobody knew the rollout any more\n",
               total.good, total.bad, total.completed, total.put_back, total.unguarded);
        printf("%" PRIu64 " rollouts started by themselves, %" PRIu64 " were replaced, %" PRIu64
               " finds named their targets\n",
               total.started, total.replaced, total.found);
    } else if (plan->story == STORY_SERVICES) {
        printf("%" PRIu64 " rollouts started, %" PRIu64 " completed, %" PRIu64 " builds rejected, %" PRIu64
               " rejections put back, %" PRIu64 " turns with an overflow, %" PRIu64 " finds checked\n",
               total.started, total.completed, total.rejected, total.put_back, total.overflows, total.found);
        printf("%" PRIu64 " builds were unreachable, trackers stopped %" PRIu64 " rollouts for that, %" PRIu64
               " completed by an exception\n",
               total.unreachable, total.stopped, total.excused);
        printf("%" PRIu64 " services needed a start by hand, %" PRIu64 " were forgotten, %" PRIu64
               " bad builds completed without a comparison, %" PRIu64 " rejections came back with silos\n",
               total.by_hand, total.unguarded, total.uncompared, total.claimed);
    } else if (plan->story == STORY_CALLERS) {
        printf("releases began %" PRIu64 " drains, and trackers refused %" PRIu64 " and cancelled %" PRIu64 "\n",
               total.release_drains, total.kept, total.cancelled);
        printf("releases ended %" PRIu64 " builds and left a needed one %" PRIu64 " times, %" PRIu64
               " needed builds went by an exception\n",
               total.let_go, total.left, total.excused);
    } else if (plan->story == STORY_GROUPS) {
        printf("%" PRIu64 " rollouts started, %" PRIu64 " completed without an advance, %" PRIu64
               " builds rejected, %" PRIu64 " needed builds left running\n",
               total.started, total.tested, total.rejected, total.left);
        printf("%" PRIu64 " routes of two builds checked, %" PRIu64 " registrations kept an operator's label, %" PRIu64
               " deployments needed the team\n",
               total.routes, total.kept_labels, total.stalled);
    }
}

static void on_broken_invariant(void *world, const char *invariant)
{
    world_report_broken_rule(world, "broken invariant: %s", invariant);
}

static void ignore_invariant(void *world, const char *invariant)
{
    (void)world;
    (void)invariant;
}

int main(int argc, char **argv)
{
    static struct world world;
    struct run_plan plan;
    if (!parse_flags(&plan, argc, argv)) {
        fprintf(stderr,
                "usage: %s [--seed N | --from N --count N] [--homes | --releases | --services | --callers | --groups] "
                "[--trace]\n",
                argv[0]);
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    const bool tests_judges = plan.expects_broken && plan.invariant == NULL;
    invariants_listen(tests_judges ? ignore_invariant : on_broken_invariant, &world);

    const unsigned broken_max = plan.expects_broken ? 1 : BROKEN_MAX;
    unsigned broken = 0;
    for (uint64_t seed = plan.from; seed < plan.from + plan.count && broken < broken_max; seed++) {
        world_run(&world, seed, plan.story, plan.tracing);

        add_common_totals(&world.log_judge, &world.upgrades);
        add_release_totals(&world);
        add_service_totals(&world);
        add_caller_totals(&world);
        add_group_totals(&world);
        total.homed_calls += world.homes.calls;
        total.load_moves += world.homes.load_moves;
        total.arrivals += world.homes.arrivals;
        total.blamed += world.homes.acted_on_unnoticed_loss;

        if (world.broken[0] != '\0') {
            print_broken_rule(&plan, seed, world.broken, argv[0]);
            broken++;
        }
    }
    print_totals(&plan);

    if (plan.invariant != NULL && strstr(world.broken, plan.invariant) == NULL) {
        printf("expected the broken invariant \"%s\"\n", plan.invariant);
        return 1;
    }
    return (broken > 0) == plan.expects_broken ? 0 : 1;
}
