#include "rpc/http2/pool.h"

#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/secrets.h"

/* The header in front of every block. */
struct http2_pool_block {
    alignas(max_align_t) struct http2_pool_block *next; /* while it is spare */
    uint32_t class;                                     /* CLASSES: too large to be kept */
};

enum { HEAD = sizeof(struct http2_pool_block) };

/* With AddressSanitizer the pool keeps nothing, so that the sanitizer sees every allocation and free. */
#if defined(__SANITIZE_ADDRESS__)
enum { KEEP = 0 };
#else
enum { KEEP = HTTP2_POOL_KEEP };
#endif

void http2_pool_init(struct http2_pool *pool)
{
    *pool = (struct http2_pool){.frame = NULL};
    for (uint32_t i = 0; i < HTTP2_POOL_CLASSES; i++) {
        pool->room[i] = KEEP / ((i + 1) * HTTP2_POOL_STEP);
    }
}

static struct http2_pool_block *head_of(void *memory)
{
    return (struct http2_pool_block *)((char *)memory - HEAD);
}

void http2_pool_deinit(struct http2_pool *pool)
{
    for (size_t i = 0; i < HTTP2_POOL_CLASSES; i++) {
        while (pool->spare[i] != NULL) {
            struct http2_pool_block *block = pool->spare[i];
            pool->spare[i] = block->next;
            free(block);
        }
    }

    if (pool->frame != NULL) {
        free(head_of(pool->frame));
    }
    http2_pool_init(pool);
}

static size_t block_size(const struct http2_pool_block *block)
{
    return ((size_t)block->class + 1) * HTTP2_POOL_STEP;
}

/* block: NULL for a new one. */
static void *resize(struct http2_pool_block *block, size_t size, uint32_t class)
{
    if (size > SIZE_MAX - HEAD) {
        return NULL;
    }

    struct http2_pool_block *resized = realloc(block, HEAD + size);
    if (resized == NULL) {
        return NULL;
    }
    resized->class = class;
    return (char *)resized + HEAD;
}

void *http2_pool_malloc(size_t size, void *data)
{
    struct http2_pool *pool = data;
    size_t class = (size - 1) / HTTP2_POOL_STEP; /* a size of 0 wraps around, and counts as too large */
    if (class >= HTTP2_POOL_CLASSES) {
        return resize(NULL, size, HTTP2_POOL_CLASSES);
    }

    struct http2_pool_block *block = pool->spare[class];
    if (block == NULL) {
        return resize(NULL, (class + 1) * HTTP2_POOL_STEP, (uint32_t) class);
    }

    pool->spare[class] = block->next;
    pool->room[class]++;
    return (char *)block + HEAD;
}

static bool has_room(const struct http2_pool *pool, const struct http2_pool_block *block)
{
    return block->class < HTTP2_POOL_CLASSES && pool->room[block->class] > 0;
}

static void keep(struct http2_pool *pool, struct http2_pool_block *block)
{
    block->next = pool->spare[block->class];
    pool->spare[block->class] = block;
    pool->room[block->class]--;
}

/* Not inlined, because http2_pool_free would save registers for it each time. */
__attribute__((noinline)) static void wipe_and_free(struct http2_pool *pool, struct http2_pool_block *block)
{
    if (pool->holds_secrets && block->class < HTTP2_POOL_CLASSES) {
        secrets_wipe((char *)block + HEAD, block_size(block));
    }
    if (has_room(pool, block)) {
        keep(pool, block);
    } else {
        free(block);
    }
}

void http2_pool_free(void *memory, void *data)
{
    struct http2_pool *pool = data;
    if (memory == NULL || memory == pool->frame) {
        return;
    }

    struct http2_pool_block *block = head_of(memory);
    if (has_room(pool, block) && !pool->holds_secrets) {
        keep(pool, block);
    } else {
        wipe_and_free(pool, block);
    }
}

void *http2_pool_calloc(size_t count, size_t size, void *data)
{
    if (size != 0 && count > SIZE_MAX / size) {
        return NULL;
    }

    void *memory = http2_pool_malloc(count * size, data);
    if (memory == NULL) {
        return NULL;
    }
    return memset(memory, 0, count * size);
}

void *http2_pool_realloc(void *memory, size_t size, void *data)
{
    struct http2_pool *pool = data;
    if (memory == NULL && pool->sharing_frame && size == HTTP2_POOL_FRAME) {
        if (pool->frame == NULL) {
            pool->frame = resize(NULL, size, HTTP2_POOL_CLASSES);
        }
        return pool->frame;
    }

    if (memory == NULL) {
        return http2_pool_malloc(size, pool);
    }

    QVT_ASSERT(memory != pool->frame);
    struct http2_pool_block *block = head_of(memory);
    if (block->class == HTTP2_POOL_CLASSES) {
        return resize(block, size, HTTP2_POOL_CLASSES);
    }
    if (size <= block_size(block)) {
        return memory;
    }

    void *larger = http2_pool_malloc(size, data);
    if (larger != NULL) {
        memcpy(larger, memory, block_size(block));
        http2_pool_free(memory, data);
    }
    return larger;
}
