/* Describes the evidence for a successful release: the trial, a number of users, or none. It also names the busy
 * types for which there is no evidence, and the failures that did not stop the build. */
#ifndef QVT_QVTCTL_RELEASE_SUCCESS_H
#define QVT_QVTCTL_RELEASE_SUCCESS_H

#include "qvtctl/release/release.h"

enum { SUCCESS_TEXT_MAX = 1280 };

/* Writes what follows "build NAME" in the last line. The last poll must show the build as current. */
void success_describe(struct release *release, char out[SUCCESS_TEXT_MAX]);

/* Writes which requests or calls the build has failed during that poll's rollout. "": none has failed. */
void success_describe_failures(const struct release *release, char out[SUCCESS_TEXT_MAX]);

/* Completes "build NAME" for a release that only scales. Call it last. */
void success_describe_size(const struct release *release, char out[SUCCESS_TEXT_MAX]);

#endif
