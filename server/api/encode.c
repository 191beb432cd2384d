#include "server/api/encode.h"

/* Copying a shorter value costs less than sending it as a part of its own. */
enum { SHARED_MIN = 1024 };

static void insert_copy(struct encoder *encoder, size_t at, qvt_slice bytes)
{
    encode_record_status(encoder, buf_reserve(encoder->out, bytes.len));
    if (encoder->status == QVT_OK && bytes.len > 0) {
        memmove(encoder->out->data + at + bytes.len, encoder->out->data + at, encoder->out->len - at);
        memcpy(encoder->out->data + at, bytes.data, bytes.len);
        encoder->out->len += bytes.len;
    }
}

void encode_end_with(struct encoder *encoder, uint32_t field, size_t offset, const struct image *image)
{
    qvt_slice value = image_value(image);
    size_t at = offset + encode_insert_head(encoder, field, offset, value.len + encoder->out->len - offset);
    if (encoder->shares == NULL || value.len < SHARED_MIN) {
        insert_copy(encoder, at, value);
        return;
    }

    struct encode_share share = {at, image};
    encode_record_status(encoder, buf_append(&encoder->shares->list, &share, sizeof(share)));
    encoder->shares->bytes += value.len;
}

void encode_truncate(struct encoder *encoder, size_t offset)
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
    if (rounded != 0) {
        encode_double(encoder, field, rounded);
    }
}
