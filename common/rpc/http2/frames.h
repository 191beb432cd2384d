/* Tracks the frames in received bytes. nghttp2 reports neither DATA for closed streams nor incomplete header blocks. */
#ifndef QVT_RPC_HTTP2_FRAMES_H
#define QVT_RPC_HTTP2_FRAMES_H

#include <stdbool.h>

#include <nghttp2/nghttp2.h>

#include "qvt/slice.h"

enum { HTTP2_FRAME_HEAD_LEN = 9, HTTP2_PREFACE_LEN = 24 };

/* Invariant: head_len < HTTP2_FRAME_HEAD_LEN, and 0 while skip > 0. */
struct http2_frames {
    size_t skip; /* bytes before the next frame's head */
    size_t head_len;
    uint8_t head[HTTP2_FRAME_HEAD_LEN];
    nghttp2_frame_hd last; /* the last whole head */
    uint32_t blocks;       /* header blocks begun so far */
};

/* Whether a header block has begun that is not whole (RFC 9113 §4.3). */
static inline bool http2_frames_in_block(const struct http2_frames *frames)
{
    const nghttp2_frame_hd *last = &frames->last;
    bool in_block = last->type == NGHTTP2_HEADERS || last->type == NGHTTP2_CONTINUATION;
    return in_block && ((last->flags & NGHTTP2_FLAG_END_HEADERS) == 0 || frames->skip > 0);
}

/* preface_len: bytes before the first frame. */
static inline void http2_frames_init(struct http2_frames *frames, size_t preface_len)
{
    *frames = (struct http2_frames){.skip = preface_len};
}

/* Advances *at to the end of the next frame's head, or to the end of the bytes. Returns the head, borrowed until the
 * next call, or NULL if the head is incomplete. */
const nghttp2_frame_hd *http2_frames_next(struct http2_frames *frames, qvt_slice bytes, size_t *at);

#endif
