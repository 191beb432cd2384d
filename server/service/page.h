/* Lists are in the order of keys. A page token is the last key given, so pages stay right while records come and go. */
#ifndef QVT_SERVER_SERVICE_PAGE_H
#define QVT_SERVER_SERVICE_PAGE_H

#include "server/service/read.h"

struct page {
    struct encoder *encoder; /* of the answer */
    qvt_slice after;         /* the last key given, also by the page before; "": from the start. Borrowed */
    uint64_t fingerprint;    /* of the request's filters: a token is only good for the same ones */
    uint32_t left;           /* entries that may still be given */
    uint32_t given;
    size_t bytes_max; /* of the whole answer */
};

/* A number for the filters of a list, for page_begin. `list` tells lists and filters apart. */
uint64_t page_fingerprint(const struct read *read, uint64_t list);

/* page_size 0 or above the service's maximum: the maximum. INVALID_ARGUMENT: the token is not one that this list gave
 * for these filters. */
QVT_MUST_CHECK qvt_status page_begin(struct page *page, struct read *read, uint32_t page_size, const char *token,
                                     uint64_t fingerprint, qvt_error *error);

/* Whether the entry just encoded, which began at `offset`, still belongs to the page. The first one always does. If not,
 * the entry is taken back, and next_page_token says that it comes next. */
bool page_takes(struct page *page, size_t offset, qvt_slice key);

#endif
