/* The callbacks through which libqvt gives homes to a wrapped program. libqvt never sees the program's actors, so
 * their state can move only slot by slot. */
#ifndef QVT_QVTCTL_WRAPPER_HOME_HOOKS_H
#define QVT_QVTCTL_WRAPPER_HOME_HOOKS_H

#include "qvt/homes.h"
#include "qvtctl/wrapper/handover.h"
#include "qvtctl/wrapper/slots_file.h"

/* The parts that libqvt notifies when the silo's slots change. Both may be NULL. */
struct home_hooks {
    struct slots_file *file;
    struct handover *handover;
};

/* Returns options that give homes to all types of the silo. The silo and the hooks are borrowed. */
qvt_homes_options home_hooks_make_options(struct arena *memory, const qvt_silo_options *silo, struct home_hooks *hooks);

#endif
