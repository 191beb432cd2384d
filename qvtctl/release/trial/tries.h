/* Visits the URLs of --try, and plans further tries for those that do not pass. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_TRIES_H
#define QVT_QVTCTL_RELEASE_TRIAL_TRIES_H

#include "qvtctl/release/release.h"
#include "qvtctl/release/trial/visit.h"

/* Set `urls`, and leave the rest zero. The times are those of session_now_ms. */
struct tries {
    struct tried_url *urls; /* one for each of release->urls */
    unsigned count;
    int64_t next_ms;  /* when the next try is due */
    int64_t until_ms; /* when the time for tries ends */
};

/* Whether curl runs. */
bool tries_have_curl(const struct release *release);

/* Visits the URLs that have not passed yet, and returns the worst verdict. It prints a URL's first result, and that
 * it has passed. TRIAL_UNDECIDED: the time of --for is over, and may have cut a request short. */
struct trial_verdict tries_visit_pages(struct tries *tries, const struct release *release,
                                       const struct fetch_tester *tester, bool has_old_build);

/* Whether the time for tries is over. A slow first try may use up that time, and still gets a second one. */
bool tries_are_over(const struct tries *tries);

#endif
