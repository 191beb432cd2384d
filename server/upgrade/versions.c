/* Lists the versions of an actor type.
 *
 * It collects the versions that silos offer and that callers name, with their silos and finds. Then it gives each
 * its state, by the rules in versions.h. It changes nothing, and the only failure is NO_MEMORY. */
#include "server/upgrade/versions.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "server/upgrade/type_silos.h"

static struct version *find_version(const struct versions *versions, const struct semver *semver)
{
    for (size_t i = 0; i < versions->count; i++) {
        if (semver_compare(&versions->list[i].semver, semver) == 0) {
            return &versions->list[i];
        }
    }
    return NULL;
}

/* Finds the version, or adds it. */
static qvt_status note_version(struct versions *versions, const struct semver *semver, qvt_slice text,
                               struct version **out)
{
    *out = find_version(versions, semver);
    if (*out != NULL) {
        return QVT_OK;
    }
    struct version *list = array_grow(versions->list, versions->count, sizeof(*list));
    if (list == NULL) {
        return QVT_NO_MEMORY;
    }
    versions->list = list;
    *out = &list[versions->count++];
    **out = (struct version){.semver = *semver, .text = text};
    return QVT_OK;
}

/* ---- who has it ---- */

static bool is_eligible(const struct placement_candidate *silo)
{
    return silo->status == PLACEMENT_ACTIVE &&
           (silo->scheduling == PLACEMENT_SCHEDULABLE || silo->scheduling == PLACEMENT_SCHEDULING_UNSPECIFIED);
}

static qvt_status note_silos(struct versions *versions, const struct type_silos *silos)
{
    for (uint32_t i = 0; i < silos->staying; i++) {
        const struct placement_candidate *silo = &silos->candidates[i];
        struct version *version = NULL;
        if (silo->status != PLACEMENT_DEAD) {
            QVT_TRY(note_version(versions, silo->version, silos->groups[i].version, &version));
            version->silos += silos->groups[i].silos;
            version->eligible += is_eligible(silo) ? silos->groups[i].silos : 0;
        }
    }
    return QVT_OK;
}

/* ---- who asks for it ---- */

static bool was_asked(const struct demand_asked *asked, int64_t wall_us)
{
    const struct demand_caller *caller = asked->callers;
    while (caller != NULL && demand_finds(caller, wall_us) == 0) {
        caller = caller->next;
    }
    return caller != NULL;
}

static qvt_status note_callers(struct version *version, const struct demand_asked *asked, int64_t wall_us)
{
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        uint64_t finds = demand_finds(caller, wall_us);
        if (finds == 0) {
            continue;
        }
        struct question_caller *callers = array_grow(version->callers, version->caller_count, sizeof(*callers));
        if (callers == NULL) {
            return QVT_NO_MEMORY;
        }
        version->callers = callers;
        callers[version->caller_count++] = (struct question_caller){caller->name, finds};
        version->finds += finds;
    }
    return QVT_OK;
}

static qvt_status note_questions(struct versions *versions, const struct questions *questions)
{
    for (size_t i = 0; i < questions->count; i++) {
        const struct demand_asked *asked = questions->list[i];
        struct version *version = NULL;
        struct semver semver;
        const char *why = NULL;
        if (semver_parse(&semver, asked->question.version, &why) != QVT_OK || !was_asked(asked, versions->wall_us)) {
            continue;
        }
        QVT_TRY(note_version(versions, &semver, asked->question.version, &version));
        QVT_TRY(note_callers(version, asked, versions->wall_us));
        version->questions++;
    }
    for (size_t i = 0; i < versions->count; i++) {
        struct version *version = &versions->list[i];
        if (version->questions > 1) {
            version->caller_count = question_callers_merge(version->callers, version->caller_count);
        }
        version->caller_count = question_callers_rank(version->callers, version->caller_count);
    }
    return QVT_OK;
}

/* ---- what it is ---- */

/* The version that most eligible silos offer. The newest comes first. */
static struct version *most_offered(const struct versions *versions)
{
    struct version *most = NULL;
    for (size_t i = 0; i < versions->count; i++) {
        struct version *version = &versions->list[i];
        most = version->eligible > (most == NULL ? 0 : most->eligible) ? version : most;
    }
    return most;
}

static void set_states(struct versions *versions, const struct registry_type_state *state)
{
    bool is_known = demand_is_known(versions->demand, versions->wall_us);
    bool has_current = state != NULL && state->placement.current != NULL;
    struct version *current = has_current ? find_version(versions, state->placement.current) : most_offered(versions);
    bool has_target = state != NULL && state->placement.target != NULL;
    struct version *target = has_target ? find_version(versions, state->placement.target) : NULL;
    for (size_t i = 0; i < versions->count; i++) {
        struct version *version = &versions->list[i];
        version->state = version->finds > 0 ? VERSION_IN_USE : is_known ? VERSION_RETIRABLE : VERSION_UNKNOWN;
    }
    if (target != NULL) {
        target->state = placement_has_rollout(&state->placement) ? VERSION_RAMPING : VERSION_IN_USE;
    }
    if (current != NULL) {
        current->state = VERSION_CURRENT;
    }
}

/* The newest version that can serve the question which was asked last, if none of those that can is needed anyway. */
static struct version *last_resort(const struct versions *versions, const struct type_silos *silos)
{
    struct version *newest = NULL;
    for (uint32_t i = 0; i < silos->staying; i++) {
        struct version *version =
            type_silos_serves(silos, i) ? find_version(versions, silos->candidates[i].version) : NULL;
        if (version != NULL && version->state != VERSION_RETIRABLE) {
            return NULL;
        }
        newest = version != NULL && (newest == NULL || version < newest) ? version : newest;
    }
    return newest;
}

/* A caller who asks for 1.0 may be served by 1.2 alone. Then 1.2 is in use, although nobody names it. */
static void keep_last_resorts(struct versions *versions, const struct type_silos *silos,
                              const struct questions *questions, qvt_slice actor_type)
{
    struct placement_rules rules;
    (void)registry_policy_for(versions->registry, actor_type, &rules);
    for (size_t i = 0; i < questions->count; i++) {
        const struct demand_asked *asked = questions->list[i];
        if (was_asked(asked, versions->wall_us) && type_silos_left(silos, &asked->question, &rules).all > 0) {
            struct version *version = last_resort(versions, silos);
            if (version != NULL) {
                version->state = VERSION_IN_USE;
            }
        }
    }
}

/* ---- all of it ---- */

static int compare_versions(const void *a, const void *b)
{
    const struct version *left = a;
    const struct version *right = b;
    return semver_compare(&right->semver, &left->semver);
}

static qvt_status read_type(struct versions *versions, struct type_silos *silos, qvt_slice actor_type)
{
    const struct registry_type_state *state = registry_type_state(versions->registry, actor_type);
    const struct questions questions = questions_about(versions->questions, actor_type);
    struct version *version = NULL;
    QVT_TRY(type_silos_read(silos, actor_type));
    QVT_TRY(note_silos(versions, silos));
    QVT_TRY(note_questions(versions, &questions));
    if (state != NULL && state->placement.current != NULL) {
        QVT_TRY(note_version(versions, state->placement.current, state->current_version, &version));
    }
    if (state != NULL && state->placement.target != NULL) {
        QVT_TRY(note_version(versions, state->placement.target, state->target_version, &version));
    }
    if (versions->count > 0) {
        qsort(versions->list, versions->count, sizeof(*versions->list), compare_versions);
    }
    set_states(versions, state);
    keep_last_resorts(versions, silos, &questions, actor_type);
    return QVT_OK;
}

qvt_status versions_read(struct versions *versions, qvt_slice actor_type)
{
    const struct stop_plan plan = {.registry = versions->registry, .demand = versions->demand};
    struct type_silos silos;
    versions_deinit(versions);
    qvt_status status = type_silos_init(&silos, &plan);
    status = status == QVT_OK ? read_type(versions, &silos, actor_type) : status;
    type_silos_deinit(&silos);
    return status;
}

void versions_deinit(struct versions *versions)
{
    for (size_t i = 0; i < versions->count; i++) {
        free(versions->list[i].callers);
    }
    free(versions->list);
    versions->list = NULL;
    versions->count = 0;
}
