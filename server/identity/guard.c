#include "server/identity/guard.h"

#include <stdlib.h>
#include <strings.h>

#include "base/check.h"
#include "base/trim.h"
#include "server/identity/guard_private.h"

qvt_status guard_new(struct guard **out, const struct guard_options *options)
{
    struct guard *guard = calloc(1, sizeof(*guard));
    if (guard == NULL) {
        return QVT_NO_MEMORY;
    }
    guard->options = *options;
    if (limiter_new(&guard->limiter, options->failures_a_minute, options->addresses, options->entropy) != QVT_OK) {
        free(guard);
        return QVT_NO_MEMORY;
    }
    *out = guard;
    return QVT_OK;
}

void guard_free(struct guard *guard)
{
    if (guard != NULL) {
        credentials_free(guard->credentials);
        limiter_free(guard->limiter);
        free(guard->callers);
        free(guard);
    }
}

size_t guard_credential_count(const struct guard *guard)
{
    return guard->credentials == NULL ? 0 : guard->credentials->count;
}

/* ---- the numbers of callers ---- */

static int compare_numbers(const void *a, const void *b)
{
    const struct proof *const *left = a;
    const struct proof *const *right = b;
    return (*left)->number == (*right)->number ? 0 : (*left)->number < (*right)->number ? -1 : 1;
}

const struct proof *guard_proof(const struct guard *guard, uint64_t caller)
{
    const struct proof *wanted = &(struct proof){.number = caller};
    const struct proof **found =
        guard->credentials == NULL
            ? NULL
            : bsearch(&wanted, guard->callers, guard->credentials->proof_count, sizeof(wanted), compare_numbers);
    return found == NULL ? NULL : *found;
}

const char *guard_name(const struct guard *guard, uint64_t caller)
{
    const struct proof *proof = guard_proof(guard, caller);
    return proof == NULL ? NULL : proof->credential->name;
}

/* The proof in the old credentials with the same token and secret, or the same certificate name. */
static const struct proof *find_same(const struct guard *guard, const struct proof *proof)
{
    if (guard->credentials == NULL) {
        return NULL;
    }
    if (proof->certificate != NULL) {
        return credentials_certificate(guard->credentials, proof->certificate);
    }
    const struct proof *same = credentials_token(guard->credentials, proof->token.id);
    bool is_same = same != NULL && memcmp(same->token.salt, proof->token.salt, sizeof(proof->token.salt)) == 0 &&
                   memcmp(same->token.digest, proof->token.digest, sizeof(proof->token.digest)) == 0;
    return is_same ? same : NULL;
}

qvt_status guard_use(struct guard *guard, struct credentials *credentials)
{
    const struct proof **callers = malloc(credentials->proof_count * sizeof(const struct proof *));
    if (callers == NULL) {
        credentials_free(credentials);
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < credentials->proof_count; i++) {
        struct proof *proof = &credentials->proofs[i];
        const struct proof *same = find_same(guard, proof);
        proof->number = same != NULL ? same->number : ++guard->numbers;
        callers[i] = proof;
    }
    qsort(callers, credentials->proof_count, sizeof(const struct proof *), compare_numbers);
    free(guard->callers);
    credentials_free(guard->credentials);
    guard->callers = callers;
    guard->credentials = credentials;
    return QVT_OK;
}

/* ---- who calls ---- */

static const char *message_of(enum guard_reason reason)
{
    switch (reason) {
    case GUARD_TOKEN_MISSING: return "a credential is needed: send authorization \"Bearer qvt_ID_SECRET\"";
    case GUARD_TOKEN_MALFORMED: return "authorization is not \"Bearer qvt_ID_SECRET\"";
    case GUARD_TOKEN_UNKNOWN: return "the token is not in force here";
    default: return "no name in the client's certificate is a credential here";
    }
}

/* An address may have many users. So the answer says what is wrong with this call also when the address is over its
 * limit. */
static qvt_status refuse(struct guard *guard, struct guard_fault *fault, qvt_error *error)
{
    uint32_t wait_ms = limiter_fail(guard->limiter, fault->peer, clock_monotonic_us(guard->options.clock));
    const char *message = message_of(fault->reason);
    if (wait_ms == 0) {
        guard_note(guard, fault);
        return qvt_error_set(error, QVT_UNAUTHENTICATED, guard_reason_name(fault->reason), "%s", message);
    }
    fault->cause = guard_reason_name(fault->reason);
    fault->reason = GUARD_TOO_MANY_FAILURES;
    guard_note(guard, fault);
    (void)qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, guard_reason_name(fault->reason),
                        "%s; too many calls from this address had no valid credential", message);
    qvt_error_fact(error, "cause", "%s", fault->cause);
    error->retry_delay_ms = wait_ms;
    return QVT_RESOURCE_EXHAUSTED;
}

/* The scheme is in any case (RFC 9110 §11.1). */
static bool read_bearer(struct token *out, qvt_slice authorization)
{
    static const char SCHEME[] = "Bearer ";
    const size_t len = sizeof(SCHEME) - 1;
    if (authorization.len < len || strncasecmp((const char *)authorization.data, SCHEME, len) != 0) {
        return false;
    }
    return token_parse(out, trim_blanks(qvt_slice_make(authorization.data + len, authorization.len - len))) == QVT_OK;
}

static const struct proof *find_token(const struct guard *guard, const struct token *token, struct guard_fault *fault)
{
    const struct proof *proof = guard->credentials == NULL ? NULL : credentials_token(guard->credentials, token->id);
    if (proof == NULL) {
        return NULL;
    }
    fault->credential = proof->credential->name;
    return token_record_matches(&proof->token, token) ? proof : NULL;
}

static const struct proof *find_by_token(const struct guard *guard, qvt_slice authorization, struct guard_fault *fault)
{
    struct token token;
    const struct proof *proof = NULL;
    fault->reason = GUARD_TOKEN_MALFORMED;
    if (read_bearer(&token, authorization)) {
        fault->reason = GUARD_TOKEN_UNKNOWN;
        proof = find_token(guard, &token, fault);
    }
    token_wipe(&token);
    return proof;
}

static const struct proof *find_any(const struct guard *guard, const char *const *names, size_t count)
{
    const struct proof *proof = NULL;
    for (size_t i = 0; proof == NULL && i < count; i++) {
        proof = credentials_certificate(guard->credentials, names[i]);
    }
    return proof;
}

/* The common name comes last, because the type of the other names says what they are. */
static const struct proof *find_names(const struct guard *guard, const qvt_rpc_peer_names *names)
{
    if (guard->credentials == NULL) {
        return NULL;
    }
    const struct proof *proof = find_any(guard, names->uris, names->uri_count);
    if (proof == NULL) {
        proof = find_any(guard, names->dns, names->dns_count);
    }
    return proof != NULL || names->common_name[0] == '\0' ? proof : find_any(guard, &names->common_name, 1);
}

static const struct proof *find_by_names(const struct guard *guard, const qvt_rpc_peer_names *names,
                                         struct guard_fault *fault)
{
    bool has_none = names->common_name[0] == '\0' && names->dns_count == 0 && names->uri_count == 0;
    fault->reason = has_none ? GUARD_TOKEN_MISSING : GUARD_CERTIFICATE_UNKNOWN;
    return has_none ? NULL : find_names(guard, names);
}

/* NULL: the fault says why. */
static const struct proof *find_proof(const struct guard *guard, const struct guard_shown *shown,
                                      struct guard_fault *fault)
{
    return shown->authorization.data != NULL ? find_by_token(guard, shown->authorization, fault)
                                             : find_by_names(guard, shown->names, fault);
}

qvt_status guard_identify(struct guard *guard, const qvt_rpc_method *method, const struct guard_shown *shown,
                          uint64_t *caller, qvt_error *error)
{
    struct guard_fault fault = {.peer = shown->peer, .method = method == NULL ? NULL : method->name};
    *caller = 0;
    if (method != NULL && rules_of(method)->kind == RULE_OPEN) {
        return QVT_OK;
    }
    const struct proof *proof = find_proof(guard, shown, &fault);
    if (proof == NULL) {
        return refuse(guard, &fault, error);
    }
    *caller = proof->number;
    return QVT_OK;
}

uint64_t guard_recognize(const struct guard *guard, const struct guard_shown *shown)
{
    struct guard_fault fault = {.peer = shown->peer};
    const struct proof *proof = find_proof(guard, shown, &fault);
    return proof == NULL ? 0 : proof->number;
}
