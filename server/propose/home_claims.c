/* A silo that registers again says how it last saw the slots of its types. A store that lost changes learns from this. */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/home_edit.h"

/* The clock may have been set back by so much since the lost store gave a term. */
#define TERM_AHEAD_MAX_US INT64_C(3600000000)

typedef Quark__Version__V1__RegisterSiloRequest request_message;
typedef Quark__Version__V1__HomeClaim claim_message;
typedef Quark__Version__V1__SlotGroup group_message;

static const claim_message *find_claim(const request_message *request, qvt_slice actor_type)
{
    for (size_t i = 0; i < request->n_homes; i++) {
        if (qvt_slice_equal(qvt_slice_text(request->homes[i]->actor_type), actor_type)) {
            return request->homes[i];
        }
    }
    return NULL;
}

static bool merge_group(struct home_slot slots[HOME_BLOCK_SLOTS], const group_message *group)
{
    const struct home_slot claimed = {
        .holder = group->holder,
        .term = group->term,
        .target = group->target,
        .target_term = group->target_term,
        .is_cancelled = group->cancelled && group->target != 0,
        .is_pinned = group->pinned,
    };
    bool has_news = false;
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        if ((group->slots >> i & 1u) != 0 && home_slot_is_newer(&claimed, &slots[i])) {
            slots[i] = claimed;
            has_news = true;
        }
    }
    return has_news;
}

bool home_claims_merge(struct home_edit *edit, const request_message *request)
{
    const claim_message *claim = find_claim(request, edit->actor_type);
    bool has_news = false;
    for (size_t block = 0; claim != NULL && block < HOME_BLOCKS; block++) {
        for (size_t i = 0; i < claim->blocks[block]->n_groups; i++) {
            has_news |= merge_group(&edit->slots[block * HOME_BLOCK_SLOTS], claim->blocks[block]->groups[i]);
        }
    }
    return has_news;
}

/* What is wrong with the group, or NULL. taken: the slots of the groups before it. */
static const char *find_fault(const struct home_edit *edit, const group_message *group, uint32_t taken)
{
    uint64_t term = group->target == 0 ? group->term : group->target_term;
    if (group->slots == 0 || (group->slots & taken) != 0) {
        return "a group needs slots that are in no other group";
    }
    if (group->term == 0) {
        return "a group needs a term";
    }
    if (group->target == 0
            ? group->target_term != 0
            : group->holder == 0 || group->holder == group->target || group->target_term <= group->term) {
        return "a move needs a holder, another silo as its target, and a target_term above the term";
    }
    if (term > edit->last_term && term > (uint64_t)(edit->draft->now_us + TERM_AHEAD_MAX_US)) {
        return "a term is more than an hour ahead of the tracker's clock";
    }
    return NULL;
}

static qvt_status check_blocks(const struct home_edit *edit, const claim_message *claim, const char *field)
{
    if (claim->n_blocks != HOME_BLOCKS) {
        return qvt_error_field(edit->draft->error, field, "%zu blocks: a claim has %u", claim->n_blocks, HOME_BLOCKS);
    }
    for (size_t block = 0; block < HOME_BLOCKS; block++) {
        uint32_t taken = 0;
        for (size_t i = 0; i < claim->blocks[block]->n_groups; i++) {
            const group_message *group = claim->blocks[block]->groups[i];
            const char *fault = find_fault(edit, group, taken);
            if (fault != NULL) {
                return qvt_error_field(edit->draft->error, field, "block %zu, group %zu: %s", block, i, fault);
            }
            taken |= group->slots;
        }
    }
    return QVT_OK;
}

static bool asks_for_homes(const struct map *versions, qvt_slice actor_type)
{
    for (size_t i = 0; i < versions->count; i++) {
        if (qvt_slice_equal(versions->entries[i].key, actor_type)) {
            return versions->entries[i].version->homed != 0;
        }
    }
    return false;
}

qvt_status home_claims_check(struct draft *draft, const request_message *request, const struct map *versions,
                             bool *has_news)
{
    *has_news = false;
    for (size_t i = 0; i < request->n_homes; i++) {
        const claim_message *claim = request->homes[i];
        qvt_slice actor_type = qvt_slice_text(claim->actor_type);
        char field[QVT_ERROR_FIELD_MAX];
        struct home_edit *edit;
        (void)snprintf(field, sizeof field, "homes[%zu]", i);
        if (!asks_for_homes(versions, actor_type) || find_claim(request, actor_type) != claim) {
            return qvt_error_field(draft->error, field, "\"%s\": a silo may send one claim for each of its homed types",
                                   UTF8_SHORT_TEXT(claim->actor_type));
        }
        QVT_TRY(home_edit_begin(&edit, draft, actor_type));
        QVT_TRY(check_blocks(edit, claim, field));
        *has_news |= home_claims_merge(edit, request);
    }
    return QVT_OK;
}
