/* Decides who calls, and what this caller may do.
 *
 * authorizer_identify finds the credential for a token or for the names in a certificate, and gives the caller a
 * number. The number stays the same when the credentials are read again, as long as the token or name is still among
 * them. authorizer_admit then looks up what the method needs (permission.c), and searches the credential for a grant
 * that allows it.
 *
 * Each refusal is counted by its reason, and at most one a second is logged. An address that fails to identify
 * itself too often gets TOO_MANY_FAILURES (limiter.c). */
#include "server/identity/authorizer.h"

#include <stdlib.h>
#include <strings.h>

#include "base/check.h"
#include "base/trim.h"
#include "base/utf8.h"
#include "rules/cluster_name.h"
#include "server/identity/limiter.h"

struct authorizer {
    struct authorizer_options options;
    struct credentials *credentials; /* NULL: nobody */
    const struct proof **callers;    /* the proofs of credentials, by their numbers */
    uint64_t numbers;                /* the last number that a caller got; none is given twice */
    struct limiter *limiter;
    uint64_t failures[DENIAL_REASONS];
    uint64_t reloads[2];  /* failed, loaded */
    struct log_pace pace; /* limits the log lines about failures */
};

/* Who failed at what; texts may be NULL. */
struct authorizer_fault {
    enum authorizer_reason reason;
    const char *credential;
    const char *peer;
    const char *method;
    const char *cluster;
    const char *cause; /* the reason behind a TOO_MANY_FAILURES */
};

/* ---- counting and logging failures ---- */

enum { FIELDS_MAX = 7 };

static const char *const REASON_NAMES[DENIAL_REASONS] = {
    [DENIAL_TOKEN_MISSING] = "TOKEN_MISSING",
    [DENIAL_TOKEN_MALFORMED] = "TOKEN_MALFORMED",
    [DENIAL_TOKEN_UNKNOWN] = "TOKEN_UNKNOWN",
    [DENIAL_CERTIFICATE_UNKNOWN] = "CERTIFICATE_UNKNOWN",
    [DENIAL_CREDENTIAL_REVOKED] = "CREDENTIAL_REVOKED",
    [DENIAL_TOO_MANY_FAILURES] = "TOO_MANY_FAILURES",
    [DENIAL_CLUSTER_NOT_ALLOWED] = "CLUSTER_NOT_ALLOWED",
    [DENIAL_ROLE_TOO_LOW] = "ROLE_TOO_LOW",
    [DENIAL_SILO_NOT_ALLOWED] = "SILO_NOT_ALLOWED",
    [DENIAL_ACTOR_TYPE_NOT_ALLOWED] = "ACTOR_TYPE_NOT_ALLOWED",
    [DENIAL_SERVICE_NOT_ALLOWED] = "SERVICE_NOT_ALLOWED",
    [DENIAL_FIELD_NOT_ALLOWED] = "FIELD_NOT_ALLOWED",
};

const char *authorizer_reason_name(enum authorizer_reason reason)
{
    return REASON_NAMES[reason];
}

uint64_t authorizer_failures(const struct authorizer *authorizer, enum authorizer_reason reason)
{
    return authorizer->failures[reason];
}

void authorizer_count_reload(struct authorizer *authorizer, bool loaded)
{
    authorizer->reloads[loaded ? 1 : 0]++;
}

uint64_t authorizer_reloads(const struct authorizer *authorizer, bool loaded)
{
    return authorizer->reloads[loaded ? 1 : 0];
}

static unsigned add_field(struct log_field *fields, unsigned count, const char *key, const char *text)
{
    if (text != NULL) {
        fields[count++] = log_text(key, text);
    }
    return count;
}

/* The line never has what the caller showed, because a mistyped secret is still a secret. */
static void write_line(const struct authorizer *authorizer, const struct authorizer_fault *fault, uint64_t unlogged)
{
    struct log_field fields[FIELDS_MAX];
    unsigned count = add_field(fields, 0, "reason", REASON_NAMES[fault->reason]);
    count = add_field(fields, count, "cause", fault->cause);
    count = add_field(fields, count, "credential", fault->credential);
    count = add_field(fields, count, "peer", fault->peer);
    count = add_field(fields, count, "method", fault->method);
    count = add_field(fields, count, "cluster", fault->cluster);
    fields[count++] = log_uint("unlogged", unlogged);
    log_event(authorizer->options.log, LOG_WARN, "call refused", fields, count);
}

/* Counts the failure, and logs it unless one was logged within the last second. */
static void record_fault(struct authorizer *authorizer, const struct authorizer_fault *fault)
{
    uint64_t unlogged = 0;
    authorizer->failures[fault->reason]++;
    if (log_pace_allows(&authorizer->pace, (uint64_t)clock_monotonic_us(authorizer->options.clock) / 1000, &unlogged)) {
        write_line(authorizer, fault, unlogged);
    }
}

/* ---- the authorizer and its credentials ---- */

qvt_status authorizer_new(struct authorizer **out, const struct authorizer_options *options)
{
    struct authorizer *authorizer = calloc(1, sizeof(*authorizer));
    if (authorizer == NULL) {
        return QVT_NO_MEMORY;
    }

    authorizer->options = *options;
    if (limiter_new(&authorizer->limiter, options->failures_a_minute, options->addresses, options->entropy) != QVT_OK) {
        free(authorizer);
        return QVT_NO_MEMORY;
    }

    *out = authorizer;
    return QVT_OK;
}

void authorizer_free(struct authorizer *authorizer)
{
    if (authorizer != NULL) {
        credentials_free(authorizer->credentials);
        limiter_free(authorizer->limiter);
        free(authorizer->callers);
        free(authorizer);
    }
}

size_t authorizer_credential_count(const struct authorizer *authorizer)
{
    return authorizer->credentials == NULL ? 0 : authorizer->credentials->count;
}

/* ---- the numbers of callers ---- */

static int compare_numbers(const void *a, const void *b)
{
    const struct proof *const *left = a;
    const struct proof *const *right = b;
    if ((*left)->number == (*right)->number) {
        return 0;
    }
    return (*left)->number < (*right)->number ? -1 : 1;
}

/* The caller's proof, or NULL. */
static const struct proof *proof_of(const struct authorizer *authorizer, uint64_t caller)
{
    if (authorizer->credentials == NULL) {
        return NULL;
    }

    const struct proof *wanted = &(struct proof){.number = caller};
    const struct proof **found =
        bsearch(&wanted, authorizer->callers, authorizer->credentials->proof_count, sizeof(wanted), compare_numbers);
    return found == NULL ? NULL : *found;
}

const struct credential *authorizer_credential(const struct authorizer *authorizer, uint64_t caller)
{
    const struct proof *proof = proof_of(authorizer, caller);
    return proof == NULL ? NULL : proof->credential;
}

const char *authorizer_name(const struct authorizer *authorizer, uint64_t caller)
{
    const struct credential *credential = authorizer_credential(authorizer, caller);
    return credential == NULL ? NULL : credential->name;
}

/* The proof in the old credentials with the same token and secret, or the same certificate name. */
static const struct proof *find_same_proof(const struct authorizer *authorizer, const struct proof *proof)
{
    if (authorizer->credentials == NULL) {
        return NULL;
    }
    if (proof->certificate != NULL) {
        return credentials_certificate(authorizer->credentials, proof->certificate);
    }

    const struct proof *same = credentials_token(authorizer->credentials, proof->token.id);
    bool is_same = same != NULL && memcmp(same->token.salt, proof->token.salt, sizeof(proof->token.salt)) == 0 &&
                   memcmp(same->token.digest, proof->token.digest, sizeof(proof->token.digest)) == 0;
    return is_same ? same : NULL;
}

qvt_status authorizer_use(struct authorizer *authorizer, struct credentials *credentials)
{
    const struct proof **callers = malloc(credentials->proof_count * sizeof(const struct proof *));
    if (callers == NULL) {
        credentials_free(credentials);
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < credentials->proof_count; i++) {
        struct proof *proof = &credentials->proofs[i];
        const struct proof *same = find_same_proof(authorizer, proof);
        if (same != NULL) {
            proof->number = same->number;
        } else {
            proof->number = ++authorizer->numbers;
        }
        callers[i] = proof;
    }
    qsort(callers, credentials->proof_count, sizeof(const struct proof *), compare_numbers);

    free(authorizer->callers);
    credentials_free(authorizer->credentials);
    authorizer->callers = callers;
    authorizer->credentials = credentials;
    return QVT_OK;
}

/* ---- who calls ---- */

static const char *message_of(enum authorizer_reason reason)
{
    switch (reason) {
    case DENIAL_TOKEN_MISSING: return "a credential is needed: send authorization \"Bearer qvt_ID_SECRET\"";
    case DENIAL_TOKEN_MALFORMED: return "authorization is not \"Bearer qvt_ID_SECRET\"";
    case DENIAL_TOKEN_UNKNOWN: return "the token is not in force here";
    default: return "no name in the client's certificate is a credential here";
    }
}

/* An address may have many users. So the answer says what is wrong with this call even if the address is over its
 * limit. */
static qvt_status refuse(struct authorizer *authorizer, struct authorizer_fault *fault, qvt_error *error)
{
    uint32_t wait_ms = limiter_fail(authorizer->limiter, fault->peer, clock_monotonic_us(authorizer->options.clock));
    const char *message = message_of(fault->reason);
    if (wait_ms == 0) {
        record_fault(authorizer, fault);
        return qvt_error_set(error, QVT_UNAUTHENTICATED, authorizer_reason_name(fault->reason), "%s", message);
    }

    fault->cause = authorizer_reason_name(fault->reason);
    fault->reason = DENIAL_TOO_MANY_FAILURES;
    record_fault(authorizer, fault);

    (void)qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, authorizer_reason_name(fault->reason),
                        "%s; too many calls from this address had no valid credential", message);
    qvt_error_fact(error, "cause", "%s", fault->cause);
    error->retry_delay_ms = wait_ms;
    return QVT_RESOURCE_EXHAUSTED;
}

/* The scheme is case-insensitive (RFC 9110 §11.1). */
static bool read_bearer(struct token *out, qvt_slice authorization)
{
    static const char SCHEME[] = "Bearer ";
    const size_t len = sizeof(SCHEME) - 1;
    if (authorization.len < len || strncasecmp((const char *)authorization.data, SCHEME, len) != 0) {
        return false;
    }
    return token_parse(out, trim_blanks(qvt_slice_make(authorization.data + len, authorization.len - len))) == QVT_OK;
}

static const struct proof *find_token(const struct authorizer *authorizer, const struct token *token,
                                      struct authorizer_fault *fault)
{
    if (authorizer->credentials == NULL) {
        return NULL;
    }

    const struct proof *proof = credentials_token(authorizer->credentials, token->id);
    if (proof == NULL) {
        return NULL;
    }

    fault->credential = proof->credential->name;
    return token_record_matches(&proof->token, token) ? proof : NULL;
}

static const struct proof *find_by_token(const struct authorizer *authorizer, qvt_slice authorization,
                                         struct authorizer_fault *fault)
{
    struct token token;
    const struct proof *proof = NULL;
    fault->reason = DENIAL_TOKEN_MALFORMED;
    if (read_bearer(&token, authorization)) {
        fault->reason = DENIAL_TOKEN_UNKNOWN;
        proof = find_token(authorizer, &token, fault);
    }
    token_wipe(&token);
    return proof;
}

static const struct proof *find_any(const struct authorizer *authorizer, const char *const *names, size_t count)
{
    const struct proof *proof = NULL;
    for (size_t i = 0; proof == NULL && i < count; i++) {
        proof = credentials_certificate(authorizer->credentials, names[i]);
    }
    return proof;
}

/* The common name is tried last, because only URIs and DNS names say what kind of name they are. */
static const struct proof *find_names(const struct authorizer *authorizer, const qvt_rpc_peer_names *names)
{
    if (authorizer->credentials == NULL) {
        return NULL;
    }

    const struct proof *proof = find_any(authorizer, names->uris, names->uri_count);
    if (proof == NULL) {
        proof = find_any(authorizer, names->dns, names->dns_count);
    }
    if (proof == NULL && names->common_name[0] != '\0') {
        proof = find_any(authorizer, &names->common_name, 1);
    }
    return proof;
}

static const struct proof *find_by_names(const struct authorizer *authorizer, const qvt_rpc_peer_names *names,
                                         struct authorizer_fault *fault)
{
    if (names->common_name[0] == '\0' && names->dns_count == 0 && names->uri_count == 0) {
        fault->reason = DENIAL_TOKEN_MISSING;
        return NULL;
    }

    fault->reason = DENIAL_CERTIFICATE_UNKNOWN;
    return find_names(authorizer, names);
}

/* NULL: the fault says why. */
static const struct proof *find_proof(const struct authorizer *authorizer,
                                      const struct presented_credentials *credentials, struct authorizer_fault *fault)
{
    if (credentials->authorization.data != NULL) {
        return find_by_token(authorizer, credentials->authorization, fault);
    }
    return find_by_names(authorizer, credentials->names, fault);
}

qvt_status authorizer_identify(struct authorizer *authorizer, const qvt_rpc_method *method,
                               const struct presented_credentials *credentials, uint64_t *caller, qvt_error *error)
{
    struct authorizer_fault fault = {.peer = credentials->peer, .method = method == NULL ? NULL : method->name};
    *caller = 0;
    if (method != NULL && permission_of(method)->kind == PERMISSION_OPEN) {
        return QVT_OK;
    }

    const struct proof *proof = find_proof(authorizer, credentials, &fault);
    if (proof == NULL) {
        return refuse(authorizer, &fault, error);
    }
    *caller = proof->number;
    return QVT_OK;
}

uint64_t authorizer_recognize(const struct authorizer *authorizer, const struct presented_credentials *credentials)
{
    struct authorizer_fault fault = {.peer = credentials->peer};
    const struct proof *proof = find_proof(authorizer, credentials, &fault);
    return proof == NULL ? 0 : proof->number;
}

/* ---- what a caller may do ---- */

/* What a request asks for. */
struct action {
    const char *method;
    const char *cluster; /* NULL: every cluster */
    const char *silo_id; /* the silo that the caller acts for; NULL: none */
    enum role least;
    bool only_drains;
    bool is_for_proxies;
};

static bool has_role(const struct grant *grant, const struct action *action)
{
    if (grant->role == ROLE_PROXY) {
        return action->is_for_proxies;
    }
    bool is_for_silos = action->least == ROLE_SILO && !action->only_drains;
    return grant->role >= action->least && !(grant->role == ROLE_DEPLOYER && is_for_silos);
}

static bool covers(const struct grant *grant, const struct action *action)
{
    if (action->cluster == NULL) {
        return grant->all_clusters;
    }
    return grant_covers(grant, action->cluster);
}

/* An admin may act for every silo. Other roles may act for the silos that match their patterns. */
static bool may_act_for(const struct grant *grant, const struct action *action)
{
    return action->silo_id == NULL || grant->role == ROLE_ADMIN ||
           grant_matches_silo(grant, qvt_slice_text(action->silo_id));
}

/* The highest grant that allows the action. NULL: none does, and *reason says what is missing. */
static const struct grant *find_grant(const struct credential *credential, const struct action *action,
                                      enum authorizer_reason *reason)
{
    const struct grant *found = NULL;
    *reason = DENIAL_CLUSTER_NOT_ALLOWED;
    for (size_t i = 0; i < credential->grant_count; i++) {
        const struct grant *grant = &credential->grants[i];
        if (!covers(grant, action)) {
            continue;
        }

        if (!has_role(grant, action)) {
            if (*reason == DENIAL_CLUSTER_NOT_ALLOWED) {
                *reason = DENIAL_ROLE_TOO_LOW;
            }
        } else if (!may_act_for(grant, action)) {
            *reason = DENIAL_SILO_NOT_ALLOWED;
        } else if (found == NULL || grant->role > found->role) {
            found = grant;
        }
    }
    return found;
}

/* Whether some grant for the action's silo matches the actor type or service with this name. Only the patterns of a
 * proxy limit reading. */
static bool may_offer(const struct credential *credential, const struct action *action,
                      bool (*matches)(const struct grant *, qvt_slice), qvt_slice name)
{
    for (size_t i = 0; i < credential->grant_count; i++) {
        const struct grant *grant = &credential->grants[i];
        if (covers(grant, action) && has_role(grant, action) && may_act_for(grant, action) &&
            (grant->role == ROLE_ADMIN || (action->least == ROLE_READER && grant->role != ROLE_PROXY) ||
             matches(grant, name))) {
            return true;
        }
    }
    return false;
}

/* The first actor type of the request that no grant for its silo allows, or NULL. */
static const char *find_foreign_type(const struct credential *credential, const struct action *action,
                                     const struct permission *permission, const ProtobufCMessage *request)
{
    const char *type = NULL;
    for (size_t i = 0; permission->actor_type != NULL && (type = permission->actor_type(request, i)) != NULL; i++) {
        if (!may_offer(credential, action, grant_matches_type, qvt_slice_text(type))) {
            return type;
        }
    }
    return NULL;
}

/* what: the actor type, the service or the field that the reason is about; else NULL. */
static qvt_status deny(struct authorizer *authorizer, const struct credential *credential, const struct action *action,
                       enum authorizer_reason reason, const char *what, qvt_error *error)
{
    const struct authorizer_fault fault = {
        .reason = reason, .credential = credential->name, .method = action->method, .cluster = action->cluster};
    const char *name = authorizer_reason_name(reason);
    record_fault(authorizer, &fault);

    switch (reason) {
    case DENIAL_ROLE_TOO_LOW:
        return qvt_error_set(error, QVT_PERMISSION_DENIED, name, "%s needs the role %s%s; \"%s\" does not have it here",
                             action->method, role_name(action->least), action->is_for_proxies ? " or proxy" : "",
                             credential->name);
    case DENIAL_SILO_NOT_ALLOWED:
        return qvt_error_set(error, QVT_PERMISSION_DENIED, name, "\"%s\" may not act for silo \"%s\"", credential->name,
                             UTF8_SHORT_TEXT(action->silo_id));
    case DENIAL_ACTOR_TYPE_NOT_ALLOWED:
    case DENIAL_SERVICE_NOT_ALLOWED:
        if (action->is_for_proxies) {
            return qvt_error_set(error, QVT_PERMISSION_DENIED, name, "\"%s\" may not be a proxy of actor type \"%s\"",
                                 credential->name, UTF8_SHORT_TEXT(what));
        }
        return qvt_error_set(error, QVT_PERMISSION_DENIED, name, "\"%s\" may not serve %s \"%s\" with silo \"%s\"",
                             credential->name, reason == DENIAL_SERVICE_NOT_ALLOWED ? "the service" : "actor type",
                             UTF8_SHORT_TEXT(what), UTF8_SHORT_TEXT(action->silo_id));
    case DENIAL_FIELD_NOT_ALLOWED:
        return qvt_error_set(error, QVT_PERMISSION_DENIED, name,
                             "%s is set by operators: \"%s\", with the role silo, may set DRAINING only", what,
                             credential->name);
    default:
        return qvt_error_set(error, QVT_PERMISSION_DENIED, name, "\"%s\" has no role in %s%s", credential->name,
                             action->cluster == NULL ? "every cluster" : "cluster ",
                             UTF8_SHORT_TEXT(action->cluster == NULL ? "" : action->cluster));
    }
}

static qvt_status find_caller(struct authorizer *authorizer, uint64_t caller, const char *method,
                              const struct credential **out, qvt_error *error)
{
    const struct proof *proof = proof_of(authorizer, caller);
    if (proof != NULL) {
        *out = proof->credential;
        return QVT_OK;
    }

    const struct authorizer_fault fault = {.reason = DENIAL_CREDENTIAL_REVOKED, .method = method};
    record_fault(authorizer, &fault);
    return qvt_error_set(error, QVT_UNAUTHENTICATED, authorizer_reason_name(fault.reason),
                         "the credential is not in force any more");
}

/* The name of the cluster; NULL stays NULL. */
static const char *cluster_named(const char *cluster)
{
    if (cluster == NULL) {
        return NULL;
    }
    return cluster_name_or_default(cluster);
}

static qvt_status admit_action(struct authorizer *authorizer, uint64_t caller, const struct action *action,
                               const struct grant **grant, const struct credential **credential, qvt_error *error)
{
    enum authorizer_reason reason;
    QVT_TRY(find_caller(authorizer, caller, action->method, credential, error));
    *grant = find_grant(*credential, action, &reason);
    if (*grant == NULL) {
        return deny(authorizer, *credential, action, reason, NULL, error);
    }
    return QVT_OK;
}

static enum role least_role(enum permission_kind kind)
{
    switch (kind) {
    case PERMISSION_READ: return ROLE_READER;
    case PERMISSION_OWN_SILO: return ROLE_SILO;
    case PERMISSION_DEPLOY: return ROLE_DEPLOYER;
    default: return ROLE_ADMIN;
    }
}

qvt_status authorizer_admit(struct authorizer *authorizer, uint64_t caller, const qvt_rpc_method *method,
                            ProtobufCMessage *request, qvt_error *error)
{
    const struct permission *permission = permission_of(method);
    const struct credential *credential = NULL;
    const struct grant *grant = NULL;

    if (permission->kind == PERMISSION_OPEN) {
        return QVT_OK;
    }
    if (permission->kind == PERMISSION_ANYONE) {
        return find_caller(authorizer, caller, method->name, &credential, error);
    }
    if (permission->kind == PERMISSION_MISSING) {
        return qvt_error_set(error, QVT_PERMISSION_DENIED, NULL, "%s is for nobody: no rule says who may call it",
                             method->name);
    }

    const struct action action = {
        .method = method->name,
        .cluster = cluster_named(*permission_text_field(request, "cluster")),
        .silo_id = permission->kind == PERMISSION_OWN_SILO ? permission_silo_id(request) : NULL,
        .least = least_role(permission->kind),
        .only_drains = permission->only_drains != NULL && permission->only_drains(request),
        .is_for_proxies = permission->is_for_proxies,
    };
    QVT_TRY(admit_action(authorizer, caller, &action, &grant, &credential, error));

    const char *type = find_foreign_type(credential, &action, permission, request);
    if (type != NULL) {
        return deny(authorizer, credential, &action, DENIAL_ACTOR_TYPE_NOT_ALLOWED, type, error);
    }

    const char *service = permission_service(request);
    if (service[0] != '\0' && !may_offer(credential, &action, grant_matches_service, qvt_slice_text(service))) {
        return deny(authorizer, credential, &action, DENIAL_SERVICE_NOT_ALLOWED, service, error);
    }

    if (permission->operators_field != NULL) {
        const char *field = permission->operators_field(request);
        if (field != NULL && grant->role != ROLE_ADMIN) {
            return deny(authorizer, credential, &action, DENIAL_FIELD_NOT_ALLOWED, field, error);
        }
    }
    return QVT_OK;
}

qvt_status authorizer_admit_read(struct authorizer *authorizer, uint64_t caller, const char *what, const char *cluster,
                                 qvt_error *error)
{
    const struct action action = {.method = what, .cluster = cluster_named(cluster), .least = ROLE_READER};
    const struct credential *credential = NULL;
    const struct grant *grant = NULL;
    return admit_action(authorizer, caller, &action, &grant, &credential, error);
}

qvt_status authorizer_admit_routes(struct authorizer *authorizer, uint64_t caller, const char *what,
                                   const char *cluster, qvt_slice actor_type, qvt_error *error)
{
    const struct action action = {what, cluster_named(cluster), .least = ROLE_READER, .is_for_proxies = true};
    const struct credential *credential = NULL;
    const struct grant *grant = NULL;
    QVT_TRY(admit_action(authorizer, caller, &action, &grant, &credential, error));

    if (!may_offer(credential, &action, grant_matches_type, actor_type)) {
        return deny(authorizer, credential, &action, DENIAL_ACTOR_TYPE_NOT_ALLOWED, UTF8_SHORT(actor_type), error);
    }
    return QVT_OK;
}

void authorizer_record_refusal(struct authorizer *authorizer, uint64_t caller, const char *cluster,
                               const qvt_error *error)
{
    struct authorizer_fault fault = {.credential = authorizer_name(authorizer, caller),
                                     .cluster = cluster_named(cluster)};
    for (fault.reason = 0; error->reason != NULL && fault.reason < DENIAL_REASONS; fault.reason++) {
        if (strcmp(error->reason, REASON_NAMES[fault.reason]) == 0) {
            record_fault(authorizer, &fault);
        }
    }
}

bool authorizer_reads_all(const struct authorizer *authorizer, uint64_t caller)
{
    return authorizer_reads(authorizer, caller, NULL);
}

bool authorizer_reads(const struct authorizer *authorizer, uint64_t caller, const char *cluster)
{
    return authorizer_role(authorizer, caller, cluster) >= ROLE_READER;
}

bool authorizer_may_register(const struct authorizer *authorizer, uint64_t caller, const char *cluster,
                             const char *silo_id)
{
    const struct action action = {.cluster = cluster, .silo_id = silo_id, .least = ROLE_SILO};
    const struct proof *proof = proof_of(authorizer, caller);
    enum authorizer_reason reason;
    return proof != NULL && find_grant(proof->credential, &action, &reason) != NULL;
}

bool authorizer_may_report_calls(const struct authorizer *authorizer, uint64_t caller, const char *cluster,
                                 const struct authorizer_offer *offer)
{
    const struct credential *credential = authorizer_credential(authorizer, caller);
    if (credential == NULL) {
        return false;
    }

    const struct action as_proxy = {.cluster = cluster, .least = ROLE_DEPLOYER, .is_for_proxies = true};
    if (may_offer(credential, &as_proxy, grant_matches_type, offer->actor_type)) {
        return true;
    }

    const struct action as_silo = {.cluster = cluster, .silo_id = offer->silo_id, .least = ROLE_SILO};
    const bool is_of_team = offer->team.len == 0 || qvt_slice_equal(offer->team, qvt_slice_text(credential->name));
    return is_of_team && may_offer(credential, &as_silo, grant_matches_type, offer->actor_type) &&
           may_offer(credential, &as_silo, grant_matches_service, offer->service);
}

enum role authorizer_role(const struct authorizer *authorizer, uint64_t caller, const char *cluster)
{
    const struct action action = {.cluster = cluster, .least = ROLE_READER, .is_for_proxies = true};
    const struct proof *proof = proof_of(authorizer, caller);
    if (proof == NULL) {
        return ROLE_NONE;
    }

    enum authorizer_reason reason;
    const struct grant *grant = find_grant(proof->credential, &action, &reason);
    return grant == NULL ? ROLE_NONE : grant->role;
}
