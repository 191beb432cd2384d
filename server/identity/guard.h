/* Says before every method who calls, and whether this caller may use the method. Counts failures, and slows down
 * addresses that fail often. One thread; no I/O but the log. */
#ifndef QVT_SERVER_IDENTITY_GUARD_H
#define QVT_SERVER_IDENTITY_GUARD_H

#include "base/clock.h"
#include "base/entropy.h"
#include "base/log.h"
#include "qvt/error.h"
#include "qvt/rpc/tls.h"
#include "credentials/credentials.h"
#include "server/identity/permission.h"

struct guard;

struct guard_options {
    const struct entropy *entropy; /* outlives guard_new only */
    const struct clock *clock;     /* outlives the guard */
    const struct log *log;         /* outlives the guard; may be NULL */
    uint32_t failures_a_minute;    /* of one address; 0: any number */
    uint32_t addresses;            /* whose failures are remembered */
};

/* Knows nobody at first. NO_MEMORY. */
QVT_MUST_CHECK qvt_status guard_new(struct guard **out, const struct guard_options *options);
void guard_free(struct guard *guard);

/* Replaces the credentials. Takes ownership of the new ones, also if it fails. Callers whose token or certificate is
 * in both sets stay admitted. NO_MEMORY: the old ones stay in force. */
QVT_MUST_CHECK qvt_status guard_use(struct guard *guard, struct credentials *credentials);

size_t guard_credential_count(const struct guard *guard);

/* What a caller shows, borrowed. */
struct guard_shown {
    qvt_slice authorization;         /* the header's value; data NULL: none */
    const qvt_rpc_peer_names *names; /* in the verified certificate; all empty: there is none */
    const char *peer;                /* "ADDR:PORT" */
};

/* Says who calls: *caller is a number for guard_admit, or 0 for nobody if the method is open to everybody. A caller
 * with a token is judged by the token alone, even with a valid certificate.
 *   UNAUTHENTICATED     TOKEN_MISSING, TOKEN_MALFORMED, TOKEN_UNKNOWN (id or secret), CERTIFICATE_UNKNOWN
 *   RESOURCE_EXHAUSTED  TOO_MANY_FAILURES: the address has failed too often; the fact "cause" is one of the reasons
 *                       above. A valid credential is never slowed down. */
QVT_MUST_CHECK qvt_status guard_identify(struct guard *guard, const qvt_rpc_method *method,
                                         const struct guard_shown *shown, uint64_t *caller, qvt_error *error);

/* The same for pages that are open to everybody and tell more to some. 0: no valid credential, which does not count as
 * a failure. */
uint64_t guard_recognize(const struct guard *guard, const struct guard_shown *shown);

/* Whether the caller may do what the request asks for.
 *   UNAUTHENTICATED    CREDENTIAL_REVOKED: the token or certificate is no longer in force
 *   PERMISSION_DENIED  CLUSTER_NOT_ALLOWED, ROLE_TOO_LOW, SILO_NOT_ALLOWED, ACTOR_TYPE_NOT_ALLOWED,
 *                      FIELD_NOT_ALLOWED */
QVT_MUST_CHECK qvt_status guard_admit(struct guard *guard, uint64_t caller, const qvt_rpc_method *method,
                                      ProtobufCMessage *request, qvt_error *error);

/* As guard_admit, for reading the cluster ("": default; NULL: every cluster). `what` names the action in the error. */
QVT_MUST_CHECK qvt_status guard_admit_read(struct guard *guard, uint64_t caller, const char *what, const char *cluster,
                                           qvt_error *error);

/* Whether the caller may read every cluster. This is neither logged nor counted. */
bool guard_reads_all(const struct guard *guard, uint64_t caller);

/* Whether the caller may read the cluster with this name (NULL: every cluster). This is neither logged nor counted. */
bool guard_reads(const struct guard *guard, uint64_t caller, const char *cluster);

/* The caller's highest role in the cluster, likewise. */
enum role guard_role(const struct guard *guard, uint64_t caller, const char *cluster);

/* The caller's credential, and its name; NULL: nobody, or revoked. Valid until guard_use. */
const struct credential *guard_credential(const struct guard *guard, uint64_t caller);
const char *guard_name(const struct guard *guard, uint64_t caller);

/* ---- numbers since start ---- */

enum guard_reason {
    GUARD_TOKEN_MISSING,
    GUARD_TOKEN_MALFORMED,
    GUARD_TOKEN_UNKNOWN,
    GUARD_CERTIFICATE_UNKNOWN,
    GUARD_CREDENTIAL_REVOKED,
    GUARD_TOO_MANY_FAILURES,
    GUARD_CLUSTER_NOT_ALLOWED,
    GUARD_ROLE_TOO_LOW,
    GUARD_SILO_NOT_ALLOWED,
    GUARD_ACTOR_TYPE_NOT_ALLOWED,
    GUARD_FIELD_NOT_ALLOWED,
    GUARD_REASONS
};

/* "TOKEN_MISSING", …: ErrorInfo.reason. Static. */
const char *guard_reason_name(enum guard_reason reason);

/* How many calls were refused for this reason. */
uint64_t guard_failures(const struct guard *guard, enum guard_reason reason);

/* Credentials were read again, or could not be. */
void guard_count_reload(struct guard *guard, bool loaded);
uint64_t guard_reloads(const struct guard *guard, bool loaded);

#endif
