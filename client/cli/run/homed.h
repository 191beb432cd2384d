/* Homes for a program whose actors libqvt never sees. Slots move, but no state does. */
#ifndef QVT_CLIENT_CLI_RUN_HOMED_H
#define QVT_CLIENT_CLI_RUN_HOMED_H

#include "qvt/homes.h"
#include "client/cli/run/slots_file.h"

/* Options that give homes to all types of the silo, and keep the file current. file may be NULL. Both are borrowed. */
qvt_homes_options homed_options(struct arena *memory, const qvt_silo_options *silo, struct slots_file *file);

#endif
