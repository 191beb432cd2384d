/* TLS credentials: the certificate that this side shows, and the certificate authorities (CAs) that it trusts. Only
 * TLS 1.2 and 1.3, with forward secrecy and authenticated encryption. */
#ifndef QVT_RPC_TLS_H
#define QVT_RPC_TLS_H

#include <stddef.h>
#include <stdint.h>

#include "qvt/error.h"
#include "qvt/slice.h"
#include "qvt/status.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Credentials never change. If a file has changed, make a new object. A channel does so by itself before it connects,
 * unless a part of its credentials was given as PEM. Any thread may hold references. */
typedef struct qvt_rpc_tls qvt_rpc_tls;

/* Whether a server asks its clients for a certificate. With REQUEST and REQUIRE, it refuses bad certificates. */
typedef enum qvt_rpc_tls_client_auth {
    QVT_RPC_TLS_CLIENT_AUTH_OFF,
    QVT_RPC_TLS_CLIENT_AUTH_REQUEST, /* a client may show a certificate */
    QVT_RPC_TLS_CLIENT_AUTH_REQUIRE  /* a client without one is refused */
} qvt_rpc_tls_client_auth;

/* Files are PEM and read once. NULL or "" means no file. If a member ending in _pem has data, it is used instead of the
 * file. */
typedef struct qvt_rpc_tls_server_options {
    uint32_t size;                       /* sizeof this struct */
    const char *certificate_file;        /* the server's certificate, then those that lead to its CA; required */
    const char *key_file;                /* the private key, without a password; required */
    const char *client_authority_file;   /* the CAs that may sign client certificates; required with client_auth */
    qvt_rpc_tls_client_auth client_auth; /* default off */
    qvt_slice certificate_pem;
    qvt_slice key_pem;
    qvt_slice client_authority_pem;
} qvt_rpc_tls_server_options;

/* clang-format off */
#define QVT_RPC_TLS_SERVER_OPTIONS_INIT                                 \
    {                                                                   \
        /* size */                  sizeof(qvt_rpc_tls_server_options), \
        /* certificate_file */      NULL,                               \
        /* key_file */              NULL,                               \
        /* client_authority_file */ NULL,                               \
        /* client_auth */           QVT_RPC_TLS_CLIENT_AUTH_OFF,        \
        /* certificate_pem */       {NULL, 0},                          \
        /* key_pem */               {NULL, 0},                          \
        /* client_authority_pem */  {NULL, 0}                           \
    }
/* clang-format on */

typedef struct qvt_rpc_tls_client_options {
    uint32_t size;                /* sizeof this struct */
    const char *authority_file;   /* the CAs that may sign the server's certificate; none: the system's CAs */
    const char *certificate_file; /* shown to servers that ask for one */
    const char *key_file;         /* the key of that certificate; give both or none */
    const char *server_name;      /* the name in the server's certificate; none: the endpoint's host */
    qvt_slice authority_pem;
    qvt_slice certificate_pem;
    qvt_slice key_pem;
} qvt_rpc_tls_client_options;

/* clang-format off */
#define QVT_RPC_TLS_CLIENT_OPTIONS_INIT                            \
    {                                                              \
        /* size */             sizeof(qvt_rpc_tls_client_options), \
        /* authority_file */   NULL,                               \
        /* certificate_file */ NULL,                               \
        /* key_file */         NULL,                               \
        /* server_name */      NULL,                               \
        /* authority_pem */    {NULL, 0},                          \
        /* certificate_pem */  {NULL, 0},                          \
        /* key_pem */          {NULL, 0}                           \
    }
/* clang-format on */

/* Reads the files. *out has one reference, which belongs to the caller. INVALID_ARGUMENT: error (may be NULL) says in
 * one line which file is wrong, and why. NO_MEMORY. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_tls_new_server(qvt_rpc_tls **out, const qvt_rpc_tls_server_options *options,
                                                         qvt_error *error);

/* The same for a client. options may be NULL. */
QVT_API QVT_MUST_CHECK qvt_status qvt_rpc_tls_new_client(qvt_rpc_tls **out, const qvt_rpc_tls_client_options *options,
                                                         qvt_error *error);

QVT_API qvt_rpc_tls *qvt_rpc_tls_ref(qvt_rpc_tls *tls);

/* Drops one reference. The last one frees the credentials. NULL is fine. */
QVT_API void qvt_rpc_tls_unref(qvt_rpc_tls *tls);

/* When this side's certificate expires, in seconds since 1970. -1: there is none. */
QVT_API int64_t qvt_rpc_tls_expires_at(const qvt_rpc_tls *tls);

/* The names in a verified certificate. Names that are not printable ASCII or UTF-8 are left out. */
typedef struct qvt_rpc_peer_names {
    const char *common_name; /* the subject's common name; "": none */
    const char *const *dns;  /* subject alternative names, in the order of the certificate; uris too */
    size_t dns_count;
    const char *const *uris;
    size_t uri_count;
} qvt_rpc_peer_names;

#ifdef __cplusplus
}
#endif

#endif
