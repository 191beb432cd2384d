/* Who may call what: the one table. A method without a rule is refused to everybody. Pure. */
#ifndef QVT_SERVER_IDENTITY_PERMISSION_H
#define QVT_SERVER_IDENTITY_PERMISSION_H

#include <protobuf-c/protobuf-c.h>

#include "qvt/rpc/method.h"

enum rule_kind {
    RULE_MISSING,
    RULE_OPEN,     /* anybody, also without a credential */
    RULE_ANYONE,   /* any credential */
    RULE_READ,     /* reader, silo and admin of the cluster */
    RULE_OWN_SILO, /* admin of the cluster, silo for the ids its patterns fit */
    RULE_OPERATE   /* admin of the cluster */
};

struct rule {
    enum rule_kind kind;
    /* The actor types that the request offers: the one at `index`, NULL behind the last. NULL: it offers none. */
    const char *(*actor_type)(const ProtobufCMessage *request, size_t index);
    /* The path of a field that the request sets and that operators keep for themselves, or NULL. NULL: it has no such
     * field. */
    const char *(*operators_field)(const ProtobufCMessage *request);
};

/* Never NULL; static storage. */
const struct rule *rules_of(const qvt_rpc_method *method);

/* The text field of the request with this name, such as "cluster" or "who". NULL: it has none. */
char **rules_text(ProtobufCMessage *request, const char *name);

/* The silo that a request of a RULE_OWN_SILO method is about; "": it does not say. */
const char *rules_silo_id(ProtobufCMessage *request);

#endif
