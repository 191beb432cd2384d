/* The pages of lists. A list is in the order of its keys, and a page token holds the last key of its page. So pages
 * stay right while records come and go. */
#ifndef QVT_SERVER_API_PAGE_H
#define QVT_SERVER_API_PAGE_H

#include "server/api/read.h"

struct page {
    struct encoder *encoder; /* writes the answer */
    qvt_slice after;         /* the last key that this page or the one before gave; "": none. Borrowed */
    uint64_t fingerprint;    /* a hash of the request's filters; a token is only valid for the same filters */
    uint32_t left;           /* entries that may still be given */
    uint32_t given;
    size_t bytes_max; /* the limit for the whole answer */
};

/* Tells the lists apart in page tokens. The numbers stay as they are, because a token may come from another tracker. */
enum page_list {
    PAGE_CAPABILITIES = 1,
    PAGE_POLICIES = 2,
    PAGE_ROLLOUTS = 3,
    PAGE_OPEN_ROLLOUTS = 5,
    PAGE_DRAINS = 6,
    PAGE_VERSIONS = 7,
    PAGE_AUDIT_ENTRIES = 9,
    PAGE_SERVICES = 11,
    PAGE_CLUSTERS = 9 /* its tokens name no cluster, so they differ from those of the audit log */
};

/* A number for the filters of a list, for page_begin. `list` is a page_list, or the statuses that ListSilos asks
 * for. */
uint64_t page_fingerprint(const struct read *read, uint64_t list);

/* page_size 0 or above the API's maximum: the maximum. INVALID_ARGUMENT: the token is not one that this list gave
 * for these filters. */
QVT_MUST_CHECK qvt_status page_begin(struct page *page, struct read *read, uint32_t page_size, const char *token,
                                     uint64_t fingerprint, qvt_error *error);

/* Whether the entry that was just encoded from `offset` on still fits into the page. The first one always does. If
 * it does not, it is removed again and next_page_token is written. */
bool page_keep_entry(struct page *page, size_t offset, qvt_slice key);

#endif
