/* Finds current builds and versions that fail most of their calls. */
#include "base/utf8.h"
#include "server/api/problems/problems.h"
#include "server/mirror/rollouts/type_state.h"
#include "server/mirror/rollouts/version_facts.h"
#include "server/record/silo_view.h"

/* The calls of the short time count, unless they are too few. */
#define SHORT_US INT64_C(15000000)
#define LONG_US INT64_C(60000000)
#define CALLS_MIN 10u

struct recent_calls {
    struct comparison_calls in_short_time;
    struct comparison_calls in_long_time;
};

static const struct traffic *traffic_of(const struct problems *problems)
{
    return &controller_calls(problems->cluster->controller)->traffic;
}

static void add_calls(struct recent_calls *sum, const struct traffic *traffic, const struct traffic_entry *entry)
{
    if (entry == NULL) {
        return;
    }

    const int64_t now_us = traffic_now_us(traffic);
    const struct recent_calls calls = {traffic_sum(entry, (struct traffic_period){now_us - SHORT_US, now_us}),
                                       traffic_sum(entry, (struct traffic_period){now_us - LONG_US, now_us})};
    comparison_join(&sum->in_short_time, &calls.in_short_time);
    comparison_join(&sum->in_long_time, &calls.in_long_time);
}

static void judge_calls(struct problems *problems, struct owner owner, qvt_slice build, const struct recent_calls *sum)
{
    const struct comparison_calls *calls =
        comparison_count(&sum->in_short_time) >= CALLS_MIN ? &sum->in_short_time : &sum->in_long_time;
    if (comparison_count(calls) >= CALLS_MIN && calls->failed > calls->ok) {
        const struct problem problem = {.kind = PROBLEM_KIND_CURRENT_BUILD_FAILS,
                                        .severity = SEVERITY_CRITICAL,
                                        .subject = owner.name,
                                        .details = {owner.kind->list_command, .arguments = {owner.name}}};
        problems_add(problems, &problem,
                     "the current %s %s of \"%s\" fails %.0f%% of its %s: read the logs of its silos, and then "
                     "repair what it depends on, release a fix, or go back to an earlier one",
                     owner.kind->build_noun, UTF8_SHORT(build), UTF8_SHORT(owner.name),
                     100 * comparison_share_failed(calls), problems_words(problems, owner).calls);
    }
}

void problems_of_service_calls(struct problems *problems, qvt_slice service, const struct build *current)
{
    if (current == NULL || current->sample == NULL || current->silos.running == 0) {
        return;
    }

    const struct traffic *traffic = traffic_of(problems);
    const qvt_slice build = service_build_name(current);
    qvt_slice versions = ((const struct mirror_silo *)current->sample)->versions, actor_type;
    struct recent_calls sum = {.in_short_time.ok = 0};
    while (silo_view_next_type(&versions, &actor_type)) {
        add_calls(&sum, traffic, traffic_find(traffic, traffic_key_of_build(actor_type, service, build)));
    }

    judge_calls(problems, owner_service(service), build, &sum);
}

/* If a type has no current version, each version that runs counts as current. */
static bool runs_as_current(const struct mirror *mirror, qvt_slice actor_type, qvt_slice text)
{
    const struct mirror_type_state *state = mirror_type_state(mirror, actor_type);
    struct semver version;
    return semver_read(&version, text) &&
           (state == NULL || state->placement.current == NULL || placement_is(state->placement.current, &version)) &&
           mirror_version_facts(mirror, actor_type, &version).silos.running > 0;
}

void problems_of_version_calls(struct problems *problems)
{
    const struct traffic_entry *entry;
    for (size_t cursor = 0; (entry = traffic_next(traffic_of(problems), &cursor)) != NULL;) {
        const qvt_slice actor_type = qvt_slice_text(entry->actor_type), version = qvt_slice_text(entry->version);
        if (entry->service[0] == '\0' && runs_as_current(problems->mirror, actor_type, version)) {
            struct recent_calls sum = {.in_short_time.ok = 0};
            add_calls(&sum, traffic_of(problems), entry);
            judge_calls(problems, owner_type(actor_type), version, &sum);
        }
    }
}
