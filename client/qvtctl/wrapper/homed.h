/* Homes for a program whose actors libqvt never sees. Its state can move only slot by slot. */
#ifndef QVT_CLIENT_QVTCTL_WRAPPER_HOMED_H
#define QVT_CLIENT_QVTCTL_WRAPPER_HOMED_H

#include "qvt/homes.h"
#include "client/qvtctl/wrapper/handover.h"
#include "client/qvtctl/wrapper/slots_file.h"

/* The parts that libqvt notifies when the silo's slots change. Both may be NULL. */
struct homed {
    struct slots_file *file;
    struct handover *handover;
};

/* Options that give homes to all types of the silo. The silo and `homed` are borrowed. */
qvt_homes_options homed_options(struct arena *memory, const qvt_silo_options *silo, struct homed *homed);

#endif
