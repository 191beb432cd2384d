/* Memory for nghttp2. Small blocks are kept by size, so that a steady flow of calls does not reach malloc. A server's
 * sessions share one buffer for the frame that is being sent: it is in use only during nghttp2_session_mem_send. */
#ifndef QVT_RPC_HTTP2_POOL_H
#define QVT_RPC_HTTP2_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HTTP2_POOL_STEP = 32,
    HTTP2_POOL_CLASSES = 16,      /* blocks of up to STEP × CLASSES bytes are kept */
    HTTP2_POOL_KEEP = 256 * 1024, /* bytes kept of each class */
    /* The first size of nghttp2 1.52's frame buffer: head, pad length and payload. Other sizes are not shared. */
    HTTP2_POOL_FRAME = 16394
};

struct http2_pool_block;

/* One for all sessions of a loop. Invariant: frame is given out only while sharing_frame. */
struct http2_pool {
    struct http2_pool_block *spare[HTTP2_POOL_CLASSES];
    uint32_t room[HTTP2_POOL_CLASSES]; /* how many more blocks spare takes */
    void *frame;
    bool sharing_frame;
    bool holds_secrets; /* a token has come, or a part of one: what nghttp2 frees is wiped from then on */
};

void http2_pool_init(struct http2_pool *pool);

/* Frees what is kept; no block may be in use. */
void http2_pool_deinit(struct http2_pool *pool);

/* As malloc, free, calloc and realloc; pool is a struct http2_pool. */
void *http2_pool_malloc(size_t size, void *pool);
void http2_pool_free(void *memory, void *pool);
void *http2_pool_calloc(size_t count, size_t size, void *pool);
void *http2_pool_realloc(void *memory, size_t size, void *pool);

#endif
