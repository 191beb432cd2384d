/* The home of one actor in answers. */
#ifndef QVT_SERVER_SERVICE_FIND_HOME_H
#define QVT_SERVER_SERVICE_FIND_HOME_H

#include "server/mirror/homes.h"
#include "server/service/read.h"

/* Answers a find with the holder of the actor's slot. NOT_FOUND, and nothing is encoded: the request names no actor, or the
 * type has no homes. NO_MEMORY, DATA_LOSS. */
QVT_MUST_CHECK qvt_status find_home(struct read *read, const Quark__Version__V1__FindCompatibleSilosRequest *request,
                                    const struct placement_question *question);

/* The body of a MoveActorResponse. block: the record with the actor's slot. */
void find_home_encode_moved(struct encoder *encoder, const struct registry *registry,
                            const Quark__Version__V1__MoveActorRequest *request, const struct image *block);

/* The id of the silo with this incarnation, if one is on record. */
void find_home_encode_silo_id(struct encoder *encoder, uint32_t field, const struct registry *registry,
                              uint64_t incarnation);

#endif
