/* Handles a build that callers need. The release waits for a brief need to end, and else leaves the build running. */
#ifndef QVT_QVTCTL_RELEASE_NEEDED_H
#define QVT_QVTCTL_RELEASE_NEEDED_H

#include "qvtctl/release/release.h"

/* Start from all zero. */
struct needed_wait {
    int64_t since_ms; /* when a poll first showed a brief need; 0: none has */
};

/* Call it after each poll that shows the release's build as the target. It says once that callers need another build,
 * so that the user need not wait for the last step to learn it. */
void needed_announce(struct release *release);

/* Call it after each poll. If the need that needed_announce has named is over, it says so. */
void needed_take_back(struct release *release);

/* Call it after each poll that shows the need. False: the need may end soon, so poll again. True: the release leaves
 * the build running, and this has told the user why. */
bool needed_is_lasting(struct release *release, const char *build, const build_need_message *need,
                       struct needed_wait *wait);

/* Fails the release if the build is needed because the current build is stranded. `need` may be NULL. */
enum outcome needed_check_current(struct release *release, const char *build, const build_need_message *need);

#endif
