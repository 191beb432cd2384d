/* Decides whether the peer's certificate is accepted, and says in plain words why a TLS session has failed.
 *
 * GnuTLS checks the chain, the dates, the purpose and, for a client, the server's name. If it finds a fault, this
 * file writes a sentence into session->failure and chooses the alert for the peer. Other errors and alerts get their
 * sentence here too. The first reason is kept. */
#include "rpc/net/tls_verify.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <gnutls/x509.h>

#include "base/buf.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "rpc/net/tls_names.h"
#include "rpc/net/tls_session.h"

/* ---- the peer's certificate ---- */

enum { ISSUER_BYTES_MAX = 200, NAME_BYTES_MAX = 256, NAMES_SHOWN = 4 };

static int refuse(struct tls_session *session, gnutls_alert_description_t alert, const char *format, ...)
    QVT_PRINTF(3, 4);

/* The text follows "the client's certificate ". */
static int refuse(struct tls_session *session, gnutls_alert_description_t alert, const char *format, ...)
{
    int len = snprintf(session->failure, sizeof(session->failure), "the %s's certificate ",
                       session->credentials->is_server ? "client" : "server");
    va_list arguments;
    va_start(arguments, format);
    (void)utf8_vformat(session->failure + len, sizeof(session->failure) - (size_t)len, format, arguments);
    va_end(arguments);

    session->alert = alert;
    return GNUTLS_E_CERTIFICATE_ERROR;
}

static int refuse_unknown_ca(struct tls_session *session, gnutls_x509_crt_t certificate)
{
    char issuer[ISSUER_BYTES_MAX];
    size_t size = sizeof(issuer);
    bool has_issuer = gnutls_x509_crt_get_issuer_dn(certificate, issuer, &size) >= 0;
    return refuse(session, GNUTLS_A_UNKNOWN_CA,
                  "was not signed by an authority that is trusted here (its issuer is %s)",
                  has_issuer ? issuer : "unknown");
}

static int refuse_time(struct tls_session *session, const char *what, time_t moment)
{
    char text[40] = "an unknown time";
    struct tm parts;
    if (gmtime_r(&moment, &parts) != NULL) {
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    return refuse(session, GNUTLS_A_CERTIFICATE_EXPIRED, "%s %s", what, text);
}

/* The names the certificate is for, ", " between them; "nobody" when there are none. */
static void list_names(char *out, size_t size, gnutls_x509_crt_t certificate)
{
    size_t used = 0;
    out[0] = '\0';

    for (unsigned i = 0, shown = 0; shown < NAMES_SHOWN; i++) {
        char name[NAME_BYTES_MAX];
        size_t len = sizeof(name);
        int kind = gnutls_x509_crt_get_subject_alt_name(certificate, i, name, &len, NULL);
        if (kind == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE) {
            break;
        }
        if (kind == GNUTLS_SAN_DNSNAME && used < size) {
            int written = snprintf(out + used, size - used, "%s%.*s", shown == 0 ? "" : ", ", (int)len, name);
            used += (size_t)max_int(written, 0);
            shown++;
        }
    }

    size_t len = size;
    if (used == 0 && gnutls_x509_crt_get_dn_by_oid(certificate, GNUTLS_OID_X520_COMMON_NAME, 0, 0, out, &len) < 0) {
        (void)snprintf(out, size, "nobody");
    }
}

static int refuse_name(struct tls_session *session, gnutls_x509_crt_t certificate)
{
    char names[NAME_BYTES_MAX];
    list_names(names, sizeof(names), certificate);
    return refuse(session, GNUTLS_A_BAD_CERTIFICATE, "is not for \"%s\" (it is for %s)", UTF8_SHORT_TEXT(session->host),
                  UTF8_SHORT_TEXT(names));
}

static int refuse_with_gnutls_reason(struct tls_session *session, unsigned verdict)
{
    gnutls_datum_t text = {NULL, 0};
    if (gnutls_certificate_verification_status_print(verdict, GNUTLS_CRT_X509, &text, 0) < 0) {
        return refuse(session, GNUTLS_A_BAD_CERTIFICATE, "is not good");
    }
    int code = refuse(session, GNUTLS_A_BAD_CERTIFICATE, "is not good: %s", (const char *)text.data);
    gnutls_free(text.data);
    return code;
}

static int judge(struct tls_session *session, gnutls_x509_crt_t certificate, unsigned verdict)
{
    if ((verdict & GNUTLS_CERT_SIGNER_NOT_FOUND) != 0) {
        return refuse_unknown_ca(session, certificate);
    }

    if ((verdict & GNUTLS_CERT_NOT_ACTIVATED) != 0) {
        time_t begin = gnutls_x509_crt_get_activation_time(certificate);
        if (begin > time(NULL)) {
            return refuse_time(session, "is not valid before", begin);
        }
        return refuse(session, GNUTLS_A_CERTIFICATE_EXPIRED,
                      "was signed by an authority whose own certificate is not valid yet");
    }

    if ((verdict & GNUTLS_CERT_EXPIRED) != 0) {
        time_t end = gnutls_x509_crt_get_expiration_time(certificate);
        if (end < time(NULL)) {
            return refuse_time(session, "expired at", end);
        }
        return refuse(session, GNUTLS_A_CERTIFICATE_EXPIRED,
                      "was signed by an authority whose own certificate has expired");
    }

    if ((verdict & GNUTLS_CERT_UNEXPECTED_OWNER) != 0) {
        return refuse_name(session, certificate);
    }
    return refuse_with_gnutls_reason(session, verdict);
}

/* GnuTLS wants a pointer without const, but only reads the bytes. */
static gnutls_typed_vdata_st text_data(gnutls_vdata_types_t type, const char *text)
{
    union {
        const char *given;
        unsigned char *taken;
    } pointer = {text};
    return (gnutls_typed_vdata_st){.type = type, .data = pointer.taken, .size = 0};
}

static int refuse_absent(struct tls_session *session)
{
    const qvt_rpc_tls *credentials = session->credentials;
    if (credentials->is_server && credentials->client_auth != QVT_RPC_TLS_CLIENT_AUTH_REQUIRE) {
        return 0;
    }

    (void)snprintf(session->failure, sizeof(session->failure), "the %s showed no certificate",
                   credentials->is_server ? "client" : "server");
    session->alert = GNUTLS_A_CERTIFICATE_REQUIRED;
    return GNUTLS_E_CERTIFICATE_ERROR;
}

void tls_drop_final_dot(char out[TLS_HOST_MAX], const char *host)
{
    size_t len = strlen(host);
    if (len > 1 && host[len - 1] == '.') {
        len--;
    }
    (void)snprintf(out, TLS_HOST_MAX, "%.*s", (int)len, host);
}

/* GnuTLS compares a final dot too, so this tries the host with and without it. It writes the last try to `spelling`. */
static bool is_for_host(gnutls_x509_crt_t certificate, const char *host, char spelling[TLS_HOST_MAX])
{
    (void)snprintf(spelling, TLS_HOST_MAX, "%s", host);
    if (gnutls_x509_crt_check_hostname(certificate, spelling) != 0) {
        return true;
    }

    tls_drop_final_dot(spelling, host);
    return gnutls_x509_crt_check_hostname(certificate, spelling) != 0;
}

/* Writes the name that GnuTLS must verify. If the certificate is for an alias in place of the host, returns that alias.
 * Otherwise returns NULL. */
static const char *choose_name(const struct tls_session *session, gnutls_x509_crt_t certificate, char out[TLS_HOST_MAX])
{
    if (is_for_host(certificate, session->host, out)) {
        return NULL;
    }

    for (size_t i = 0; i < session->alias_count; i++) {
        if (is_for_host(certificate, session->aliases[i], out)) {
            return session->aliases[i];
        }
    }
    return NULL;
}

int tls_verify_peer(gnutls_session_t gnutls)
{
    struct tls_session *session = gnutls_session_get_ptr(gnutls);
    bool is_server = session->credentials->is_server;

    unsigned shown = 0;
    if (gnutls_certificate_get_peers(gnutls, &shown) == NULL || shown == 0) {
        return refuse_absent(session);
    }
    gnutls_x509_crt_t certificate = tls_names_certificate(gnutls);
    if (certificate == NULL) {
        return refuse(session, GNUTLS_A_BAD_CERTIFICATE, "cannot be read");
    }

    /* GnuTLS verifies only one name with the chain. */
    char name[TLS_HOST_MAX] = "";
    if (!is_server) {
        session->used_alias = choose_name(session, certificate, name);
    }

    unsigned verdict = 0;
    gnutls_typed_vdata_st data[2] = {
        text_data(GNUTLS_DT_KEY_PURPOSE_OID, is_server ? GNUTLS_KP_TLS_WWW_CLIENT : GNUTLS_KP_TLS_WWW_SERVER),
        text_data(GNUTLS_DT_DNS_HOSTNAME, name),
    };
    int code = gnutls_certificate_verify_peers(gnutls, data, is_server ? 1 : 2, &verdict);
    if (code < 0) {
        code = refuse(session, GNUTLS_A_BAD_CERTIFICATE, "%s", gnutls_strerror(code));
    } else if (verdict != 0) {
        code = judge(session, certificate, verdict);
    }

    gnutls_x509_crt_deinit(certificate);
    return min_int(code, 0);
}

/* ---- other failures ---- */

static void set_failure(struct tls_session *session, const char *format, ...) QVT_PRINTF(2, 3);

/* The text follows "the client ". The first reason counts. */
static void set_failure(struct tls_session *session, const char *format, ...)
{
    if (session->failure[0] != '\0') {
        return;
    }

    int len = snprintf(session->failure, sizeof(session->failure), "the %s ",
                       session->credentials->is_server ? "client" : "server");
    va_list arguments;
    va_start(arguments, format);
    (void)utf8_vformat(session->failure + len, sizeof(session->failure) - (size_t)len, format, arguments);
    va_end(arguments);
}

static bool is_about_certificate(gnutls_alert_description_t alert)
{
    return alert == GNUTLS_A_BAD_CERTIFICATE || alert == GNUTLS_A_UNSUPPORTED_CERTIFICATE ||
           alert == GNUTLS_A_CERTIFICATE_REVOKED || alert == GNUTLS_A_CERTIFICATE_EXPIRED ||
           alert == GNUTLS_A_CERTIFICATE_UNKNOWN || alert == GNUTLS_A_UNKNOWN_CA || alert == GNUTLS_A_ACCESS_DENIED;
}

static qvt_status set_alert(struct tls_session *session)
{
    gnutls_alert_description_t alert = gnutls_alert_get(session->gnutls);
    const char *name = gnutls_alert_get_name(alert);

    if (alert == GNUTLS_A_NO_APPLICATION_PROTOCOL) {
        return tls_failure_protocol(session);
    }
    if (alert == GNUTLS_A_CERTIFICATE_REQUIRED) {
        set_failure(session, "requires a certificate of ours, and none was given");
        return QVT_UNAUTHENTICATED;
    }
    if (alert == GNUTLS_A_PROTOCOL_VERSION) {
        set_failure(session, "speaks no TLS version of ours (1.2 or 1.3)");
        return QVT_FAILED_PRECONDITION;
    }

    bool certificate = is_about_certificate(alert);
    set_failure(session, "%s (%s)", certificate ? "does not accept our certificate" : "ended the TLS session",
                name == NULL ? "unknown alert" : name);
    return certificate ? QVT_UNAUTHENTICATED : QVT_FAILED_PRECONDITION;
}

qvt_status tls_failure_set(struct tls_session *session, int code)
{
    switch (code) {
    case GNUTLS_E_MEMORY_ERROR: set_failure(session, "could not be served: out of memory"); return QVT_NO_MEMORY;
    case GNUTLS_E_FATAL_ALERT_RECEIVED: return set_alert(session);
    case GNUTLS_E_CERTIFICATE_ERROR:
    case GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR:
        set_failure(session, "showed a certificate that is not good");
        return QVT_UNAUTHENTICATED;
    case GNUTLS_E_NO_CERTIFICATE_FOUND:
    case GNUTLS_E_CERTIFICATE_REQUIRED: set_failure(session, "showed no certificate"); return QVT_UNAUTHENTICATED;
    case GNUTLS_E_NO_APPLICATION_PROTOCOL: return tls_failure_protocol(session);
    case GNUTLS_E_UNSUPPORTED_VERSION_PACKET:
        set_failure(session, "speaks no TLS version of ours (1.2 or 1.3)");
        return QVT_FAILED_PRECONDITION;
    case GNUTLS_E_REHANDSHAKE:
        set_failure(session, "wants to renegotiate"); /* RFC 9113 §9.2.1 */
        return QVT_FAILED_PRECONDITION;
    default:
        set_failure(session, "and we could not agree on TLS: %s", gnutls_strerror(code));
        return QVT_FAILED_PRECONDITION;
    }
}

qvt_status tls_failure_plain(struct tls_session *session)
{
    set_failure(session, "speaks plain text, not TLS");
    return QVT_FAILED_PRECONDITION;
}

qvt_status tls_failure_protocol(struct tls_session *session)
{
    set_failure(session, "does not offer %s",
                session->protocol == TLS_HTTP2 ? "HTTP/2 (ALPN h2)" : "HTTP/1.1 (ALPN http/1.1)");
    return QVT_FAILED_PRECONDITION;
}
