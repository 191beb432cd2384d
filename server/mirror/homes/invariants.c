/* The invariants of homes. Begin to read at their list, at the end of the file.
 *
 * They say which records of homes a log may have, and how one change may alter them. The plan (rules/homes) and the
 * commands (server/propose/homes) keep them. Records stored by early releases may break them, so a tracker must not
 * assert them.
 *
 * The records do not tell when a lease ends. tests/simulation/homes_judge.c checks that no two silos with leases run
 * the actors of one slot. */
#include "server/mirror/homes/invariants.h"

#include "base/minmax.h"
#include "server/mirror/homes/homes.h"
#include "server/mirror/state.h"

/* ---- types ---- */

static bool is_block(const struct record *record)
{
    return record != NULL && record->kind == RECORD_KIND_HOMES;
}

/* As mirror_type_has_homes, which allocates a key. */
static bool has_first_block(const struct mirror *mirror, qvt_slice actor_type)
{
    const struct image *cursor = NULL;
    qvt_slice homed_type;
    while (mirror_has_homes(mirror) && mirror_next_homed_type(mirror, &cursor, &homed_type)) {
        if (qvt_slice_equal(homed_type, actor_type)) {
            return true;
        }
    }
    return false;
}

static bool types_have_all_blocks(const struct mirror *mirror)
{
    uint32_t types = 0, blocks = 0;
    for (const struct record *record = records_first(mirror, RECORD_KIND_HOMES); is_block(record);
         record = record->next[0]) {
        qvt_slice actor_type;
        uint32_t block;
        if (!home_key_read(image_key(record->image), &actor_type, &block) || !has_first_block(mirror, actor_type)) {
            return false;
        }

        types += block == 0;
        blocks++;
    }
    return blocks == types * HOME_BLOCKS;
}

static bool silos_agree_on_homes(const struct mirror *mirror)
{
    const struct actor_type *type;
    for (size_t cursor = 0; (type = table_next(&mirror->index.types, &cursor)) != NULL;) {
        const bool has_homes = has_first_block(mirror, qvt_slice_make(type->name, type->name_len));
        for (uint32_t i = 0; i < type->set_count; i++) {
            const bool asks_for_homes = type->sets[i].version->homed != HOMED_NOT;
            if (type->sets[i].runs && asks_for_homes != has_homes) {
                return false;
            }
        }
    }
    return true;
}

/* ---- slots ---- */

/* What one change does to one slot. A slot without a record is all zero. */
struct slot_step {
    const struct mirror *mirror; /* before the change */
    const struct change *change;
    const struct home_slot *before;
    const struct home_slot *now;
    bool is_deleted;
};

/* Slot claims repeat steps that the store has lost, so they may skip some. A snapshot does the same. */
static bool restores_slots(const struct change *change)
{
    return change->event == CHANGE_EVENT_SILO_REGISTERED || change->event == CHANGE_EVENT_SNAPSHOT_RESTORED;
}

static bool terms_are_numbered(const struct slot_step *step)
{
    return step->now->term != HOME_TERM_NEW && step->now->target_term != HOME_TERM_NEW;
}

static bool move_is_valid(const struct slot_step *step)
{
    const struct home_slot *slot = step->now;
    return slot->target == 0 || (slot->holder != 0 && slot->holder != slot->target && slot->target_term > slot->term);
}

static bool only_moves_are_marked(const struct slot_step *step)
{
    const struct home_slot *slot = step->now;
    return slot->target != 0 || (slot->target_term == 0 && !slot->is_cancelled && !slot->is_overdue);
}

static bool terms_grow(const struct slot_step *step)
{
    if (step->is_deleted) {
        return true;
    }

    if (step->now->holder != step->before->holder || step->now->target != step->before->target) {
        return home_slot_is_newer(step->now, step->before);
    }
    return !home_slot_is_newer(step->before, step->now);
}

static bool living_holder_hands_over(const struct slot_step *step)
{
    const struct home_slot *before = step->before, *now = step->now;
    if (now->holder == before->holder || restores_slots(step->change)) {
        return true;
    }

    const bool ends_move = before->target != 0 && now->holder == before->target && now->term == before->target_term;
    return ends_move || !silo_lives(mirror_silo_with(step->mirror, before->holder));
}

static bool hold_keeps_slot(const struct slot_step *step)
{
    return step->is_deleted || restores_slots(step->change) || !mirror_homes_are_on_hold(step->mirror);
}

/* The term in the record SETTING_HOMES that the change puts, or 0. */
static uint64_t recorded_term(const struct change *change)
{
    for (size_t i = 0; i < change->put_count; i++) {
        if (mirror_is_end_of_hold(change->puts[i])) {
            return setting_number(change->puts[i]);
        }
    }
    return 0;
}

static bool deletion_keeps_term(const struct slot_step *step)
{
    return !step->is_deleted || recorded_term(step->change) >= max_u64(step->before->term, step->before->target_term);
}

/* ---- the invariants ---- */

static const struct {
    bool (*holds)(const struct mirror *mirror);
    const char *text;
} INVARIANTS[] = {
    {types_have_all_blocks, "homes 1: a type has all its blocks or none"},
    {silos_agree_on_homes, "homes 2: a living silo asks for homes for exactly those of its types that have blocks"},
};

/* These hold for each slot that a change alters, unless the change deletes the cluster. */
static const struct {
    bool (*holds)(const struct slot_step *step);
    const char *text;
} SLOT_INVARIANTS[] = {
    {terms_are_numbered, "homes 3: no record has the placeholder HOME_TERM_NEW"},
    {move_is_valid, "homes 4: a move goes from a holder to another silo, which gets a higher term"},
    {only_moves_are_marked, "homes 5: only a moving slot has a target term, or is cancelled or overdue"},

    {terms_grow, "homes 6: the terms of a slot only grow, and its silos change only with its terms"},
    {living_holder_hands_over, "homes 7: a living holder loses a slot only by its move, a claim or a snapshot"},
    {hold_keeps_slot, "homes 8: during the hold, only claims and snapshots write slots"},
    {deletion_keeps_term, "homes 9: a change that deletes slots records their highest term"},
};

const char *homes_check_invariants(const struct mirror *mirror)
{
    for (size_t i = 0; i < sizeof INVARIANTS / sizeof INVARIANTS[0]; i++) {
        if (!INVARIANTS[i].holds(mirror)) {
            return INVARIANTS[i].text;
        }
    }
    return NULL;
}

static const char *check_slot(const struct slot_step *step)
{
    for (size_t i = 0; i < sizeof SLOT_INVARIANTS / sizeof SLOT_INVARIANTS[0]; i++) {
        if (!SLOT_INVARIANTS[i].holds(step)) {
            return SLOT_INVARIANTS[i].text;
        }
    }
    return NULL;
}

/* `image` is NULL if the change deletes the block. */
static const char *check_block(const struct mirror *mirror, const struct change *change, qvt_slice key,
                               const struct image *image)
{
    const struct record *record = records_find(mirror, RECORD_KIND_HOMES, key);
    struct home_slot before[HOME_BLOCK_SLOTS], now[HOME_BLOCK_SLOTS];
    image_homes(record == NULL ? NULL : record->image, before);
    image_homes(image, now);

    const char *broken = NULL;
    for (uint32_t i = 0; broken == NULL && i < HOME_BLOCK_SLOTS; i++) {
        if (!home_slot_equal(&before[i], &now[i])) {
            broken = check_slot(&(struct slot_step){mirror, change, &before[i], &now[i], .is_deleted = image == NULL});
        }
    }
    return broken;
}

const char *homes_check_change(const struct mirror *mirror, const struct change *change)
{
    if (change->event == CHANGE_EVENT_CLUSTER_DELETED) {
        return NULL;
    }

    const char *broken = NULL;
    for (size_t i = 0; broken == NULL && i < change->put_count; i++) {
        if (image_kind(change->puts[i]) == RECORD_KIND_HOMES) {
            broken = check_block(mirror, change, image_key(change->puts[i]), change->puts[i]);
        }
    }

    for (size_t i = 0; broken == NULL && i < change->delete_count; i++) {
        if (change->deletes[i].kind == RECORD_KIND_HOMES) {
            broken = check_block(mirror, change, change->deletes[i].key, NULL);
        }
    }
    return broken;
}
