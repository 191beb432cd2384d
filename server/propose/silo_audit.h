/* Shortens a silo for an audit entry, because whole records would fill the audit log. */
#ifndef QVT_SERVER_PROPOSE_SILO_AUDIT_H
#define QVT_SERVER_PROPOSE_SILO_AUDIT_H

#include "base/encode.h"
#include "server/propose/draft.h"

/* Writes the fields of a SiloInfo: the status, the scheduling unless the scope is AUDIT_DETAIL, and the fields, labels
 * and actor types that differ in `other`. That is the silo's record on the other side of the change, or NULL. */
void silo_audit_encode(struct encoder *encoder, struct image *image, const struct image *other, enum audit_scope scope);

#endif
