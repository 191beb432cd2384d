/* The course of a release, from its flags to its exit code. */
#ifndef QVT_QVTCTL_RELEASE_PHASES_H
#define QVT_QVTCTL_RELEASE_PHASES_H

#include "qvtctl/release/release.h"

/* Runs the release. The options of the invocation must begin with a struct release. */
enum exit_code release_run(const struct invocation *invocation, const struct platform *platform);

#endif
