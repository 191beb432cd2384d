#include "rules/placement_match.h"

enum placement_mode placement_match_mode(const struct placement_question *question)
{
    if (question->version == NULL) {
        bool ranged = question->range != NULL;
        return ranged ? PLACEMENT_RANGE : PLACEMENT_MODE_UNSPECIFIED;
    }
    if (question->mode != PLACEMENT_MODE_UNSPECIFIED) {
        return question->mode;
    }
    return question->range != NULL ? PLACEMENT_RANGE : PLACEMENT_STRICT;
}

/* Whether a ramp or a rollout opens this pre-release to callers that do not name one: the target names those of its
 * numbers, and the current version is offered like a release. */
static bool is_open_prerelease(const struct placement_question *question, const struct semver *version)
{
    const struct semver *target = question->ramp_target;
    const struct semver *current = question->state == NULL ? NULL : question->state->current;
    return (target != NULL && semver_is_prerelease(target) && semver_same_numbers(target, version)) ||
           (current != NULL && semver_compare(current, version) == 0);
}

static bool is_unasked_prerelease(const struct placement_question *question, const struct semver *version)
{
    bool asked = question->version != NULL && semver_is_prerelease(question->version);
    return semver_is_prerelease(version) && !asked && !is_open_prerelease(question, version);
}

static bool accepts(enum placement_mode mode, const struct semver *a, const struct semver *b)
{
    bool same_major = a->part[0] == b->part[0];
    switch (mode) {
    case PLACEMENT_PATCH: return same_major && a->part[1] == b->part[1];
    case PLACEMENT_MINOR: return same_major;
    case PLACEMENT_MAJOR: return true;
    case PLACEMENT_BACKWARD: return same_major && semver_compare(b, a) >= 0;
    case PLACEMENT_STRICT:
    case PLACEMENT_RANGE:
    case PLACEMENT_MODE_UNSPECIFIED: break;
    }
    return semver_compare(a, b) == 0;
}

static bool fingerprints_differ(const struct placement_question *question, const struct placement_candidate *candidate)
{
    return question->has_fingerprint && candidate->has_fingerprint && question->fingerprint != candidate->fingerprint;
}

static enum placement_drop match_range(const struct placement_question *question, const struct semver *version)
{
    if (range_contains(question->range, version)) {
        return PLACEMENT_DROP_UNSPECIFIED;
    }
    if (!range_covers(question->range, version)) {
        return PLACEMENT_DROP_VERSION;
    }
    return is_unasked_prerelease(question, version) ? PLACEMENT_DROP_PRERELEASE : PLACEMENT_DROP_UNSPECIFIED;
}

static enum placement_drop match_version(const struct placement_question *question, enum placement_mode mode,
                                         const struct placement_candidate *candidate)
{
    if (mode == PLACEMENT_MODE_UNSPECIFIED) {
        return PLACEMENT_DROP_UNSPECIFIED;
    }
    if (question->no_older && question->version != NULL && semver_compare(candidate->version, question->version) < 0) {
        return PLACEMENT_DROP_VERSION;
    }
    if (mode == PLACEMENT_RANGE) {
        return match_range(question, candidate->version);
    }
    if (!accepts(mode, question->version, candidate->version)) {
        return PLACEMENT_DROP_VERSION;
    }
    if (is_unasked_prerelease(question, candidate->version)) {
        return PLACEMENT_DROP_PRERELEASE;
    }
    if (mode == PLACEMENT_STRICT && fingerprints_differ(question, candidate)) {
        return PLACEMENT_DROP_FINGERPRINT;
    }
    return PLACEMENT_DROP_UNSPECIFIED;
}

static bool reads_states(const struct placement_state *state, const struct placement_candidate *candidate)
{
    return state == NULL || state->state_floor == 0 || !candidate->has_schema ||
           state_schema_reads(&candidate->schema, state->state_floor);
}

enum placement_drop placement_match(const struct placement_question *question, enum placement_mode mode,
                                    const struct placement_candidate *candidate)
{
    enum placement_drop drop = match_version(question, mode, candidate);
    if (drop == PLACEMENT_DROP_UNSPECIFIED && !reads_states(question->state, candidate)) {
        return PLACEMENT_DROP_STATE_SCHEMA;
    }
    return drop;
}
