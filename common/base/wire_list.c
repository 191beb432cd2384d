#include "base/wire_list.h"

bool wire_next_element(qvt_slice *rest, uint32_t number, qvt_slice *element)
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

void wire_read_entry(qvt_slice entry, qvt_slice *key, qvt_slice *value)
{
    struct wire_field field;
    *key = *value = qvt_slice_make(NULL, 0);

    while (wire_next(&entry, &field)) {
        if (field.number == MAP_ENTRY_FIELD_KEY) {
            *key = field.bytes;
        } else if (field.number == MAP_ENTRY_FIELD_VALUE) {
            *value = field.bytes;
        }
    }
}
