#include "server/api/page.h"

#include <xxhash.h>

#include "base/check.h"
#include "base/hex.h"

enum { FINGERPRINT_LEN = 8, ANSWER_SLACK = 4096 };

static qvt_status read_token(struct page *page, const char *token, struct buf *bytes)
{
    size_t digits = strlen(token);
    buf_clear(bytes);
    QVT_TRY(buf_reserve(bytes, digits / 2));
    if (digits % 2 != 0 || !hex_read(bytes->data, digits / 2, qvt_slice_make(token, digits))) {
        return QVT_INVALID_ARGUMENT;
    }
    bytes->len = digits / 2;

    if (bytes->len < FINGERPRINT_LEN || memcmp(bytes->data, &page->fingerprint, FINGERPRINT_LEN) != 0) {
        return QVT_INVALID_ARGUMENT;
    }
    page->after = qvt_slice_make(bytes->data + FINGERPRINT_LEN, bytes->len - FINGERPRINT_LEN);
    return QVT_OK;
}

uint64_t page_fingerprint(const struct read *read, uint64_t list)
{
    return XXH3_64bits_withSeed(read->cluster_name, strlen(read->cluster_name), list);
}

qvt_status page_begin(struct page *page, struct read *read, uint32_t page_size, const char *token, uint64_t fingerprint,
                      qvt_error *error)
{
    uint32_t max = read->api->options.page_size_max;
    size_t message_max = read->api->options.message_bytes_max;
    *page = (struct page){
        .encoder = &read->encoder,
        .after = qvt_slice_text(""),
        .fingerprint = fingerprint,
        .left = page_size == 0 || page_size > max ? max : page_size,
        .bytes_max = message_max > 2 * ANSWER_SLACK ? message_max - ANSWER_SLACK : message_max / 2,
    };
    if (token[0] == '\0') {
        return QVT_OK;
    }

    qvt_status status = read_token(page, token, &read->api->page_token);
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "out of memory for the list");
    }
    if (status != QVT_OK) {
        return qvt_error_field(error, "page_token", "page_token is not one that this list gave for these filters");
    }
    return QVT_OK;
}

static void put_hex(struct encoder *encoder, const void *bytes, size_t count)
{
    struct buf *out = encoder->out;
    encode_record_status(encoder, buf_reserve(out, 2 * count));
    if (encoder->status == QVT_OK) {
        (void)hex_write((char *)out->data + out->len, bytes, count);
        out->len += 2 * count;
    }
}

bool page_keep_entry(struct page *page, size_t offset, qvt_slice key)
{
    struct encoder *encoder = page->encoder;
    size_t len = encoder->out->len + (encoder->shares == NULL ? 0 : encoder->shares->bytes);
    if (page->left > 0 && (page->given == 0 || len <= page->bytes_max)) {
        page->left--;
        page->given++;
        page->after = key;
        return true;
    }

    encode_truncate(encoder, offset);
    put_hex(encoder, &page->fingerprint, FINGERPRINT_LEN);
    put_hex(encoder, page->after.data, page->after.len);
    encode_end(encoder, ANSWER_NEXT_PAGE, offset);
    return false;
}
