/* Drains and stops the builds that a release has made needless. */
#ifndef QVT_CLIENT_QVTCTL_RELEASE_TEARDOWN_H
#define QVT_CLIENT_QVTCTL_RELEASE_TEARDOWN_H

#include "client/qvtctl/release/release.h"

struct losers {
    struct loser *items;
    size_t count;
};

void losers_add(struct losers *losers, const struct release *release, const char *build);

/* The other builds that had silos at the last poll. */
struct losers losers_find_running(const struct release *release);

/* Stops each build when it has no share and has drained. Returns OUTCOME_ROLLED_BACK or OUTCOME_REPLACED if the
 * release's own build stops being current meanwhile. A build that callers need keeps running, and so does one that
 * cannot stop. Only the second fails the release. The others still stop. */
enum outcome losers_stop(struct release *release, struct losers *losers);

/* Drains a silo that the current build no longer needs. Call it after each poll. Clears *is_empty unless the silo has
 * drained, and fails if the drain has timed out. */
enum outcome losers_drain_surplus(struct release *release, const silo_message *silo, bool *is_empty);

/* Waits some seconds for the silos of the stopped builds to end, and warns of those that go on. */
void losers_warn_of_survivors(struct release *release, const struct losers *losers);

/* Call it for a build that is needed again. A tracker up to 0.4.0 neither marks nor cancels the drains of a release. So
 * this cancels the drains that it wrote, if the build has no eligible silo. Those of stopping silos stay. */
enum outcome losers_cancel_unmarked_drains(struct release *release, const struct build_state *build);

/* Whether a release drains some silo of the build. The tracker cancels that drain if the build gets a rollout. */
bool losers_can_serve_again(const struct release *release, const struct build_state *build);

#endif
