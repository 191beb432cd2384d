/* Reads the lists and maps of an encoded message, for the generated readers. All slices borrow from the message. */
#ifndef QVT_BASE_WIRE_LIST_H
#define QVT_BASE_WIRE_LIST_H

#include "base/wire.h"
#include "map_entry.fields.h"

/* A repeated field of texts or messages. */
struct wire_list {
    qvt_slice bytes; /* from the first element to the last; other fields may lie between them */
    uint32_t count;
};

/* Returns the list with one more element. `raw` is that field with its tag, and lies behind the list. */
static inline struct wire_list wire_list_with(struct wire_list list, qvt_slice raw)
{
    const uint8_t *begin = list.count == 0 ? raw.data : list.bytes.data;
    list.bytes = qvt_slice_make(begin, (size_t)(raw.data - begin) + raw.len);
    list.count++;
    return list;
}

/* Finds the next BYTES field with this number, and advances *rest past it. Returns false if there is none. */
bool wire_next_element(qvt_slice *rest, uint32_t number, qvt_slice *element);

/* Splits an entry of a map whose keys are texts, and whose values are texts or messages. An absent part is empty. */
void wire_read_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value);

/* If *rest begins with this BYTES field, and its tag and its length have one byte each, cuts the field off. */
static inline bool wire_cut_short(qvt_slice *rest, uint32_t number, qvt_slice *bytes)
{
    const uint8_t *at = rest->data;
    const uint32_t tag = number << 3 | WIRE_BYTES;
    if (tag >= 0x80u || rest->len < 2 || at[0] != tag || at[1] >= 0x80u || at[1] > rest->len - 2) {
        return false;
    }

    *bytes = qvt_slice_make(at + 2, at[1]);
    *rest = qvt_slice_make(at + 2 + bytes->len, rest->len - 2 - bytes->len);
    return true;
}

/* As wire_next_element, for a map. */
static inline bool wire_next_entry(qvt_slice *rest, uint32_t number, qvt_slice *key, qvt_slice *value)
{
    /* Nearly all entries are short, and have their key and their value in this order. */
    qvt_slice after = *rest;
    qvt_slice parts;
    if (wire_cut_short(&after, number, &parts) && wire_cut_short(&parts, MAP_ENTRY_FIELD_KEY, key) &&
        wire_cut_short(&parts, MAP_ENTRY_FIELD_VALUE, value) && parts.len == 0) {
        *rest = after;
        return true;
    }

    qvt_slice entry;
    if (!wire_next_element(rest, number, &entry)) {
        return false;
    }
    wire_read_entry(entry, key, value);
    return true;
}

#endif
