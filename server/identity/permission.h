/* Who may call what: the one table. A method without a rule is refused to everybody. Pure. */
#ifndef QVT_SERVER_IDENTITY_PERMISSION_H
#define QVT_SERVER_IDENTITY_PERMISSION_H

#include <protobuf-c/protobuf-c.h>

#include "qvt/rpc/method.h"

enum permission_kind {
    PERMISSION_MISSING,
    PERMISSION_OPEN,     /* anybody, also without a credential */
    PERMISSION_ANYONE,   /* any credential */
    PERMISSION_READ,     /* reader, silo and admin of the cluster */
    PERMISSION_OWN_SILO, /* admin of the cluster, silo for the ids its patterns fit */
    PERMISSION_OPERATE   /* admin of the cluster */
};

struct permission {
    enum permission_kind kind;
    /* The actor types that the request offers: the one at `index`, NULL behind the last. NULL: it offers none. */
    const char *(*actor_type)(const ProtobufCMessage *request, size_t index);
    /* The path of a field that the request sets and that operators keep for themselves, or NULL. NULL: it has no such
     * field. */
    const char *(*operators_field)(const ProtobufCMessage *request);
};

/* Never NULL; static storage. */
const struct permission *permission_of(const qvt_rpc_method *method);

/* The text field of the request with this name, such as "cluster" or "who". NULL: it has none. */
char **permission_text_field(ProtobufCMessage *request, const char *name);

/* The silo that a request of a PERMISSION_OWN_SILO method is about; "": it does not say. */
const char *permission_silo_id(ProtobufCMessage *request);

#endif
