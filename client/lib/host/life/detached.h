/* What qvtctl needs beyond qvt/life.h to run the silo of another program. A detached program may have begun before this
 * process, and may outlive it. */
#ifndef QVT_CLIENT_LIB_HOST_LIFE_DETACHED_H
#define QVT_CLIENT_LIB_HOST_LIFE_DETACHED_H

#include "qvt/life.h"

struct detached_program {
    uint8_t instance_id[16]; /* the same for each process that registers the program, so the incarnation stays */
    bool is_serving;         /* the silo registers as ACTIVE, because proxies would drop a JOINING one */
};

/* As qvt_silo_start. The program is copied; NULL: the silo is an ordinary one. The silo of a detached program must have
 * no homes, and must count no calls itself. */
QVT_MUST_CHECK qvt_status life_start(qvt_silo **out, const qvt_life_options *given,
                                     const struct detached_program *program, qvt_error *error);

/* Moves the silo and its peer port to another valid address. The silo keeps its incarnation, its slots and its drain.
 * This does not wait for a tracker: the library registers the address until a tracker has it.
 *   UNAVAILABLE if the silo cannot listen there, NO_MEMORY. The silo then keeps its address. */
QVT_MUST_CHECK qvt_status life_move(qvt_silo *silo, const char *address, qvt_error *error);

#endif
