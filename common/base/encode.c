#include "base/encode.h"

#include "base/wire.h"

void encode_record_status(struct encoder *encoder, qvt_status status)
{
    if (encoder->status == QVT_OK) {
        encoder->status = status;
    }
}

void encode_uint(struct encoder *encoder, uint32_t field, uint64_t value)
{
    encode_record_status(encoder, wire_put_uint(encoder->out, field, value));
}

void encode_bytes(struct encoder *encoder, uint32_t field, qvt_slice value)
{
    encode_record_status(encoder, wire_put_text(encoder->out, field, value));
}

void encode_text(struct encoder *encoder, uint32_t field, const char *text)
{
    encode_bytes(encoder, field, qvt_slice_text(text));
}

void encode_varint(struct encoder *encoder, uint32_t field, uint64_t value)
{
    encode_record_status(encoder, wire_put_varint(encoder->out, field, value));
}

void encode_fixed64(struct encoder *encoder, uint32_t field, uint64_t value)
{
    encode_record_status(encoder, wire_put_fixed64(encoder->out, field, value));
}

void encode_double(struct encoder *encoder, uint32_t field, double value)
{
    encode_record_status(encoder, wire_put_double(encoder->out, field, value));
}

void encode_message(struct encoder *encoder, uint32_t field, qvt_slice message)
{
    encode_record_status(encoder, wire_put_bytes(encoder->out, field, message));
}

void encode_time_us(struct encoder *encoder, uint32_t field, int64_t us)
{
    encode_record_status(encoder, wire_put_time_us(encoder->out, field, us));
}

size_t encode_begin(const struct encoder *encoder)
{
    return encoder->out->len;
}

size_t encode_insert_head(struct encoder *encoder, uint32_t field, size_t offset, size_t field_len)
{
    uint8_t head[16];
    size_t content = encoder->out->len - offset;
    encode_record_status(encoder, wire_put_head(encoder->out, field, field_len));
    if (encoder->status != QVT_OK) {
        return 0;
    }

    /* The head was appended after the content. Move it to the front. */
    size_t len = encoder->out->len - offset - content;
    memcpy(head, encoder->out->data + offset + content, len);
    memmove(encoder->out->data + offset + len, encoder->out->data + offset, content);
    memcpy(encoder->out->data + offset, head, len);
    return len;
}

void encode_end(struct encoder *encoder, uint32_t field, size_t offset)
{
    (void)encode_insert_head(encoder, field, offset, encoder->out->len - offset);
}

void encode_raw(struct encoder *encoder, qvt_slice fields)
{
    encode_record_status(encoder, buf_append_slice(encoder->out, fields));
}

void encode_except(struct encoder *encoder, qvt_slice message, const uint32_t *left_out)
{
    struct wire_field field;
    while (wire_next(&message, &field)) {
        const uint32_t *number = left_out;
        while (*number != 0 && *number != field.number) {
            number++;
        }

        if (*number == 0) {
            encode_raw(encoder, field.raw);
        }
    }
}
