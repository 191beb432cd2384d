/* Sets or deletes a policy again after a store has lost that write.
 *
 * A policy with the mode RANGE may take its range from the default policy. A lost write stays lost if, together with a
 * later write, it would leave such a policy without a range. Otherwise each find for that type would fail. */
#include "base/check.h"
#include "server/propose/policy.h"
#include "server/propose/recovery/put_back.h"

#define DEFAULT_KEY qvt_slice_make(NULL, 0)

/* Both policies may be NULL. */
static bool lacks_range(struct image *policy, struct image *general)
{
    return policy != NULL && policy_check_range(policy, general, NULL) != QVT_OK;
}

static bool is_overruled(const struct writes *lost, const struct value_write *write)
{
    return write == NULL || writes_have_later_list(lost, write->time_us);
}

static qvt_status put_policy(struct draft *draft, const struct writes *lost, const struct value_write *write)
{
    const struct image *stored = batch_image(draft->batch, RECORD_KIND_POLICY, write->key);
    if (is_overruled(lost, write) || draft_own_image(draft, RECORD_KIND_POLICY, write->key) != NULL) {
        return QVT_OK;
    }
    if (write->record == NULL) {
        return stored == NULL ? QVT_OK : draft_delete(draft, RECORD_KIND_POLICY, image_key(stored));
    }

    QVT_TRY(draft_rewrite(draft, write->record));
    (void)draft_drop_if_unchanged(draft, stored);
    return QVT_OK;
}

/* Whether a policy that stays would have no range with this default. */
static bool has_heir_without_range(const struct draft *draft, const struct writes *lost, struct image *general)
{
    const struct mirror_policy *policy = mirror_policy_after(draft->batch->mirror, DEFAULT_KEY);
    for (; policy != NULL; policy = mirror_policy_next(policy)) {
        const bool stays = is_overruled(lost, writes_find(lost, WRITE_POLICY, policy->actor_type));
        if (stays && lacks_range(policy->image, general)) {
            return true;
        }
    }
    return false;
}

qvt_status put_default_policy_write(struct draft *draft, const struct writes *lost, const struct value_write *write)
{
    if (write->key.len > 0 || has_heir_without_range(draft, lost, write->record)) {
        return QVT_OK;
    }
    return put_policy(draft, lost, write);
}

qvt_status put_policy_write(struct draft *draft, const struct writes *lost, const struct value_write *write)
{
    struct image *general = draft_own_image(draft, RECORD_KIND_POLICY, DEFAULT_KEY);
    if (general == NULL) {
        general = batch_image(draft->batch, RECORD_KIND_POLICY, DEFAULT_KEY);
    }

    if (write->key.len == 0 || lacks_range(write->record, general)) {
        return QVT_OK;
    }
    return put_policy(draft, lost, write);
}
