/* How received bytes reach nghttp2: mostly as they came, but for what the session has to see first. */
#include <string.h>

#include "rpc/http2/session_private.h"

static int give(struct http2_session *session, const uint8_t *bytes, size_t len)
{
    ssize_t taken = nghttp2_session_mem_recv(session->ng, bytes, len);
    return taken < 0 ? (int)taken : 0;
}

/* Gives nghttp2 the bytes from *fed up to `end`. 0, or a fatal error. */
static int feed(struct http2_session *session, qvt_slice bytes, size_t *fed, size_t end)
{
    if (end <= *fed) {
        return 0;
    }
    size_t from = *fed;
    *fed = end;
    return give(session, bytes.data + from, end - from);
}

/* The frame with the short block in place of its own. */
static int feed_short(struct http2_session *session, const uint8_t *head)
{
    const struct http2_repeat *repeat = &session->repeat;
    uint8_t frame[HTTP2_FRAME_HEAD_LEN + HTTP2_REPEAT_SHORT_MAX];
    memcpy(frame, head, HTTP2_FRAME_HEAD_LEN);
    frame[0] = frame[1] = 0;
    frame[2] = repeat->short_len;
    memcpy(frame + HTTP2_FRAME_HEAD_LEN, repeat->short_block, sizeof(repeat->short_block));
    return give(session, frame, HTTP2_FRAME_HEAD_LEN + (size_t)repeat->short_len);
}

/* HEADERS; their head ends at `at`. */
static int feed_headers(struct http2_session *session, const nghttp2_frame_hd *head, qvt_slice bytes, size_t *fed,
                        size_t at)
{
    /* One frame with nothing but the block: no padding, no priority. */
    bool is_plain = (head->flags | NGHTTP2_FLAG_END_STREAM) == (NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM);
    if (!is_plain || at < HTTP2_FRAME_HEAD_LEN || head->length > bytes.len - at) {
        http2_repeat_forget(&session->repeat);
        return 0;
    }
    enum http2_repeat_state state = http2_repeat_look(&session->repeat, qvt_slice_make(bytes.data + at, head->length));
    if (state == HTTP2_REPEAT_NEW) {
        return 0;
    }
    int result = feed(session, bytes, fed, at - HTTP2_FRAME_HEAD_LEN);
    session->repeating = true;
    if (result == 0 && state == HTTP2_REPEAT_KNOWN) {
        *fed = at + head->length;
        result = feed_short(session, bytes.data + at - HTTP2_FRAME_HEAD_LEN);
    } else if (result == 0) {
        result = feed(session, bytes, fed, at + head->length);
    }
    session->repeating = false;
    return result;
}

/* DATA, whose head ends at `at` and is not given to nghttp2 yet: that of an empty frame may end the stream. */
static int feed_judged(struct http2_session *session, const nghttp2_frame_hd *head, qvt_slice bytes, size_t *fed,
                       size_t at)
{
    int result = feed(session, bytes, fed, at < HTTP2_FRAME_HEAD_LEN ? 0 : at - HTTP2_FRAME_HEAD_LEN);
    return result == 0 ? http2_judge_frame(session, head) : result;
}

static int give_window_back(struct http2_session *session)
{
    size_t consumed = session->unconsumed;
    session->unconsumed = 0;
    return consumed == 0 ? 0 : nghttp2_session_consume_connection(session->ng, consumed);
}

int http2_session_feed(struct http2_session *session, qvt_slice bytes)
{
    const int32_t last_id = session->last_id;
    size_t fed = 0;
    size_t at = 0;
    int result = 0;
    bool was_reset = false;
    while (at < bytes.len && result == 0) {
        const nghttp2_frame_hd *head = http2_frames_next(&session->frames, bytes, &at);
        if (head == NULL) {
            continue;
        }
        was_reset = was_reset || head->type == NGHTTP2_RST_STREAM;
        if (head->type == NGHTTP2_HEADERS && session->role == HTTP2_SERVER) {
            result = feed_headers(session, head, bytes, &fed, at);
        } else if (head->type == NGHTTP2_DATA && http2_data_needs_judge(head, last_id, was_reset)) {
            result = feed_judged(session, head, bytes, &fed, at);
        }
    }
    result = result == 0 ? feed(session, bytes, &fed, bytes.len) : result;
    return result == 0 ? give_window_back(session) : result;
}
