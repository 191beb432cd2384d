#include "server/propose/home_edit.h"

#include "base/check.h"

static uint64_t higher(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static const struct image *setting_of(const struct batch *batch)
{
    return batch_image(batch, RECORD_SETTING, qvt_slice_text(SETTING_HOMES));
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

qvt_status batch_home_key(struct batch *batch, qvt_slice actor_type, uint32_t block, qvt_slice *out)
{
    buf_clear(&batch->home_key);
    QVT_TRY(home_key_write(&batch->home_key, actor_type, block));
    *out = buf_slice(&batch->home_key);
    return QVT_OK;
}

qvt_status home_edit_begin(struct home_edit **out, struct draft *draft, qvt_slice actor_type)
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
        edit->blocks[block] = batch_image(batch, RECORD_HOMES, key);
        image_homes(edit->blocks[block], &edit->slots[(size_t)block * HOME_BLOCK_SLOTS]);
    }
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        edit->last_term = higher(edit->last_term, higher(edit->slots[i].term, edit->slots[i].target_term));
    }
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

static qvt_status put_block(struct home_edit *edit, uint32_t block)
{
    const struct home_slot *slots = &edit->slots[(size_t)block * HOME_BLOCK_SLOTS];
    struct draft *draft = edit->draft;
    qvt_slice key;
    if (has_slots(edit->blocks[block], slots)) {
        return QVT_OK;
    }
    struct buf *value = draft_value(draft);
    QVT_TRY(home_block_write(value, slots));
    QVT_TRY(wire_put_uint(value, RECORD_MOD_REVISION, draft->change.position.revision));
    QVT_TRY(wire_put_text(value, RECORD_ETAG, qvt_slice_text(draft->etag)));
    QVT_TRY(batch_home_key(draft->batch, edit->actor_type, block, &key));
    return draft_put(draft, RECORD_HOMES, RECORD_FIELD_HOMES, key, slots);
}

qvt_status home_edit_put(struct home_edit *edit)
{
    uint64_t term = higher(edit->last_term + 1, (uint64_t)edit->draft->now_us);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        struct home_slot *slot = &edit->slots[i];
        slot->term = slot->term == HOME_TERM_NEW ? term : slot->term;
        slot->target_term = slot->target_term == HOME_TERM_NEW ? term : slot->target_term;
    }
    for (uint32_t block = 0; block < HOME_BLOCKS; block++) {
        QVT_TRY(put_block(edit, block));
    }
    return QVT_OK;
}

qvt_status home_edit_delete(struct home_edit *edit)
{
    edit->draft->deleted_term = higher(edit->draft->deleted_term, edit->last_term);
    for (uint32_t block = 0; block < HOME_BLOCKS && edit->blocks[block] != NULL; block++) {
        QVT_TRY(draft_delete(edit->draft, RECORD_HOMES, image_key(edit->blocks[block])));
    }
    return QVT_OK;
}

qvt_status draft_keep_terms(struct draft *draft)
{
    if (draft->deleted_term == 0) {
        return QVT_OK;
    }
    const char *store_id = batch_homes_are_on_hold(draft->batch) ? "" : draft->batch->head.store_id;
    return draft_put_setting(draft, SETTING_HOMES, draft->deleted_term, store_id);
}

qvt_status propose_end_hold(struct draft *draft, const struct command *command, struct proposal *out)
{
    const bool *is_outdated = command->is_outdated;
    const struct batch *batch = draft->batch;
    const struct image *cursor = NULL;
    uint64_t term = recorded_term(batch);
    qvt_slice actor_type;
    if (*is_outdated || !batch_homes_are_on_hold(batch)) {
        draft_keep(draft, NULL, out);
        return QVT_OK;
    }
    while (registry_next_homed_type(batch->registry, &cursor, &actor_type)) {
        struct home_edit *edit;
        QVT_TRY(home_edit_begin(&edit, draft, actor_type));
        term = higher(term, edit->last_term);
    }
    draft->change.why = qvt_slice_text("all silos had one lease time to say which slots they hold");
    QVT_TRY(draft_put_setting(draft, SETTING_HOMES, term, batch->head.store_id));
    return draft_commit(draft, CHANGE_HOLD_ENDED, out);
}
