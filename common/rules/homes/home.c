#include "rules/homes/home.h"

#include <ctype.h>

#include "base/check.h"
#include "base/wire.h"

/* The size of an array that has a value for each field number of a SlotGroup. */
enum { GROUP_FIELDS = SLOT_GROUP_FIELD_HANDED_OVER + 1 };

bool home_slot_equal(const struct home_slot *a, const struct home_slot *b)
{
    return a->holder == b->holder && a->term == b->term && a->target == b->target && a->target_term == b->target_term &&
           a->is_cancelled == b->is_cancelled && a->is_pinned == b->is_pinned && a->is_overdue == b->is_overdue &&
           a->failure == b->failure && a->is_from_storage == b->is_from_storage && a->counts_for == b->counts_for &&
           a->target_refuses_states == b->target_refuses_states && a->drops_states == b->drops_states &&
           a->previous_holder == b->previous_holder && a->is_handed_over == b->is_handed_over;
}

qvt_status home_key_write(struct buf *out, qvt_slice actor_type, uint32_t block)
{
    QVT_TRY(buf_printf(out, "%02u/", (unsigned)block));
    return buf_append_slice(out, actor_type);
}

bool home_key_read(qvt_slice key, qvt_slice *actor_type, uint32_t *block)
{
    if (key.len <= 3 || !isdigit(key.data[0]) || !isdigit(key.data[1]) || key.data[2] != '/') {
        return false;
    }
    *block = (uint32_t)((key.data[0] - '0') * 10 + (key.data[1] - '0'));
    *actor_type = qvt_slice_make(key.data + 3, key.len - 3);
    return *block < HOME_BLOCKS;
}

static qvt_status write_group(struct buf *out, uint32_t members, const struct home_slot *slot)
{
    const uint64_t values[GROUP_FIELDS] = {
        [SLOT_GROUP_FIELD_SLOTS] = members,
        [SLOT_GROUP_FIELD_HOLDER] = slot->holder,
        [SLOT_GROUP_FIELD_TERM] = slot->term,
        [SLOT_GROUP_FIELD_TARGET] = slot->target,
        [SLOT_GROUP_FIELD_TARGET_TERM] = slot->target_term,
        [SLOT_GROUP_FIELD_CANCELLED] = slot->is_cancelled,
        [SLOT_GROUP_FIELD_PINNED] = slot->is_pinned,
        [SLOT_GROUP_FIELD_OVERDUE] = slot->is_overdue,
        [SLOT_GROUP_FIELD_FAILURE] = slot->failure,
        [SLOT_GROUP_FIELD_FROM_STORAGE] = slot->is_from_storage,
        [SLOT_GROUP_FIELD_COUNTS_FOR] = slot->counts_for,
        [SLOT_GROUP_FIELD_TARGET_REFUSES_STATES] = slot->target_refuses_states,
        [SLOT_GROUP_FIELD_DROPS_STATES] = slot->drops_states,
        [SLOT_GROUP_FIELD_PREVIOUS_HOLDER] = slot->previous_holder,
        [SLOT_GROUP_FIELD_HANDED_OVER] = slot->is_handed_over,
    };

    size_t offset;
    QVT_TRY(wire_open(out, HOME_BLOCK_FIELD_GROUPS, &offset));
    for (uint32_t number = SLOT_GROUP_FIELD_SLOTS; number < GROUP_FIELDS; number++) {
        QVT_TRY(wire_put_uint(out, number, values[number]));
    }
    return wire_close(out, offset);
}

const struct home_groups *home_groups_make(union home_groups_room *room, const struct home_slot slots[HOME_BLOCK_SLOTS])
{
    struct home_groups *groups = &room->groups;
    uint32_t grouped = 0;
    groups->count = 0;

    for (uint32_t first = 0; first < HOME_BLOCK_SLOTS; first++) {
        if ((grouped >> first & 1u) != 0 || slots[first].term == 0) {
            continue;
        }

        uint32_t members = 0;
        for (uint32_t i = first; i < HOME_BLOCK_SLOTS; i++) {
            members |= (uint32_t)home_slot_equal(&slots[first], &slots[i]) << i;
        }
        grouped |= members;
        groups->list[groups->count++] = (struct home_group){members, slots[first]};
    }
    return groups;
}

static void spread_group(uint32_t members, const struct home_slot *slot, struct home_slot slots[HOME_BLOCK_SLOTS])
{
    for (; members != 0; members &= members - 1) {
        slots[__builtin_ctz(members)] = *slot;
    }
}

void home_groups_spread(const struct home_groups *groups, struct home_slot slots[HOME_BLOCK_SLOTS])
{
    memset(slots, 0, HOME_BLOCK_SLOTS * sizeof *slots);
    for (size_t i = 0; groups != NULL && i < groups->count; i++) {
        spread_group(groups->list[i].members, &groups->list[i].slot, slots);
    }
}

qvt_status home_block_write(struct buf *out, const struct home_slot slots[HOME_BLOCK_SLOTS])
{
    union home_groups_room room;
    const struct home_groups *groups = home_groups_make(&room, slots);
    for (size_t i = 0; i < groups->count; i++) {
        QVT_TRY(write_group(out, groups->list[i].members, &groups->list[i].slot));
    }
    return QVT_OK;
}

static bool read_group(qvt_slice group, struct home_slot slots[HOME_BLOCK_SLOTS])
{
    uint64_t values[GROUP_FIELDS] = {0};
    struct wire_field field;
    while (wire_next(&group, &field)) {
        if (field.number < GROUP_FIELDS) {
            values[field.number] = field.value;
        }
    }

    const struct home_slot slot = {
        .holder = values[SLOT_GROUP_FIELD_HOLDER],
        .term = values[SLOT_GROUP_FIELD_TERM],
        .target = values[SLOT_GROUP_FIELD_TARGET],
        .target_term = values[SLOT_GROUP_FIELD_TARGET_TERM],
        .is_cancelled = values[SLOT_GROUP_FIELD_CANCELLED] != 0,
        .is_pinned = values[SLOT_GROUP_FIELD_PINNED] != 0,
        .is_overdue = values[SLOT_GROUP_FIELD_OVERDUE] != 0,
        .failure = (enum proto_move_failure)values[SLOT_GROUP_FIELD_FAILURE],
        .is_from_storage = values[SLOT_GROUP_FIELD_FROM_STORAGE] != 0,
        .counts_for = values[SLOT_GROUP_FIELD_COUNTS_FOR],
        .target_refuses_states = values[SLOT_GROUP_FIELD_TARGET_REFUSES_STATES] != 0,
        .drops_states = values[SLOT_GROUP_FIELD_DROPS_STATES] != 0,
        .previous_holder = values[SLOT_GROUP_FIELD_PREVIOUS_HOLDER],
        .is_handed_over = values[SLOT_GROUP_FIELD_HANDED_OVER] != 0,
    };
    spread_group((uint32_t)values[SLOT_GROUP_FIELD_SLOTS], &slot, slots);
    return group.len == 0;
}

bool home_block_read(qvt_slice block, struct home_slot slots[HOME_BLOCK_SLOTS])
{
    struct wire_field field;
    memset(slots, 0, HOME_BLOCK_SLOTS * sizeof *slots);
    while (wire_next(&block, &field)) {
        if (field.number == HOME_BLOCK_FIELD_GROUPS && (field.type != WIRE_BYTES || !read_group(field.bytes, slots))) {
            return false;
        }
    }
    return block.len == 0;
}

enum proto_empty_reason home_judge(const struct placement_query *query, const struct placement_candidate *holder)
{
    if (holder == NULL || holder->status == SILO_STATUS_DEAD || holder->is_displaced) {
        return EMPTY_REASON_NO_HOME;
    }

    struct placement_candidate serving = *holder;
    serving.status = SILO_STATUS_ACTIVE;
    serving.scheduling = SCHEDULING_SCHEDULABLE;
    serving.has_schema = false;

    uint32_t order, chosen;
    enum proto_drop_reason drop;
    enum proto_empty_reason empty;
    placement_answer(query, &serving, 1, &order, &drop, &chosen, &empty);
    return chosen == 1 ? EMPTY_REASON_UNSPECIFIED : EMPTY_REASON_NO_COMPATIBLE_VERSION;
}
