/* Encodes actors as packets, and decodes them again (proto/quark/peer/v1/silo_peer.proto). */
#include <stdlib.h>

#include "base/check.h"
#include "base/wire.h"
#include "client/lib/host/homes/state.h"
#include "qvt/quark/peer/v1/silo_peer.fields.h"
#include "rules/validate.h"

/* The sizes of arrays for wire_read_fields. */
enum {
    PACKET_FIELDS = PACKET_FIELD_TIMERS + 1,
    STATE_FIELDS = STATE_FIELD_SCHEMA + 1,
    TIMER_FIELDS = TIMER_FIELD_PERIOD_MS + 1,
};

qvt_homed_state *packet_state_new(qvt_slice bytes, qvt_slice etag, uint32_t schema)
{
    qvt_homed_state *state = malloc(sizeof *state + bytes.len + 1 + etag.len + 1);
    if (state != NULL) {
        char *room = (char *)(state + 1);
        state->bytes = qvt_slice_make(copy_with_nul(room, bytes), bytes.len);
        state->etag = copy_with_nul(room + bytes.len + 1, etag);
        state->schema = schema;
    }
    return state;
}

/* --- writing --- */

static qvt_status write_state(struct buf *out, const qvt_homed_state *state)
{
    size_t offset;
    QVT_TRY(wire_open(out, PACKET_FIELD_STATE, &offset));
    QVT_TRY(wire_put_text(out, STATE_FIELD_DATA, state->bytes));
    QVT_TRY(wire_put_text(out, STATE_FIELD_ETAG, qvt_slice_text(state->etag)));
    QVT_TRY(wire_put_uint(out, STATE_FIELD_SCHEMA, state->schema));
    return wire_close(out, offset);
}

static qvt_status write_timer(struct buf *out, const struct letter *timer, int64_t now_us)
{
    const int64_t left_us = timer->due.due_us - now_us;
    size_t offset;
    QVT_TRY(wire_open(out, PACKET_FIELD_TIMERS, &offset));
    QVT_TRY(wire_put_text(out, TIMER_FIELD_NAME, qvt_slice_make(timer->bytes, timer->len)));
    QVT_TRY(wire_put_uint(out, TIMER_FIELD_LEFT_MS, left_us > 0 ? (uint64_t)(left_us + 999) / 1000 : 0));
    QVT_TRY(wire_put_uint(out, TIMER_FIELD_PERIOD_MS, timer->period_ms));
    return wire_close(out, offset);
}

static qvt_status write_packet(struct buf *out, struct actor *actor, int64_t now_us)
{
    size_t offset;
    QVT_TRY(wire_open(out, PACKETS_FIELD_PACKETS, &offset));
    QVT_TRY(wire_put_text(out, PACKET_FIELD_ACTOR_ID, qvt_slice_text(actor->id)));
    if (actor->state != NULL && out->len + actor->state->bytes.len <= actor_host(actor)->options.max_slot_bytes) {
        QVT_TRY(write_state(out, actor->state));
    }

    for (struct list *node = actor->mailbox.next; node != &actor->mailbox; node = node->next) {
        struct letter *letter = LIST_ENTRY(node, struct letter, node);
        if (letter->kind != LETTER_TIMER) {
            letter->is_packed = actor->slot->move.has_messages = true;
            QVT_TRY(wire_put_bytes(out, PACKET_FIELD_MESSAGES, qvt_slice_make(letter->bytes, letter->len)));
        }
    }

    for (struct list *node = actor->timers.next; node != &actor->timers; node = node->next) {
        QVT_TRY(write_timer(out, LIST_ENTRY(node, struct letter, in_timers), now_us));
    }
    return wire_close(out, offset);
}

/* An actor that has not started here yet travels on with what it came with. */
qvt_status packets_write(struct slot *slot, qvt_slice slot_state)
{
    const int64_t now_us = host_now_us(slot->type->host);
    for (struct list *node = slot->actors.next; node != &slot->actors; node = node->next) {
        struct actor *actor = LIST_ENTRY(node, struct actor, in_slot);
        if (actor->is_running || actor_has_belongings(actor)) {
            QVT_TRY(write_packet(&slot->move.packets, actor, now_us));
        }
        if (actor->is_running) {
            actor_set_state(actor, NULL);
        }
    }

    if (slot_state.data != NULL) {
        QVT_TRY(wire_put_bytes(&slot->move.packets, PACKETS_FIELD_SLOT_STATE, slot_state));
    }

    /* The target wakes a slot without packets anyway. */
    const bool is_unwoken = slot->waking != WAKING_DONE && slot->type->host->options.on_slots != NULL;
    return wire_put_uint(&slot->move.packets, PACKETS_FIELD_UNWOKEN, is_unwoken && slot->move.packets.len > 0);
}

/* --- reading --- */

/* Cuts fields off the front until it has one with this number. */
static bool next_element(qvt_slice *rest, uint32_t number, qvt_slice *element)
{
    struct wire_field field;
    while (wire_next(rest, &field)) {
        if (field.number == number && field.type == WIRE_BYTES) {
            *element = field.bytes;
            return true;
        }
    }
    return false;
}

uint32_t packets_count(qvt_slice packets)
{
    qvt_slice packet;
    uint32_t count = 0;
    while (next_element(&packets, PACKETS_FIELD_PACKETS, &packet)) {
        count++;
    }
    return count;
}

bool packets_slot_state(qvt_slice packets, qvt_slice *state)
{
    return next_element(&packets, PACKETS_FIELD_SLOT_STATE, state);
}

/* Returns a copy with a NUL, which the caller frees. NULL: the text has a NUL, or memory is out. */
static char *text_new(qvt_slice text)
{
    if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL) {
        return NULL;
    }

    char *copy = malloc(text.len + 1);
    if (copy == NULL) {
        return NULL;
    }
    return copy_with_nul(copy, text);
}

/* NULL: the id is invalid or of another slot, or memory is out. */
static struct actor *actor_of(struct slot *slot, qvt_slice id)
{
    if (id.len == 0 || validate_actor_id(id, "actor_id", NULL) != QVT_OK ||
        rollout_slot(qvt_slice_text(slot->type->functions->actor_type), id) != slot_index(slot)) {
        return NULL;
    }

    char *text = text_new(id);
    if (text == NULL) {
        return NULL;
    }
    struct actor *actor = actor_get(slot, text);
    free(text);
    return actor;
}

static void open_state(struct actor *actor, qvt_slice state)
{
    struct wire_field fields[STATE_FIELDS];
    if (wire_read_fields(state, fields, STATE_FIELDS)) {
        const uint32_t schema = (uint32_t)fields[STATE_FIELD_SCHEMA].value;
        actor_set_state(actor,
                        packet_state_new(fields[STATE_FIELD_DATA].bytes, fields[STATE_FIELD_ETAG].bytes, schema));
    }
}

static void open_timer(struct actor *actor, struct list *position, qvt_slice wire)
{
    struct wire_field fields[TIMER_FIELDS];
    if (!wire_read_fields(wire, fields, TIMER_FIELDS)) {
        return;
    }

    const int64_t due_us = actor->slot->move.came_us + (int64_t)(uint32_t)fields[TIMER_FIELD_LEFT_MS].value * 1000;
    char *name = text_new(fields[TIMER_FIELD_NAME].bytes);
    if (name == NULL) {
        return;
    }
    struct letter *timer = timer_set(actor, name, due_us, (uint32_t)fields[TIMER_FIELD_PERIOD_MS].value);
    free(name);

    if (timer != NULL && due_us <= host_now_us(actor_host(actor))) {
        timer_fire(timer, position);
    }
}

/* The messages of the packet come first, then its timers that are due, then the messages that waited here. */
static void open_packet(struct slot *slot, qvt_slice packet)
{
    struct wire_field fields[PACKET_FIELDS];
    struct list newer;
    qvt_slice element;
    if (!wire_read_fields(packet, fields, PACKET_FIELDS)) {
        return;
    }
    struct actor *actor = actor_of(slot, fields[PACKET_FIELD_ACTOR_ID].bytes);
    if (actor == NULL) {
        return;
    }

    actor->has_arrived = true;
    if (fields[PACKET_FIELD_STATE].type == WIRE_BYTES) {
        open_state(actor, fields[PACKET_FIELD_STATE].bytes);
    }

    /* This node marks where the messages begin that waited here. */
    list_push_front(&actor->mailbox, &newer);
    for (qvt_slice rest = packet; next_element(&rest, PACKET_FIELD_MESSAGES, &element);) {
        struct letter *letter = letter_new(LETTER_ARRIVED, element);
        if (letter == NULL) {
            break;
        }
        actor_queue(actor, &newer, letter);
    }
    for (qvt_slice rest = packet; next_element(&rest, PACKET_FIELD_TIMERS, &element);) {
        open_timer(actor, &newer, element);
    }
    list_remove(&newer);
}

void packets_open(struct slot *slot)
{
    struct wire_field fields[PACKETS_FIELD_UNWOKEN + 1];
    qvt_slice packet;
    if (slot->move.packets.len > 0 &&
        wire_read_fields(buf_slice(&slot->move.packets), fields, PACKETS_FIELD_UNWOKEN + 1) &&
        fields[PACKETS_FIELD_UNWOKEN].value == 0) {
        slot->waking = WAKING_DONE;
    }

    for (qvt_slice rest = buf_slice(&slot->move.packets); next_element(&rest, PACKETS_FIELD_PACKETS, &packet);) {
        open_packet(slot, packet);
    }
}
