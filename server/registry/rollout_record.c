#include "server/registry/rollout_record.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/registry/version_facts.h"

qvt_slice rollout_key(char out[ROLLOUT_KEY_MAX], uint64_t number)
{
    snprintf(out, ROLLOUT_KEY_MAX, "%020" PRIu64, number);
    return qvt_slice_text(out);
}

bool rollout_has_type(const struct image *image, qvt_slice actor_type)
{
    const Quark__Version__V1__Rollout *rollout = image_message(image);
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        if (qvt_slice_equal(qvt_slice_text(rollout->actor_types[i]->actor_type), actor_type)) {
            return true;
        }
    }
    return false;
}

enum rollout_state rollout_state_of(const struct image *image)
{
    const Quark__Version__V1__Rollout *rollout = image_message(image);
    return rollout->state == 0 ? ROLLOUT_COMPLETED : (enum rollout_state)rollout->state;
}

uint64_t rollout_last_number(const struct image *image)
{
    const Quark__Version__V1__Rollout *rollout = image_message(image);
    return rollout->rolled_back_as > rollout->number ? rollout->rolled_back_as : rollout->number;
}

struct image *registry_last_rollout(const struct registry *registry, qvt_slice actor_type)
{
    struct image *last = NULL;
    struct image *image = registry_record_after(registry, RECORD_ROLLOUT, qvt_slice_make(NULL, 0));
    while (image != NULL && image_kind(image) == RECORD_ROLLOUT) {
        last = rollout_has_type(image, actor_type) ? image : last;
        image = registry_record_after(registry, RECORD_ROLLOUT, image_key(image));
    }
    return last;
}

qvt_status rollout_refuse_unknown(const char *actor_type, qvt_error *error)
{
    return qvt_error_set(error, QVT_NOT_FOUND, "ROLLOUT_NOT_FOUND", "actor type \"%s\" has no rollout",
                         UTF8_SHORT_TEXT(actor_type));
}

int64_t rollout_left_us(const Quark__Version__V1__Rollout *rollout, int64_t now_us)
{
    int64_t left_us = duration_us(rollout->steps[rollout->step]->time) - duration_us(rollout->step_spent);
    int64_t passed_us = rollout->state == QUARK__VERSION__V1__ROLLOUT_STATE__ROLLOUT_STATE_RUNNING
                            ? now_us - timestamp_us(rollout->changed_at)
                            : 0;
    left_us = left_us < 0 ? 0 : left_us;
    passed_us = passed_us < 0 ? 0 : passed_us;
    return passed_us > left_us ? 0 : left_us - passed_us;
}

uint32_t rollout_next_basis_points(const Quark__Version__V1__Rollout *rollout)
{
    return rollout->step + 1 < rollout->n_steps ? rollout->steps[rollout->step + 1]->basis_points : 0;
}

qvt_status rollout_read_type(const struct registry *registry, const Quark__Version__V1__Rollout *rollout, size_t index,
                             struct rollout_plan_type *out)
{
    const Quark__Version__V1__RolloutType *type = rollout->actor_types[index];
    qvt_slice actor_type = qvt_slice_text(type->actor_type);
    struct placement_rules rules;
    struct semver target;
    struct semver from;
    const char *why;
    if (semver_parse(&target, qvt_slice_text(rollout->target_version), &why) != QVT_OK ||
        semver_parse(&from, qvt_slice_text(type->from_version), &why) != QVT_OK) {
        return QVT_DATA_LOSS;
    }
    struct version_facts facts = registry_version_facts(registry, actor_type, &target);
    struct version_facts before = registry_version_facts(registry, actor_type, &from);
    (void)registry_policy_for(registry, actor_type, &rules);
    *out = (struct rollout_plan_type){
        .silos = type->silos,
        .other_silos = facts.others.eligible,
        .target_silos = facts.silos.eligible,
        .min_ready = rules.min_ready,
        .is_unreadable = !version_schema_reads(&before.schema, facts.schema.writes),
    };
    return QVT_OK;
}

struct rollout_plan_question rollout_question(const Quark__Version__V1__Rollout *rollout)
{
    return (struct rollout_plan_question){
        .state = (enum rollout_state)rollout->state,
        .next_basis_points = rollout_next_basis_points(rollout),
        .one_way = rollout->one_way != 0,
        .require_comparison = rollout->require_comparison != 0,
        .rolls_back = rollout->on_bad_version == QUARK__VERSION__V1__BAD_VERSION_ACTION__BAD_VERSION_ACTION_ROLL_BACK,
    };
}
