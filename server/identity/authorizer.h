/* Says before every method who calls, and whether this caller may use the method. Counts failures, and slows down
 * addresses that fail often. One thread; no I/O but the log. */
#ifndef QVT_SERVER_IDENTITY_AUTHORIZER_H
#define QVT_SERVER_IDENTITY_AUTHORIZER_H

#include "base/clock.h"
#include "base/entropy.h"
#include "base/log.h"
#include "qvt/error.h"
#include "qvt/rpc/tls.h"
#include "credentials/credentials.h"
#include "server/identity/permission.h"

struct authorizer;

struct authorizer_options {
    const struct entropy *entropy; /* must live only during authorizer_new */
    const struct clock *clock;     /* outlives the authorizer */
    const struct log *log;         /* outlives the authorizer; may be NULL */
    uint32_t failures_a_minute;    /* how often one address may fail; 0: no limit */
    uint32_t addresses;            /* how many addresses with failures are remembered */
};

/* The new authorizer has no credentials until authorizer_use. NO_MEMORY. */
QVT_MUST_CHECK qvt_status authorizer_new(struct authorizer **out, const struct authorizer_options *options);
void authorizer_free(struct authorizer *authorizer);

/* Replaces the credentials. Takes ownership of the new ones, even if it fails. Callers whose token or certificate is
 * in both sets stay admitted. NO_MEMORY: the old ones stay in force. */
QVT_MUST_CHECK qvt_status authorizer_use(struct authorizer *authorizer, struct credentials *credentials);

size_t authorizer_credential_count(const struct authorizer *authorizer);

/* What a caller shows, borrowed. */
struct presented_credentials {
    qvt_slice authorization;         /* the header's value; data NULL: none */
    const qvt_rpc_peer_names *names; /* in the verified certificate; all empty: there is none */
    const char *peer;                /* "ADDR:PORT" */
};

/* Says who calls: *caller is a number for authorizer_admit, or 0 for nobody if the method is open to everybody. A
 * caller with a token is judged by the token alone, even with a valid certificate.
 *   UNAUTHENTICATED     TOKEN_MISSING, TOKEN_MALFORMED, TOKEN_UNKNOWN (id or secret), CERTIFICATE_UNKNOWN
 *   RESOURCE_EXHAUSTED  TOO_MANY_FAILURES: the address has failed too often; the fact "cause" is one of the reasons
 *                       above. A valid credential is never slowed down. */
QVT_MUST_CHECK qvt_status authorizer_identify(struct authorizer *authorizer, const qvt_rpc_method *method,
                                              const struct presented_credentials *credentials, uint64_t *caller,
                                              qvt_error *error);

/* The same for pages that are open to everybody and tell more to some. 0: no valid credential, which does not count as
 * a failure. */
uint64_t authorizer_recognize(const struct authorizer *authorizer, const struct presented_credentials *credentials);

/* Whether the caller may do what the request asks for.
 *   UNAUTHENTICATED    CREDENTIAL_REVOKED: the token or certificate is no longer in force
 *   PERMISSION_DENIED  CLUSTER_NOT_ALLOWED, ROLE_TOO_LOW, SILO_NOT_ALLOWED, ACTOR_TYPE_NOT_ALLOWED,
 *                      SERVICE_NOT_ALLOWED, FIELD_NOT_ALLOWED */
QVT_MUST_CHECK qvt_status authorizer_admit(struct authorizer *authorizer, uint64_t caller, const qvt_rpc_method *method,
                                           ProtobufCMessage *request, qvt_error *error);

/* As authorizer_admit, for reading the cluster ("": default; NULL: every cluster). `what` names the action in the
 * error. */
QVT_MUST_CHECK qvt_status authorizer_admit_read(struct authorizer *authorizer, uint64_t caller, const char *what,
                                                const char *cluster, qvt_error *error);

/* The same for reading the routes of one actor type, which its proxies may do too. */
QVT_MUST_CHECK qvt_status authorizer_admit_routes(struct authorizer *authorizer, uint64_t caller, const char *what,
                                                  const char *cluster, qvt_slice actor_type, qvt_error *error);

/* Counts and logs the error of a command, if its reason is one of the above. */
void authorizer_record_refusal(struct authorizer *authorizer, uint64_t caller, const char *cluster,
                               const qvt_error *error);

/* Whether the caller may read every cluster. This is neither logged nor counted. */
bool authorizer_reads_all(const struct authorizer *authorizer, uint64_t caller);

/* Whether the caller may read the cluster with this name (NULL: every cluster). This is neither logged nor counted. */
bool authorizer_reads(const struct authorizer *authorizer, uint64_t caller, const char *cluster);

/* Whether the caller may register this silo in the cluster, likewise. */
bool authorizer_may_register(const struct authorizer *authorizer, uint64_t caller, const char *cluster,
                             const char *silo_id);

/* One actor type of a registered silo. */
struct authorizer_offer {
    const char *silo_id;
    qvt_slice actor_type;
    qvt_slice service;
    qvt_slice team; /* empty: none */
};

/* Whether the caller could report failed calls of the offer, as its silo or as its proxy, likewise. */
bool authorizer_may_report_calls(const struct authorizer *authorizer, uint64_t caller, const char *cluster,
                                 const struct authorizer_offer *offer);

/* The caller's highest role in the cluster, likewise. */
enum role authorizer_role(const struct authorizer *authorizer, uint64_t caller, const char *cluster);

/* The caller's credential, and its name; NULL: nobody, or revoked. Valid until authorizer_use. */
const struct credential *authorizer_credential(const struct authorizer *authorizer, uint64_t caller);
const char *authorizer_name(const struct authorizer *authorizer, uint64_t caller);

/* ---- numbers since start ---- */

enum authorizer_reason {
    DENIAL_TOKEN_MISSING,
    DENIAL_TOKEN_MALFORMED,
    DENIAL_TOKEN_UNKNOWN,
    DENIAL_CERTIFICATE_UNKNOWN,
    DENIAL_CREDENTIAL_REVOKED,
    DENIAL_TOO_MANY_FAILURES,
    DENIAL_CLUSTER_NOT_ALLOWED,
    DENIAL_ROLE_TOO_LOW,
    DENIAL_SILO_NOT_ALLOWED,
    DENIAL_ACTOR_TYPE_NOT_ALLOWED,
    DENIAL_SERVICE_NOT_ALLOWED,
    DENIAL_FIELD_NOT_ALLOWED,
    DENIAL_REASONS
};

/* "TOKEN_MISSING", …: ErrorInfo.reason. Static. */
const char *authorizer_reason_name(enum authorizer_reason reason);

/* How many calls were refused for this reason. */
uint64_t authorizer_failures(const struct authorizer *authorizer, enum authorizer_reason reason);

/* Counts an attempt to read the credentials again. `loaded` says whether it succeeded. */
void authorizer_count_reload(struct authorizer *authorizer, bool loaded);
uint64_t authorizer_reloads(const struct authorizer *authorizer, bool loaded);

#endif
