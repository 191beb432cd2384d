#include "rpc/http2/frames.h"

#include <string.h>

#include "base/minmax.h"

/* The next frame's head, or NULL if the bytes end before it is whole. */
static const uint8_t *read_head(struct http2_frames *frames, qvt_slice bytes, size_t *at)
{
    const uint8_t *next = bytes.data + *at;
    size_t left = bytes.len - *at;
    if (frames->head_len == 0 && left >= HTTP2_FRAME_HEAD_LEN) {
        *at += HTTP2_FRAME_HEAD_LEN;
        return next;
    }

    size_t taken = min_size(HTTP2_FRAME_HEAD_LEN - frames->head_len, left);
    memcpy(frames->head + frames->head_len, next, taken);
    frames->head_len += taken;
    *at += taken;
    if (frames->head_len < HTTP2_FRAME_HEAD_LEN) {
        return NULL;
    }

    frames->head_len = 0;
    return frames->head;
}

static uint32_t read_u32(const uint8_t *bytes)
{
    return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 | bytes[3];
}

const nghttp2_frame_hd *http2_frames_next(struct http2_frames *frames, qvt_slice bytes, size_t *at)
{
    size_t skipped = min_size(frames->skip, bytes.len - *at);
    frames->skip -= skipped;
    *at += skipped;
    if (frames->skip > 0) {
        return NULL;
    }

    const uint8_t *head = read_head(frames, bytes, at);
    if (head == NULL) {
        return NULL;
    }

    frames->last = (nghttp2_frame_hd){
        .length = read_u32(head) >> 8, /* three bytes; the fourth is the type */
        .type = head[3],
        .flags = head[4],
        .stream_id = (int32_t)(read_u32(head + 5) & 0x7fffffff),
    };
    frames->skip = frames->last.length;
    if (frames->last.type == NGHTTP2_HEADERS) {
        frames->blocks++;
    }
    return &frames->last;
}
