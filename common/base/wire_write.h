/* Writes encoded protobuf fields into memory that the caller has reserved. Each function returns the end of what it
 * wrote. base/wire.h reserves the memory itself, field by field. */
#ifndef QVT_BASE_WIRE_WRITE_H
#define QVT_BASE_WIRE_WRITE_H

#include "base/wire.h"

enum {
    WIRE_VARINT_MAX = 10,
    WIRE_HEAD_MAX = 2 * WIRE_VARINT_MAX /* the most bytes of a tag together with a length or a number */
};

static inline uint8_t *wire_write_varint(uint8_t *out, uint64_t value)
{
    while (value >= 0x80u) {
        *out++ = (uint8_t)(value | 0x80u);
        value >>= 7;
    }
    *out++ = (uint8_t)value;
    return out;
}

static inline uint8_t *wire_write_tag(uint8_t *out, uint32_t number, enum wire_type type)
{
    return wire_write_varint(out, (uint64_t)number << 3 | (uint64_t)type);
}

static inline uint8_t *wire_write_fixed64(uint8_t *out, uint32_t number, uint64_t value)
{
    out = wire_write_tag(out, number, WIRE_FIXED64);
    for (unsigned i = 0; i < 8; i++) {
        *out++ = (uint8_t)(value >> (8 * i));
    }
    return out;
}

static inline uint8_t *wire_write_bytes(uint8_t *out, uint32_t number, qvt_slice bytes)
{
    out = wire_write_varint(wire_write_tag(out, number, WIRE_BYTES), bytes.len);
    if (bytes.len > 0) {
        memcpy(out, bytes.data, bytes.len);
    }
    return out + bytes.len;
}

/* These two write nothing for the default value (proto3). */
static inline uint8_t *wire_write_text(uint8_t *out, uint32_t number, qvt_slice text)
{
    if (text.len == 0) {
        return out;
    }
    return wire_write_bytes(out, number, text);
}

static inline uint8_t *wire_write_uint(uint8_t *out, uint32_t number, uint64_t value)
{
    if (value == 0) {
        return out;
    }
    return wire_write_varint(wire_write_tag(out, number, WIRE_VARINT), value);
}

/* Begins a message whose length is not known yet, and returns where its fields begin. wire_end_message writes the
 * length before the fields, and moves them if the length takes more than one byte. */
static inline uint8_t *wire_begin_message(uint8_t *out, uint32_t number)
{
    return wire_write_tag(out, number, WIRE_BYTES) + 1;
}

static inline uint8_t *wire_end_message(uint8_t *begin, uint8_t *end)
{
    uint8_t length[WIRE_VARINT_MAX];
    size_t content = (size_t)(end - begin);
    if (content < 0x80u) {
        begin[-1] = (uint8_t)content;
        return end;
    }

    size_t more = (size_t)(wire_write_varint(length, content) - length) - 1;
    memmove(begin + more, begin, content);
    memcpy(begin - 1, length, more + 1);
    return end + more;
}

#endif
