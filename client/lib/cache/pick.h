/* Answers picks from the snapshot, on any thread. find.c has qvt_client_pick itself.
 *
 * A draining silo picks itself if the route is empty, so that its actors can still call each other. A silo without
 * qvt_silo_start does so until its drain is UNREACHABLE, or until it calls qvt_client_set_empty. */
#ifndef QVT_CLIENT_LIB_CACHE_PICK_H
#define QVT_CLIENT_LIB_CACHE_PICK_H

#include <stdbool.h>

#include "qvt/find.h"

/* The request of these functions has this library's size. */

/* Answers a pick that was asked before, without a lock or an allocation. NULL: the pick is not prepared. */
qvt_find_result *pick_prepared(qvt_client *client, const qvt_find_request *request);

/* As cache_find, for a pick. */
bool pick_cached(qvt_client *client, const qvt_find_request *request, qvt_find_result **out, qvt_error *error);

/* Whether the tracker's answer to a pick is empty, although the client's silo might pick itself. Only the snapshot can
 * decide that. */
bool pick_may_miss_self(qvt_client *client, const qvt_find_request *request, const qvt_find_result *result);

/* Answers a pick that the tracker has counted but could not decide. The cache watches the type from now on, even if it
 * is off. seen: the position of the tracker's answer. NULL: the snapshot is not ready, or memory is out. Loop
 * thread. */
qvt_find_result *pick_in_place_of_tracker(qvt_client *client, const qvt_find_request *request,
                                          const qvt_position *seen);

/* The tracker does not pick spares. So if all silos of its answer are silent, this replaces *result by the snapshot's
 * answer. If the snapshot is not ready, *result stays, and a later pick gets the spares. Loop thread. */
void pick_replace_if_silent(qvt_client *client, const qvt_find_request *request, qvt_find_result **result);

#endif
