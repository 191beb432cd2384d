#include "rpc/http2/repeat.h"

#include <string.h>

#include "base/secrets.h"

enum {
    BLOCK_MAX = 4096, /* longer blocks are not kept */
    OTHERS_MAX = 8    /* after this many other blocks in a row, the last one replaces the known one */
};

void http2_repeat_forget(struct http2_repeat *repeat)
{
    /* A token may be among the fields. */
    secrets_wipe(repeat->block.data, repeat->block.len);
    buf_clear(&repeat->block);
    metadata_list_clear(&repeat->fields);
    repeat->state = HTTP2_REPEAT_NEW;
}

void http2_repeat_deinit(struct http2_repeat *repeat)
{
    http2_repeat_forget(repeat);
    buf_deinit(&repeat->block);
    metadata_list_deinit(&repeat->fields);
}

/* Reads an integer whose prefix has so many bits (RFC 7541 §5.1). False: it is not whole, or too large to matter
 * here. */
static bool read_int(qvt_slice *rest, unsigned bits, size_t *value)
{
    enum { SHIFT_MAX = 14 };
    const size_t prefix_max = (1U << bits) - 1;
    size_t taken = 1;
    if (rest->len == 0) {
        return false;
    }

    *value = rest->data[0] & prefix_max;
    for (unsigned shift = 0; *value >= prefix_max && (taken == 1 || (rest->data[taken - 1] & 0x80) != 0); shift += 7) {
        if (taken == rest->len || shift > SHIFT_MAX) {
            return false;
        }
        *value += (size_t)(rest->data[taken++] & 0x7f) << shift;
    }

    *rest = qvt_slice_make(rest->data + taken, rest->len - taken);
    return true;
}

static bool skip_text(qvt_slice *rest)
{
    size_t len = 0;
    if (!read_int(rest, 7, &len) || len > rest->len) {
        return false;
    }
    *rest = qvt_slice_make(rest->data + len, rest->len - len);
    return true;
}

/* Whether the block has only indexed fields, and literals that are not to be indexed (RFC 7541 §6). Others change
 * HPACK's table. */
static bool leaves_table_unchanged(qvt_slice rest)
{
    enum { INDEXED = 0x80, CHANGES = 0x60 };
    while (rest.len > 0) {
        size_t index = 0;
        const bool is_literal = (rest.data[0] & INDEXED) == 0;
        if (is_literal && (rest.data[0] & CHANGES) != 0) {
            return false;
        }
        if (!read_int(&rest, is_literal ? 4 : 7, &index)) {
            return false;
        }
        if (is_literal && ((index == 0 && !skip_text(&rest)) || !skip_text(&rest))) {
            return false;
        }
    }
    return true;
}

enum http2_repeat_state http2_repeat_match(struct http2_repeat *repeat, qvt_slice block)
{
    if (block.len > 0 && qvt_slice_equal(buf_slice(&repeat->block), block)) {
        repeat->others = 0;
        if (repeat->state != HTTP2_REPEAT_KNOWN) {
            metadata_list_clear(&repeat->fields);
            repeat->state = HTTP2_REPEAT_AGAIN;
        }
        return repeat->state;
    }

    const bool may_repeat = leaves_table_unchanged(block);
    if (may_repeat && repeat->state == HTTP2_REPEAT_KNOWN) {
        repeat->others++;
        if (repeat->others < OTHERS_MAX) {
            return HTTP2_REPEAT_NEW;
        }
    }

    http2_repeat_forget(repeat);
    if (may_repeat && block.len <= BLOCK_MAX && buf_append_slice(&repeat->block, block) != QVT_OK) {
        buf_clear(&repeat->block);
    }
    return HTTP2_REPEAT_NEW;
}

void http2_repeat_add(struct http2_repeat *repeat, qvt_slice name, qvt_slice value)
{
    if (repeat->state == HTTP2_REPEAT_AGAIN && metadata_list_add(&repeat->fields, name, value) != QVT_OK) {
        http2_repeat_forget(repeat);
    }
}

/* nghttp2 also compares the content-length with the data, so that field stays. */
static void make_short(struct http2_repeat *repeat, qvt_slice content_length)
{
    /* `:method POST`, `:scheme http`, `:path /` and `:authority a`, then the name `content-length` (RFC 7541, appendix
     * A) */
    static const uint8_t fields[] = {0x83, 0x86, 0x84, 0x01, 1, 'a', 0x0f, 0x0d};
    enum { LENGTH_NAME = 2 };
    uint8_t *end = repeat->short_block + sizeof(fields);
    memcpy(repeat->short_block, fields, sizeof(fields));

    if (content_length.len == 0) {
        end -= LENGTH_NAME;
    } else {
        *end++ = (uint8_t)content_length.len;
        memcpy(end, content_length.data, content_length.len);
        end += content_length.len;
    }

    repeat->short_len = (uint8_t)(end - repeat->short_block);
}

void http2_repeat_finish(struct http2_repeat *repeat, uint32_t header_bytes)
{
    enum { LENGTH_MAX = 20 };
    const qvt_rpc_metadata *fields = &repeat->fields.view;
    if (repeat->state != HTTP2_REPEAT_AGAIN) {
        return;
    }

    qvt_slice content_length = qvt_rpc_metadata_find(fields, "content-length");
    bool is_post = qvt_slice_equal(qvt_rpc_metadata_find(fields, ":method"), qvt_slice_text("POST"));
    if (is_post && content_length.len <= LENGTH_MAX) {
        make_short(repeat, content_length);
        repeat->header_bytes = header_bytes;
        repeat->state = HTTP2_REPEAT_KNOWN;
    }
}
