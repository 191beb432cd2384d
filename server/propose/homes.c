/* Changes the slots of actor types with homes (docs/actors/homes.md).
 *
 * Each write reads all slots of a type into an edit, changes some, and puts the blocks that differ. Slots change by
 * the tracker's plan, when a holder ends moves, when an operator orders or cancels a move, and by the claims of a
 * silo that registers during the hold. The first block also has the links between silos (rules/home_links.h).
 *
 * A silo is refused with HOMES_MIXED or HOMES_HELD if an actor could get two owners. A move is refused with
 * CANNOT_MOVE during the hold, or if the target may not take the slot. An outdated plan is skipped without an error. */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/audit.h"
#include "server/propose/batch_state.h"

typedef Quark__Version__V1__RegisterSiloRequest register_request;
typedef Quark__Version__V1__HomeClaim claim_message;
typedef Quark__Version__V1__SlotGroup group_message;
typedef Quark__Version__V1__EndMovesRequest end_request;
typedef Quark__Version__V1__MoveActorRequest move_request;

/* ---- an edit ---- */

/* The slots of one actor type while a draft changes them. */
struct home_edit {
    struct draft *draft;
    qvt_slice actor_type;
    struct image *blocks[HOME_BLOCKS]; /* as the batch leaves them; NULL: the type has no homes */
    struct home_slot slots[HOME_SLOTS];
    struct home_links links;
    uint64_t last_term; /* no slot of the type ever had a higher one */
};

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static const struct image *setting_of(const struct batch *batch)
{
    return batch_image(batch, RECORD_KIND_SETTING, qvt_slice_text(SETTING_HOMES));
}

static uint64_t recorded_term(const struct batch *batch)
{
    const struct image *setting = setting_of(batch);
    return setting == NULL ? 0 : setting_number(setting);
}

bool batch_homes_are_on_hold(const struct batch *batch)
{
    return homes_are_on_hold(setting_of(batch), &batch->head);
}

/* The key of a block's record, borrowed until the next call. NO_MEMORY. */
static qvt_status batch_home_key(struct batch *batch, qvt_slice actor_type, uint32_t block, qvt_slice *out)
{
    buf_clear(&batch->home_key);
    QVT_TRY(home_key_write(&batch->home_key, actor_type, block));
    *out = buf_slice(&batch->home_key);
    return QVT_OK;
}

static void read_links(const struct home_edit *edit, struct home_links *links)
{
    home_links_read(edit->blocks[0] == NULL ? qvt_slice_make(NULL, 0) : image_value(edit->blocks[0]), links);
}

/* Reads the slots; all zero if the type has no homes. The edit is valid until the next one begins. NO_MEMORY,
 * DATA_LOSS. */
static qvt_status home_edit_begin(struct home_edit **out, struct draft *draft, qvt_slice actor_type)
{
    struct batch *batch = draft->batch;
    if (batch->home_edit == NULL) {
        batch->home_edit = arena_alloc(&batch->memory, sizeof *batch->home_edit);
    }
    struct home_edit *edit = batch->home_edit;
    if (edit == NULL) {
        return QVT_NO_MEMORY;
    }
    edit->draft = draft;
    edit->actor_type = actor_type;
    edit->last_term = recorded_term(batch);
    for (uint32_t block = 0; block < HOME_BLOCKS; block++) {
        qvt_slice key;
        QVT_TRY(batch_home_key(batch, actor_type, block, &key));
        edit->blocks[block] = batch_image(batch, RECORD_KIND_HOMES, key);
        image_homes(edit->blocks[block], &edit->slots[(size_t)block * HOME_BLOCK_SLOTS]);
    }
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        edit->last_term = higher(edit->last_term, higher(edit->slots[i].term, edit->slots[i].target_term));
    }
    read_links(edit, &edit->links);
    *out = edit;
    return QVT_OK;
}

static bool has_slots(const struct image *image, const struct home_slot slots[HOME_BLOCK_SLOTS])
{
    struct home_slot stored[HOME_BLOCK_SLOTS];
    bool is_equal = image != NULL;
    image_homes(image, stored);
    for (uint32_t i = 0; is_equal && i < HOME_BLOCK_SLOTS; i++) {
        is_equal = home_slot_equal(&stored[i], &slots[i]);
    }
    return is_equal;
}

static bool has_new_links(const struct home_edit *edit)
{
    struct home_links stored;
    read_links(edit, &stored);
    return !home_links_equal(&stored, &edit->links);
}

/* Asking the registry first is enough, because a silo is there before any move or link names it. */
static bool incarnation_lives(const void *batch, uint64_t incarnation)
{
    const struct registry_silo *known = registry_silo_with(((const struct batch *)batch)->registry, incarnation);
    const struct registry_silo *silo = known == NULL ? NULL : batch_silo(batch, known->id);
    return silo_lives(silo) && silo->incarnation == incarnation;
}

static qvt_status put_block(struct home_edit *edit, uint32_t block)
{
    const struct home_slot *slots = &edit->slots[(size_t)block * HOME_BLOCK_SLOTS];
    struct draft *draft = edit->draft;
    qvt_slice key;
    if (has_slots(edit->blocks[block], slots) && (block > 0 || !has_new_links(edit))) {
        return QVT_OK;
    }
    struct buf *value = draft_value(draft);
    QVT_TRY(home_block_write(value, slots));
    if (block == 0) {
        QVT_TRY(home_links_write(value, &edit->links));
    }
    QVT_TRY(wire_put_uint(value, RECORD_MOD_REVISION, draft->change.position.revision));
    QVT_TRY(wire_put_text(value, RECORD_ETAG, qvt_slice_text(draft->etag)));
    QVT_TRY(batch_home_key(draft->batch, edit->actor_type, block, &key));
    return draft_put(draft, RECORD_KIND_HOMES, RECORD_FIELD_HOMES, key, slots);
}

/* Puts the changed or missing blocks. HOME_TERM_NEW becomes the next term; a target gets a higher one than its holder. */
static qvt_status home_edit_put(struct home_edit *edit)
{
    uint64_t term = higher(edit->last_term + 1, (uint64_t)edit->draft->now_us);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        struct home_slot *slot = &edit->slots[i];
        slot->term = slot->term == HOME_TERM_NEW ? term : slot->term;
        slot->target_term = slot->target_term == HOME_TERM_NEW ? higher(term, slot->term + 1) : slot->target_term;
    }
    for (uint32_t block = 0; block < HOME_BLOCKS; block++) {
        QVT_TRY(put_block(edit, block));
    }
    return QVT_OK;
}

/* Deletes the blocks. Call draft_keep_terms before the draft is committed. */
static qvt_status home_edit_delete(struct home_edit *edit)
{
    edit->draft->deleted_term = higher(edit->draft->deleted_term, edit->last_term);
    for (uint32_t block = 0; block < HOME_BLOCKS && edit->blocks[block] != NULL; block++) {
        QVT_TRY(draft_delete(edit->draft, RECORD_KIND_HOMES, image_key(edit->blocks[block])));
    }
    return QVT_OK;
}

/* If the draft deletes blocks, records their highest term. Later terms are then higher even if the clock is set
 * back. */
static qvt_status draft_keep_terms(struct draft *draft)
{
    if (draft->deleted_term == 0) {
        return QVT_OK;
    }
    const char *store_id = batch_homes_are_on_hold(draft->batch) ? "" : draft->batch->head.store_id;
    return draft_put_setting(draft, SETTING_HOMES, draft->deleted_term, store_id);
}

/* ---- claims ---- */

/* A silo that registers again says how it last saw its slots. A store that lost changes learns from this. */

/* The clock may have been set back by so much since the lost store gave a term. */
#define TERM_AHEAD_MAX_US INT64_C(3600000000)

static const claim_message *find_claim(const register_request *request, qvt_slice actor_type)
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
        .counts_for = group->counts_for,
        .is_cancelled = group->cancelled && group->target != 0,
        .is_pinned = group->pinned,
    };
    bool has_newer_claims = false;
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        if ((group->slots >> i & 1u) != 0 && home_slot_is_newer(&claimed, &slots[i])) {
            slots[i] = claimed;
            has_newer_claims = true;
        }
    }
    return has_newer_claims;
}

/* Takes the later states from the request's claim for the edit's type. Returns whether there were any. */
static bool home_claims_merge(struct home_edit *edit, const register_request *request)
{
    const claim_message *claim = find_claim(request, edit->actor_type);
    bool has_newer_claims = false;
    for (size_t block = 0; claim != NULL && block < HOME_BLOCKS; block++) {
        for (size_t i = 0; i < claim->blocks[block]->n_groups; i++) {
            has_newer_claims |= merge_group(&edit->slots[block * HOME_BLOCK_SLOTS], claim->blocks[block]->groups[i]);
        }
    }
    return has_newer_claims;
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

qvt_status home_claims_check(struct draft *draft, const register_request *request, const struct map *versions,
                             bool *has_newer_claims)
{
    *has_newer_claims = false;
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
        *has_newer_claims |= home_claims_merge(edit, request);
    }
    return QVT_OK;
}

/* ---- the first silo of a type ---- */

/* A type gets its records of homes with its first silo that asks for homes, and loses them with the first one that
 * does not. The two kinds of silos never run side by side, because an actor would have two owners. */

/* For a silo that only has to wait for the end of a lease. */
#define RETRY_DELAY_MS 1000u

/* False: the silo does not have the type. */
static bool read_homed(const struct registry_silo *silo, qvt_slice actor_type, bool *is_homed)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            *is_homed = version.homed != HOMED_NOT;
            return true;
        }
    }
    return false;
}

/* How long the lease of a DEAD silo may still hold. */
static int64_t lease_left_us(const struct draft *draft, const struct registry_silo *silo)
{
    int64_t dead_us = draft->now_us - silo->dead_since_us;
    return dead_us < 0 || silo->is_lease_over ? 0 : (int64_t)silo->lease_ttl_ms * 1000 - dead_us;
}

/* Refuses if the other silo runs the type in the other way, with or without homes. A DEAD silo with homes passes,
 * because end_homes checks its slots. `other` may be NULL. */
static qvt_status check_other(const struct draft *draft, const struct registry_silo *other, qvt_slice actor_type,
                              bool wants_homes)
{
    bool is_homed;
    if (other == NULL || !read_homed(other, actor_type, &is_homed) || is_homed == wants_homes) {
        return QVT_OK;
    }
    if (other->status != SILO_STATUS_DEAD) {
        return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                             "silo \"%s\" runs \"%s\" %s homes, so an actor could have two owners: stop all such silos "
                             "first, or give the type another name",
                             UTF8_SHORT(other->id), UTF8_SHORT(actor_type), is_homed ? "with" : "without");
    }
    int64_t left_us = is_homed ? 0 : lease_left_us(draft, other);
    if (left_us <= 0) {
        return QVT_OK;
    }
    (void)qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                        "silo \"%s\" ran \"%s\" without homes, and its lease may still hold: try again in %" PRId64
                        " s",
                        UTF8_SHORT(other->id), UTF8_SHORT(actor_type), left_us / 1000000 + 1);
    draft->error->retry_delay_ms = RETRY_DELAY_MS;
    return QVT_FAILED_PRECONDITION;
}

static qvt_status check_others(const struct draft *draft, qvt_slice actor_type, bool wants_homes)
{
    const struct batch *batch = draft->batch;
    const struct actor_type *type = version_index_type(&batch->registry->index, actor_type);
    for (uint32_t i = 0; type != NULL && i < type->set_count; i++) {
        const struct type_set *in = &type->sets[i];
        for (uint32_t k = 0; (in->version->homed != HOMED_NOT) != wants_homes && k < in->set->member_count; k++) {
            QVT_TRY(check_other(draft, batch_silo(batch, in->set->members[k]->view.id), actor_type, wants_homes));
        }
    }
    for (const struct overlay *overlay = batch->all; overlay != NULL; overlay = overlay->next) {
        if (overlay->name.kind == RECORD_KIND_SILO) {
            QVT_TRY(check_other(draft, batch_silo(batch, overlay->name.key), actor_type, wants_homes));
        }
    }
    return QVT_OK;
}

static qvt_status end_homes(struct home_edit *edit)
{
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (edit->slots[i].holder != 0) {
            (void)qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                                "a silo ran \"%s\" with homes, and its lease may still hold: try again when `qvtctl "
                                "homes` shows no holder",
                                UTF8_SHORT(edit->actor_type));
            edit->draft->error->retry_delay_ms = RETRY_DELAY_MS;
            return QVT_FAILED_PRECONDITION;
        }
    }
    return home_edit_delete(edit);
}

/* Creates or deletes the type's records of homes for this silo, and merges its claims. `claims` is NULL if none
 * count. */
static qvt_status follow_type(struct draft *draft, const struct silo_view_version *version,
                              const register_request *claims)
{
    bool wants_homes = version->homed != HOMED_NOT;
    struct home_edit *edit;
    qvt_slice key;
    QVT_TRY(batch_home_key(draft->batch, version->actor_type, 0, &key));
    bool switches = wants_homes != (batch_image(draft->batch, RECORD_KIND_HOMES, key) != NULL);
    if (switches) {
        QVT_TRY(check_others(draft, version->actor_type, wants_homes));
    } else if (!wants_homes || claims == NULL) {
        return QVT_OK;
    }
    QVT_TRY(home_edit_begin(&edit, draft, version->actor_type));
    if (!wants_homes) {
        return end_homes(edit);
    }
    if (claims != NULL) {
        (void)home_claims_merge(edit, claims);
    }
    return home_edit_put(edit);
}

/* ---- types that a living silo drops ---- */

static qvt_status check_no_slots(struct draft *draft, const struct registry_silo *silo, qvt_slice actor_type)
{
    struct home_edit *edit;
    QVT_TRY(home_edit_begin(&edit, draft, actor_type));
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (edit->slots[i].holder == silo->incarnation || edit->slots[i].target == silo->incarnation) {
            return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_HELD",
                                 "silo \"%s\" holds slots of \"%s\", so it cannot drop the type: drain the silo first",
                                 UTF8_SHORT(silo->id), UTF8_SHORT(actor_type));
        }
    }
    return QVT_OK;
}

static qvt_status check_dropped(struct draft *draft, const struct registry_silo *before,
                                const struct registry_silo *now)
{
    qvt_slice versions = before->versions;
    struct silo_view_version version;
    bool is_homed;
    while (silo_view_next_version(&versions, &version)) {
        if (version.homed != HOMED_NOT && !read_homed(now, version.actor_type, &is_homed)) {
            QVT_TRY(check_no_slots(draft, before, version.actor_type));
        }
    }
    return QVT_OK;
}

/* claims: as in follow_type. */
static qvt_status follow_types(struct draft *draft, const struct registry_silo *before, const register_request *claims)
{
    const struct registry_silo *now = image_silo(draft->change.puts[0]);
    if (before != NULL && before->incarnation == now->incarnation &&
        !qvt_slice_equal(before->versions, now->versions)) {
        QVT_TRY(check_dropped(draft, before, now));
    }
    qvt_slice versions = now->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        QVT_TRY(follow_type(draft, &version, claims));
    }
    return QVT_OK;
}

qvt_status draft_follow_homes(struct draft *draft, const struct registry_silo *before,
                              const register_request *registration)
{
    if (!draft->batch->has_homes && image_silo(draft->change.puts[0])->peer_port == 0) {
        return QVT_OK;
    }
    bool has_claims = registration != NULL && registration->n_homes > 0 && batch_homes_are_on_hold(draft->batch);
    QVT_TRY(follow_types(draft, before, has_claims ? registration : NULL));
    return draft_keep_terms(draft);
}

bool draft_finds_hold_wrong(const struct draft *draft, const register_request *registration)
{
    const struct batch *batch = draft->batch;
    if (registration->n_homes == 0 || registration->held == NULL || batch_homes_are_on_hold(batch)) {
        return false;
    }
    const char *store_id = registration->held->store_id;
    int64_t ended_for_us = draft->now_us - image_origin(setting_of(batch)).time_us;
    return store_id[0] != '\0' && strcmp(store_id, batch->head.store_id) != 0 &&
           ended_for_us < (int64_t)batch->registry->limits.home_lease_ms * 1000;
}

qvt_status draft_hold_again(struct draft *draft, const struct registry_silo *before,
                            const register_request *registration)
{
    QVT_TRY(follow_types(draft, before, registration));
    return draft_put_setting(draft, SETTING_HOMES, higher(recorded_term(draft->batch), draft->deleted_term), "");
}

/* ---- the tracker's commands ---- */

/* Room for the id of a silo, the reason that an operator gave, and some words. */
#define WHY_MAX 1280u

qvt_status propose_plan(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct planned_homes *planned = &command->planned_homes;
    struct home_edit *edit;
    if (*planned->is_outdated || batch_homes_are_on_hold(draft->batch)) {
        draft_keep(draft, NULL, out);
        return QVT_OK;
    }
    QVT_TRY(home_edit_begin(&edit, draft, planned->actor_type));
    if (planned->slots == NULL) {
        QVT_TRY(home_edit_delete(edit));
        QVT_TRY(draft_keep_terms(draft));
    } else {
        memcpy(edit->slots, planned->slots, sizeof edit->slots);
        home_links_prune(&edit->links, incarnation_lives, draft->batch);
        QVT_TRY(home_edit_put(edit));
    }
    return draft_commit(draft, planned->reports_overdue ? CHANGE_EVENT_MOVE_OVERDUE : CHANGE_EVENT_HOMES_CHANGED, out);
}

qvt_status draft_end_hold(struct draft *draft, struct proposal *out)
{
    const struct batch *batch = draft->batch;
    const struct image *cursor = NULL;
    uint64_t term = recorded_term(batch);
    qvt_slice actor_type;
    while (registry_next_homed_type(batch->registry, &cursor, &actor_type)) {
        struct home_edit *edit;
        QVT_TRY(home_edit_begin(&edit, draft, actor_type));
        term = higher(term, edit->last_term);
    }
    QVT_TRY(draft_put_setting(draft, SETTING_HOMES, term, draft->change.position.store_id));
    return draft_commit(draft, CHANGE_EVENT_HOLD_ENDED, out);
}

qvt_status propose_end_hold(struct draft *draft, const struct command *command, struct proposal *out)
{
    const struct batch *batch = draft->batch;
    if (*command->is_outdated || !batch_homes_are_on_hold(batch) ||
        (command->is_early && registry_has_holders(batch->registry))) {
        draft_keep(draft, NULL, out);
        return QVT_OK;
    }
    draft->change.why = qvt_slice_text(command->is_early ? "the cluster is new, and its store is older than a lease"
                                                         : "all silos had one lease time to say which slots they hold");
    return draft_end_hold(draft, out);
}

static qvt_status validate_slot(uint32_t slot, const char *field, qvt_error *error)
{
    return slot < HOME_SLOTS
               ? QVT_OK
               : qvt_error_field(error, field, "slot %" PRIu32 ": the last slot is %u", slot, HOME_SLOTS - 1);
}

/* ---- EndMoves ---- */

static qvt_status validate_ends_of_moves(const end_request *request, qvt_error *error)
{
    QVT_TRY(validate_silo_id(qvt_slice_text(request->silo_id), "silo_id", error));
    QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    if (request->incarnation == 0) {
        return qvt_error_field(error, "incarnation", "missing: name the incarnation that holds the slots");
    }
    for (size_t i = 0; i < request->n_moves; i++) {
        QVT_TRY(validate_slot(request->moves[i]->slot, "moves", error));
    }
    return QVT_OK;
}

static void keep_slot(struct home_edit *edit, struct home_slot *slot, enum proto_move_failure failure)
{
    if (move_failure_is_of_link(failure)) {
        home_links_put(&edit->links, (struct home_link){slot->holder, slot->target, failure});
    }
    home_slot_stay(slot);
    /* A newer library may know more causes. */
    slot->failure = (uint32_t)failure <= MOVE_FAILURE_NO_MEMORY ? failure : MOVE_FAILURE_UNSPECIFIED;
}

static void end_move(struct home_edit *edit, uint64_t holder, const Quark__Version__V1__MoveEnd *end)
{
    struct home_slot *slot = &edit->slots[end->slot];
    if (slot->holder != holder || slot->target == 0 || slot->target_term != end->target_term) {
        return;
    }
    if (end->given_up) {
        keep_slot(edit, slot, (enum proto_move_failure)end->failure);
    } else if (incarnation_lives(edit->draft->batch, slot->target)) {
        home_slot_hand_over(slot);
    }
}

static qvt_status commit_ends(struct home_edit *edit, const end_request *request, struct proposal *out)
{
    char why[WHY_MAX];
    uint32_t kept = 0;
    enum proto_move_failure failure = MOVE_FAILURE_UNSPECIFIED;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (edit->slots[i].term == HOME_TERM_NEW) {
            kept++;
            failure = edit->slots[i].failure;
        }
    }
    (void)utf8_format(why, sizeof why, "silo \"%s\" keeps %" PRIu32 " of its moving slots: %s", request->silo_id, kept,
                      move_failure_text(failure));
    home_links_prune(&edit->links, incarnation_lives, edit->draft->batch);
    edit->draft->change.why = qvt_slice_text(kept > 0 ? why : "");
    QVT_TRY(home_edit_put(edit));
    return draft_commit(edit->draft, kept > 0 ? CHANGE_EVENT_MOVE_GIVEN_UP : CHANGE_EVENT_HOMES_CHANGED, out);
}

qvt_status propose_end_moves(struct draft *draft, const struct command *command, struct proposal *out)
{
    const end_request *request = command->end_moves;
    const struct write_meta meta = {&request->base, "", "", request->who, ""};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    struct home_edit *edit;
    QVT_TRY(validate_ends_of_moves(request, draft->error));
    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_HOMES, qvt_slice_make(NULL, 0), out));
    QVT_TRY(incarnation_check(registry_incarnation(batch_silo(draft->batch, silo_id)), silo_id, request->incarnation,
                              true, draft->error));
    QVT_TRY(home_edit_begin(&edit, draft, qvt_slice_text(request->actor_type)));
    if (edit->blocks[0] == NULL) {
        return registry_homes_error(QVT_NOT_FOUND, request->actor_type, draft->error);
    }
    for (size_t i = 0; i < request->n_reached; i++) {
        if (home_links_bar(&edit->links, request->incarnation, request->reached[i])) {
            home_links_put(&edit->links,
                           (struct home_link){request->incarnation, request->reached[i], MOVE_FAILURE_UNSPECIFIED});
        }
    }
    if (!batch_homes_are_on_hold(draft->batch)) {
        for (size_t i = 0; i < request->n_moves; i++) {
            end_move(edit, request->incarnation, request->moves[i]);
        }
    }
    return commit_ends(edit, request, out);
}

/* ---- MoveActor ---- */

static qvt_status validate_move(const move_request *request, qvt_error *error)
{
    QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    QVT_TRY(validate_actor_id(qvt_slice_text(request->actor_id), "actor_id", error));
    const bool has_id = request->actor_id[0] != '\0';
    const bool has_slot = request->_slot_case != QUARK__VERSION__V1__MOVE_ACTOR_REQUEST___SLOT__NOT_SET;
    if (request->from_storage) {
        return has_id || has_slot || request->to_silo_id[0] != '\0' || request->cancel
                   ? qvt_error_field(error, "from_storage",
                                     "it is for a whole type: leave out actor_id, slot, to_silo_id and cancel")
                   : QVT_OK;
    }
    if (has_id == has_slot) {
        return qvt_error_field(error, "actor_id", "give either actor_id or slot");
    }
    QVT_TRY(validate_slot(command_moved_slot(request), "slot", error));
    if ((request->to_silo_id[0] != '\0') == (request->cancel != 0)) {
        return qvt_error_field(error, "to_silo_id", "give either to_silo_id or cancel");
    }
    return request->cancel ? QVT_OK : validate_silo_id(qvt_slice_text(request->to_silo_id), "to_silo_id", error);
}

/* Says why a silo takes no slots. */
static const char *explain_role(const struct registry_silo *silo)
{
    if (silo->status != SILO_STATUS_ACTIVE) {
        return silo->status == SILO_STATUS_DEAD ? "the silo is DEAD" : "the silo is not ACTIVE";
    }
    switch (silo->scheduling) {
    case SCHEDULING_STAGED: return "the silo is STAGED";
    case SCHEDULING_CORDONED: return "the silo is CORDONED";
    case SCHEDULING_DRAINING: return "the silo is DRAINING";
    default: return silo->suspect ? "the silo is suspect" : "the silo cannot read the state floor of the type";
    }
}

/* Why the slot cannot move to this silo now, or NULL. */
static const char *find_obstacle(const struct registry_homes *homes, uint32_t index, const struct registry_silo *silo)
{
    uint64_t target = silo->incarnation;
    const struct home_slot *slot = &homes->slots[index];
    const struct home_silo *holder = home_scene_find(&homes->scene, slot->holder);
    const struct home_silo *taker = home_scene_find(&homes->scene, target);
    if (holder == NULL || holder->role >= HOME_ENDED) {
        return "no living silo holds the slot";
    }
    if (slot->target != 0 && (slot->target != target || slot->is_cancelled)) {
        return "the slot is moving already; wait for the end of that move, or cancel it";
    }
    if (taker == NULL) {
        return "the silo does not have the actor type";
    }
    if (taker->role != HOME_TAKES) {
        return explain_role(silo);
    }
    if (home_links_bar(&homes->scene.links, slot->holder, target)) {
        return "the holder has not reached the silo's peer port; `qvtctl homes` names the port";
    }
    if (!home_plan_allows(&homes->scene, homes->slots, index, NULL, taker)) {
        return "the slot belongs to another version";
    }
    return home_plan_allows(&homes->scene, homes->slots, index, holder, taker)
               ? NULL
               : "the silo cannot read the states that the holder writes";
}

static qvt_status order_move(struct home_edit *edit, const move_request *request, uint32_t index)
{
    const struct draft *draft = edit->draft;
    const struct registry_silo *silo = batch_silo(draft->batch, qvt_slice_text(request->to_silo_id));
    struct home_slot *slot = &edit->slots[index];
    struct registry_homes *homes;
    if (silo == NULL) {
        return incarnation_refuse_unknown(qvt_slice_text(request->to_silo_id), draft->error);
    }
    QVT_TRY(registry_homes_new(&homes, draft->batch->registry, edit->actor_type));
    const char *obstacle = find_obstacle(homes, index, silo);
    registry_homes_free(homes);
    if (obstacle != NULL) {
        return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "CANNOT_MOVE",
                             "slot %" PRIu32 " cannot move to \"%s\": %s", index, UTF8_SHORT(silo->id), obstacle);
    }
    if (slot->target == 0 && slot->holder != silo->incarnation) {
        slot->target = silo->incarnation;
        slot->target_term = HOME_TERM_NEW;
    }
    slot->is_pinned = true;
    return QVT_OK;
}

/* Lets slots move without a save. It marks all slots of each holder whose save failed, because its other saves will
 * probably fail too. The plan removes the mark from slots that need not move. */
static qvt_status allow_failed_saves(struct home_edit *edit)
{
    uint64_t marked = 0;
    for (const struct home_slot *failed = edit->slots; failed < edit->slots + HOME_SLOTS; failed++) {
        if (failed->failure == MOVE_FAILURE_SAVE_FAILED && failed->holder != marked) {
            marked = failed->holder;
            for (uint32_t i = 0; i < HOME_SLOTS; i++) {
                edit->slots[i].is_from_storage |= edit->slots[i].holder == marked;
            }
        }
    }
    return marked != 0 ? QVT_OK
                       : qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "CANNOT_MOVE",
                                       "no silo has reported that a failed save keeps a slot of \"%s\" from moving",
                                       UTF8_SHORT(edit->actor_type));
}

static qvt_status change_slot(struct home_edit *edit, const move_request *request, uint32_t index)
{
    if (edit->blocks[0] == NULL) {
        return registry_homes_error(QVT_NOT_FOUND, request->actor_type, edit->draft->error);
    }
    if (batch_homes_are_on_hold(edit->draft->batch)) {
        return qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "CANNOT_MOVE",
                             "the cluster is new or its store lost data, so no slot moves for one --home-lease");
    }
    if (request->from_storage) {
        return allow_failed_saves(edit);
    }
    if (!request->cancel) {
        return order_move(edit, request, index);
    }
    edit->slots[index].is_cancelled = edit->slots[index].target != 0;
    edit->slots[index].is_pinned = false;
    return QVT_OK;
}

qvt_status propose_move_actor(struct draft *draft, const struct command *command, struct proposal *out)
{
    const move_request *request = command->move_actor;
    const struct write_meta meta = {&request->base, request->request_id, "", request->who, request->why};
    qvt_slice actor_type = qvt_slice_text(request->actor_type), key;
    struct home_edit *edit;
    QVT_ASSERT(draft->batch->change_count == 0);
    QVT_TRY(validate_move(request, draft->error));
    uint32_t index = command_moved_slot(request);
    QVT_TRY(batch_home_key(draft->batch, actor_type, index / HOME_BLOCK_SLOTS, &key));
    QVT_TRY(draft_begin(draft, &meta, RECORD_KIND_HOMES, key, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    QVT_TRY(home_edit_begin(&edit, draft, actor_type));
    QVT_TRY(change_slot(edit, request, index));
    QVT_TRY(home_edit_put(edit));
    if (draft->change.put_count == 0) {
        draft_keep(draft, edit->blocks[index / HOME_BLOCK_SLOTS], out);
        return QVT_OK;
    }
    char why[WHY_MAX];
    const char *space = request->why[0] == '\0' ? "" : " ";
    if (request->from_storage) {
        (void)utf8_format(why, sizeof why, "%s%s(actors whose save fails start from storage)", request->why, space);
    } else {
        (void)utf8_format(why, sizeof why, "%s%s(slot %" PRIu32 " %s%s)", request->why, space, index,
                          request->cancel ? "cancelled" : "to ", request->to_silo_id);
    }
    draft->change.why = qvt_slice_text(why);
    draft->audit = AUDIT_FIRST;
    return draft_commit(draft, CHANGE_EVENT_MOVE_ORDERED, out);
}
