/* Loads the pages of --try from a build that is current without a trial, such as the first build of a service.
 *
 * Such a build has the visitors already, so the result changes nothing at the tracker. */
#ifndef QVT_QVTCTL_RELEASE_TRIAL_CURRENT_H
#define QVT_QVTCTL_RELEASE_TRIAL_CURRENT_H

#include "qvtctl/release/trial/tries.h"

/* Fails after a lasting 5xx, or if the time of --for ends before it knows whether a 5xx lasts. It only warns of any
 * other fault. `have_loaded` says whether all pages work. It takes no poll. */
enum outcome current_load_pages(struct release *release, struct tried_url *urls, bool *have_loaded);

#endif
