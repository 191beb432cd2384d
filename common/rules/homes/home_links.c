#include "rules/homes/home_links.h"

#include "base/check.h"
#include "base/wire.h"

/* The size of an array for wire_read_fields. */
enum { LINK_FIELDS = PEER_LINK_FIELD_FAILURE + 1 };

const char *move_failure_text(enum proto_move_failure failure)
{
    switch (failure) {
    case MOVE_FAILURE_UNREACHABLE: return "the target does not answer on its peer port";
    case MOVE_FAILURE_NO_PROGRESS: return "the target takes no packets";
    case MOVE_FAILURE_SAVE_FAILED: return "an actor could not be saved";
    case MOVE_FAILURE_CALL_TOO_LONG: return "a call takes longer than call_timeout_ms";
    case MOVE_FAILURE_TARGET_ENDING: return "the target is ending, or cannot take the state of the slot";
    case MOVE_FAILURE_CANCELLED: return "an operator cancelled it";
    case MOVE_FAILURE_NO_MEMORY: return "no memory for the packets";
    case MOVE_FAILURE_STATE_REFUSED:
        return "the slot has a state, and the target runs without --take or take_slot; start it with one";
    default: return "its log says why";
    }
}

/* Returns links->count if there is no such link. */
static uint32_t index_of(const struct home_links *links, uint64_t holder, uint64_t target)
{
    uint32_t i = 0;
    while (i < links->count && (links->list[i].holder != holder || links->list[i].target != target)) {
        i++;
    }
    return i;
}

static bool has_failed_link(const struct home_links *links, uint64_t target)
{
    for (uint32_t i = 0; i < links->count; i++) {
        if (links->list[i].target == target && links->list[i].failure != MOVE_FAILURE_UNSPECIFIED) {
            return true;
        }
    }
    return false;
}

bool home_links_bar(const struct home_links *links, uint64_t holder, uint64_t target)
{
    if (holder == target || !has_failed_link(links, target)) {
        return false;
    }
    const uint32_t own = index_of(links, holder, target);
    return own == links->count || links->list[own].failure != MOVE_FAILURE_UNSPECIFIED;
}

void home_links_put(struct home_links *links, struct home_link link)
{
    const uint32_t at = index_of(links, link.holder, link.target);
    if (at < HOME_LINKS_MAX) {
        links->list[at] = link;
        if (at == links->count) {
            links->count++;
        }
    }
}

static void remove_link(struct home_links *links, uint32_t at)
{
    links->count--;
    memmove(&links->list[at], &links->list[at + 1], (links->count - at) * sizeof links->list[0]);
}

void home_links_prune(struct home_links *links, bool (*lives)(const void *data, uint64_t incarnation), const void *data)
{
    for (uint32_t i = links->count; i-- > 0;) {
        if (!lives(data, links->list[i].holder) || !lives(data, links->list[i].target)) {
            remove_link(links, i);
        }
    }

    for (uint32_t i = links->count; i-- > 0;) {
        if (!has_failed_link(links, links->list[i].target)) {
            remove_link(links, i);
        }
    }
}

qvt_status home_links_write(struct buf *out, const struct home_links *links)
{
    for (const struct home_link *link = links->list; link < links->list + links->count; link++) {
        size_t offset;
        QVT_TRY(wire_open(out, HOME_BLOCK_FIELD_LINKS, &offset));
        QVT_TRY(wire_put_uint(out, PEER_LINK_FIELD_HOLDER, link->holder));
        QVT_TRY(wire_put_uint(out, PEER_LINK_FIELD_TARGET, link->target));
        QVT_TRY(wire_put_uint(out, PEER_LINK_FIELD_FAILURE, link->failure));
        QVT_TRY(wire_close(out, offset));
    }
    return QVT_OK;
}

void home_links_read(qvt_slice block, struct home_links *links)
{
    struct wire_field field, fields[LINK_FIELDS];
    links->count = 0;
    while (links->count < HOME_LINKS_MAX && wire_next(&block, &field)) {
        if (field.number == HOME_BLOCK_FIELD_LINKS && field.type == WIRE_BYTES &&
            wire_read_fields(field.bytes, fields, LINK_FIELDS)) {
            links->list[links->count++] =
                (struct home_link){fields[PEER_LINK_FIELD_HOLDER].value, fields[PEER_LINK_FIELD_TARGET].value,
                                   (enum proto_move_failure)fields[PEER_LINK_FIELD_FAILURE].value};
        }
    }
}

bool home_links_equal(const struct home_links *a, const struct home_links *b)
{
    bool is_equal = a->count == b->count;
    for (uint32_t i = 0; is_equal && i < a->count; i++) {
        const struct home_link *left = &a->list[i], *right = &b->list[i];
        is_equal = left->holder == right->holder && left->target == right->target && left->failure == right->failure;
    }
    return is_equal;
}
