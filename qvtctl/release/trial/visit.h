/* Loads a page and its assets from the new build, and from the old one as far as the verdict needs that. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_VISIT_H
#define QVT_QVTCTL_RELEASE_TRIAL_VISIT_H

#include "qvtctl/release/trial/judge.h"

/* One URL of --try. */
struct tried_url {
    struct address address;
    struct trial_verdict verdict; /* the verdict of the last try */
    bool has_shown_page;          /* the URL has not redirected to another origin */
};

/* Tries the URL once, and sets its results. `tester` asks the new build, or asks as a visitor. */
void visit_url(struct tried_url *url, const struct fetch_tester *tester, bool has_old_build);

#endif
