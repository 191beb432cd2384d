#include "rpc/net/tls_failure.h"

#include <stdarg.h>
#include <stdio.h>

static void say(struct tls_session *session, const char *format, ...) QVT_PRINTF(2, 3);

/* The text follows "the client ". The first reason counts. */
static void say(struct tls_session *session, const char *format, ...)
{
    if (session->failure[0] != '\0') {
        return;
    }
    int len = snprintf(session->failure, sizeof(session->failure), "the %s ",
                       session->credentials->is_server ? "client" : "server");
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(session->failure + len, sizeof(session->failure) - (size_t)len, format, arguments);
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
        say(session, "requires a certificate of ours, and none was given");
        return QVT_UNAUTHENTICATED;
    }
    if (alert == GNUTLS_A_PROTOCOL_VERSION) {
        say(session, "speaks no TLS version of ours (1.2 or 1.3)");
        return QVT_FAILED_PRECONDITION;
    }
    bool certificate = is_about_certificate(alert);
    say(session, "%s (%s)", certificate ? "does not accept our certificate" : "ended the TLS session",
        name == NULL ? "unknown alert" : name);
    return certificate ? QVT_UNAUTHENTICATED : QVT_FAILED_PRECONDITION;
}

qvt_status tls_failure_set(struct tls_session *session, int code)
{
    switch (code) {
    case GNUTLS_E_MEMORY_ERROR: say(session, "could not be served: out of memory"); return QVT_NO_MEMORY;
    case GNUTLS_E_FATAL_ALERT_RECEIVED: return set_alert(session);
    case GNUTLS_E_CERTIFICATE_ERROR:
    case GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR:
        say(session, "showed a certificate that is not good");
        return QVT_UNAUTHENTICATED;
    case GNUTLS_E_NO_CERTIFICATE_FOUND:
    case GNUTLS_E_CERTIFICATE_REQUIRED: say(session, "showed no certificate"); return QVT_UNAUTHENTICATED;
    case GNUTLS_E_NO_APPLICATION_PROTOCOL: return tls_failure_protocol(session);
    case GNUTLS_E_UNSUPPORTED_VERSION_PACKET:
        say(session, "speaks no TLS version of ours (1.2 or 1.3)");
        return QVT_FAILED_PRECONDITION;
    case GNUTLS_E_REHANDSHAKE:
        say(session, "wants to renegotiate"); /* RFC 9113 §9.2.1 */
        return QVT_FAILED_PRECONDITION;
    default: say(session, "and we could not agree on TLS: %s", gnutls_strerror(code)); return QVT_FAILED_PRECONDITION;
    }
}

qvt_status tls_failure_plain(struct tls_session *session)
{
    say(session, "speaks plain text, not TLS");
    return QVT_FAILED_PRECONDITION;
}

qvt_status tls_failure_protocol(struct tls_session *session)
{
    say(session, "does not offer %s", session->protocol == TLS_HTTP2 ? "HTTP/2 (ALPN h2)" : "HTTP/1.1 (ALPN http/1.1)");
    return QVT_FAILED_PRECONDITION;
}
