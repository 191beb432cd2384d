/* The standard services of a gRPC server: health and reflection. */
#ifndef QVT_SERVER_APP_STANDARD_SERVICES_H
#define QVT_SERVER_APP_STANDARD_SERVICES_H

#include "qvt/rpc/health.h"
#include "qvt/rpc/reflection.h"

/* Zeroed before standard_start. */
struct standard {
    qvt_rpc_health *health;
    qvt_rpc_reflection *reflection;
    bool answers; /* as told last */
    bool writes;
};

/* Adds both services to the server. Nothing is healthy yet. NO_MEMORY. Free it also after an error. */
QVT_MUST_CHECK qvt_status standard_start(struct standard *standard, qvt_rpc_server *server);

/* Says whether the tracker answers (the health services "" and quark.version.v1.VersionTracker) and whether it takes writes
 * ("writes"). Cheap if nothing has changed. */
void standard_tell(struct standard *standard, bool answers, bool writes);

/* The server is about to stop; before standard_start is fine. */
void standard_drain(struct standard *standard);

/* After the server. */
void standard_free(struct standard *standard);

#endif
