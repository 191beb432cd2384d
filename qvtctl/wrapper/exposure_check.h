/* Finds out whether a visitor of the proxy could read the state of a slot.
 *
 * The check requests the path of --give as the proxy would. If the program answers with 2xx, the check also runs --give
 * itself, and compares the two bodies. It cannot try --take and --on-drain, because they change the program's state. */
#ifndef QVT_QVTCTL_WRAPPER_EXPOSURE_CHECK_H
#define QVT_QVTCTL_WRAPPER_EXPOSURE_CHECK_H

#include "qvt/silo.h"
#include "qvtctl/wrapper/periodic_command.h"

enum exposure { EXPOSURE_UNKNOWN, EXPOSURE_NONE, EXPOSURE_FOUND };

/* Set the first three members, which are borrowed, and leave the others zero. */
struct exposure_check {
    char *give; /* NULL: no state moves */
    const qvt_silo_options *silo;
    uint32_t timeout_ms;
    enum { EXPOSURE_DUE, EXPOSURE_VISITING, EXPOSURE_GIVING, EXPOSURE_DONE } stage;
    enum exposure result;
    struct periodic_command request;
    int bodies[2]; /* files in memory with the answers to the visitor and to --give; 0: not open */
    char visited_url[sizeof "http://" + sizeof(struct url)];
};

/* Takes the next step. Call it only while the program is ready, and the silo has its address. It logs a finding. */
enum exposure exposure_check_advance(struct exposure_check *check, int64_t now_ms);

/* Ends a request that runs. The next exposure_check_advance begins again, unless the check was done. */
void exposure_check_stop(struct exposure_check *check);

#endif
