/* Counts the users who lose their pin during a release: in the last step, in a drain, or when the service goes back.
 *
 * The tracker forgets a silo's users when that silo ends, so the release asks before it stops a build. A call that
 * fails only makes the count too low. */
#ifndef QVT_QVTCTL_RELEASE_LOST_PINS_H
#define QVT_QVTCTL_RELEASE_LOST_PINS_H

#include "qvtctl/release/release.h"

enum { LOST_PINS_TEXT_MAX = 192 };

/* Sets release->lost_pins. Call it after a poll, and before anything starts. */
void lost_pins_begin(struct release *release);

/* Adds the users who have lost their pin to a silo of the last poll. Nobody counts twice. */
void lost_pins_collect(struct release *release);

/* Writes a part of the last line. "": there is nothing to say. */
void lost_pins_describe(const struct release *release, char out[LOST_PINS_TEXT_MAX]);

#endif
