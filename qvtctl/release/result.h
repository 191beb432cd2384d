/* Prints how the rollout of a release has ended. The last line has the reason, so these lines leave it out. */
#ifndef QVT_QVTCTL_RELEASE_RESULT_H
#define QVT_QVTCTL_RELEASE_RESULT_H

#include "qvtctl/release/release.h"

/* Prints the state that the last poll has shown, and the evidence of a finding. With `--output`, it prints the same as
 * `rollout status`. For a completed rollout, it only begins a line: see release_begin_line. */
void result_show(const struct release *release);

#endif
