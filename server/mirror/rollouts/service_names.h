/* Names the builds in the lineup of a service, and finds the builds that a name means. */
#ifndef QVT_SERVER_MIRROR_ROLLOUTS_SERVICE_NAMES_H
#define QVT_SERVER_MIRROR_ROLLOUTS_SERVICE_NAMES_H

#include "rules/rollouts/build_name.h"
#include "server/mirror/rollouts/lineup.h"

/* What people call the build. It lives as long as the lineup. */
qvt_slice service_build_name(const struct build *build);

/* Whether a person who types `name` may mean this build. */
bool service_build_is_called(const struct build *build, qvt_slice name);

/* Returns the build that the name fits, or NULL. If it fits several, this is the one that started last, which suits a
 * release with a reused id. A command that takes a build away must refuse such a name. */
const struct build *service_find_called(const struct lineup *lineup, qvt_slice name);

/* How many builds of the lineup the name fits. */
uint32_t service_count_called(const struct lineup *lineup, qvt_slice name);

/* Writes a name that fits only this build. False: its plain name is such a name, and nothing is written. */
bool service_make_unique_name(char out[BUILD_NAME_SIZE], const struct lineup *lineup, const struct build *build);

/* Returns the name that fits only this build. Unlike service_build_name, it also works before the service's record
 * lists the build. */
qvt_slice service_own_name(char room[BUILD_NAME_SIZE], const struct lineup *lineup, const struct build *build);

#endif
