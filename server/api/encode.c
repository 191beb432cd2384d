#include "server/api/encode.h"

#include "base/wire.h"

/* Copying a shorter value costs less than sending it as a part of its own. */
enum { SHARED_MIN = 1024 };

void encode_note(struct encoder *encoder, qvt_status status)
{
    if (encoder->status == QVT_OK) {
        encoder->status = status;
    }
}

void encode_uint(struct encoder *encoder, uint32_t field, uint64_t value)
{
    encode_note(encoder, wire_put_uint(encoder->out, field, value));
}

void encode_bytes(struct encoder *encoder, uint32_t field, qvt_slice value)
{
    encode_note(encoder, wire_put_text(encoder->out, field, value));
}

void encode_message(struct encoder *encoder, uint32_t field, qvt_slice message)
{
    encode_note(encoder, wire_put_bytes(encoder->out, field, message));
}

void encode_time_us(struct encoder *encoder, uint32_t field, int64_t us)
{
    encode_note(encoder, wire_put_time_us(encoder->out, field, us));
}

size_t encode_begin(const struct encoder *encoder)
{
    return encoder->out->len;
}

/* Puts the head of a field before the content since the offset. Returns the length of the head. */
static size_t insert_head(struct encoder *encoder, uint32_t field, size_t offset, size_t field_len)
{
    uint8_t head[16];
    size_t content = encoder->out->len - offset;
    encode_note(encoder, wire_put_head(encoder->out, field, field_len));
    if (encoder->status != QVT_OK) {
        return 0;
    }
    size_t len = encoder->out->len - offset - content;
    memcpy(head, encoder->out->data + offset + content, len);
    memmove(encoder->out->data + offset + len, encoder->out->data + offset, content);
    memcpy(encoder->out->data + offset, head, len);
    return len;
}

void encode_end(struct encoder *encoder, uint32_t field, size_t offset)
{
    (void)insert_head(encoder, field, offset, encoder->out->len - offset);
}

static void insert_copy(struct encoder *encoder, size_t at, qvt_slice bytes)
{
    encode_note(encoder, buf_reserve(encoder->out, bytes.len));
    if (encoder->status == QVT_OK && bytes.len > 0) {
        memmove(encoder->out->data + at + bytes.len, encoder->out->data + at, encoder->out->len - at);
        memcpy(encoder->out->data + at, bytes.data, bytes.len);
        encoder->out->len += bytes.len;
    }
}

void encode_end_with(struct encoder *encoder, uint32_t field, size_t offset, const struct image *image)
{
    qvt_slice value = image_value(image);
    size_t at = offset + insert_head(encoder, field, offset, value.len + encoder->out->len - offset);
    if (encoder->shares == NULL || value.len < SHARED_MIN) {
        insert_copy(encoder, at, value);
        return;
    }
    struct encode_share share = {at, image};
    encode_note(encoder, buf_append(&encoder->shares->list, &share, sizeof(share)));
    encoder->shares->bytes += value.len;
}

void encode_take_back(struct encoder *encoder, size_t offset)
{
    struct encode_shares *shares = encoder->shares;
    encoder->out->len = offset;
    while (shares != NULL && shares->list.len > 0) {
        const struct encode_share *last = (const void *)(shares->list.data + shares->list.len - sizeof(*last));
        if (last->offset <= offset) {
            return;
        }
        shares->bytes -= image_value(last->image).len;
        shares->list.len -= sizeof(*last);
    }
}

void encode_number(struct encoder *encoder, uint32_t field, double value)
{
    double rounded = value < 1e12 ? (double)(uint64_t)(value * 1000 + 0.5) / 1000 : value;
    uint64_t bits;
    memcpy(&bits, &rounded, sizeof bits);
    if (bits != 0) {
        encode_note(encoder, wire_put_fixed64(encoder->out, field, bits));
    }
}
