/* Finds the title of an HTML page, and its assets: the scripts and style sheets that a browser would load. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_PAGE_H
#define QVT_QVTCTL_RELEASE_TRIAL_PAGE_H

#include "qvt/slice.h"
#include "qvtctl/release/trial/address.h"

/* With more assets, a trial would take long, or run into a rate limit. */
enum { PAGE_ASSETS_MAX = 20, PAGE_TITLE_MAX = 128 };

struct page {
    char title[PAGE_TITLE_MAX]; /* one printable line */
    bool names_assets;          /* on any origin */
    size_t asset_count;
    struct address assets[PAGE_ASSETS_MAX]; /* the first ones on the page's own origin, each once; preloads come last */
};

/* Returns false if the parser has crashed, or needs too much time or memory. `out` then stays as it is. */
bool page_read(struct page *out, const struct address *address, qvt_slice html);

#endif
